// The service that the variable SERVICE names: a plugin, or a node if the arguments are settings.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"raftcs/service"
)

type (
	tx   = *service.Tx
	none = service.None
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type state string

func (state) EnumValues() []state { return []state{"open", "sold"} }

type sample struct {
	When  time.Time
	Day   service.Date
	Span  time.Duration
	ID    service.UUID
	Price service.Decimal
	State state
	Extra json.RawMessage
	Ratio float32
	Hash  [4]byte
	Tags  map[string]struct{}
	Pair  service.Pair[string, int64]
}

type sampleKey struct {
	Price service.Decimal
	When  time.Time
	ID    service.UUID
}

func (sampleKey) IsTuple() {}

var (
	values  = &service.TableService{ID: "org.test.values"}
	samples = service.NewTable[sampleKey, sample](values, "samples")

	putSample = service.TableCommand(values, "put",
		func(tx tx, a struct{ Sample sample }) (sample, error) {
			key := sampleKey{a.Sample.Price, a.Sample.When, a.Sample.ID}
			samples.Put(tx, key, a.Sample)
			return *samples.Get(tx, key), nil
		}).Doc("Stores a sample.")
	sampleKeys = service.TableQuery(values, "keys", func(tx tx, _ none) (keys []sampleKey, _ error) {
		for rows := samples.Scan(tx, service.Range{}); rows.Next(); {
			keys = append(keys, rows.Key)
		}
		return keys, nil
	})
)

func main() {
	if os.Getenv("SERVICE") == "versions" {
		runShelfClients(os.Args[1])
		return
	}
	if os.Getenv("SERVICE") == "jobs_client" {
		runJobsClient(os.Args[1])
		return
	}
	chosen := map[string]*service.TableService{
		"jobs_1": firstJobs().TableService, "jobs_2": secondJobs().TableService, "ordinary": ordinary(),
		"bank_1": firstBank(), "bank_2": secondBank(), "values": values, "tasks": seats(),
	}[os.Getenv("SERVICE")]
	if !strings.Contains(os.Args[1], "=") {
		log.Fatal(service.Serve(chosen))
	}
	settings := service.Settings{}
	for _, word := range os.Args[1:] {
		name, value, _ := strings.Cut(word, "=")
		settings[name] = value
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	node := must(service.Start(service.Config{Settings: settings, Types: []service.AnyType{chosen}}))
	defer node.Close()
	fmt.Println("ready language=go")
	<-stop
}
