// The Go client of ../../../breadth.py, with a goroutine for each call in flight.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"raftcs"
	"raftcs/service"
)

type account struct {
	ID, Branch, Opened, Cents int
	Owner, Email              string
}

// Only the signatures matter: the service is breadth_service.py.
var breadth = &service.TableService{ID: "org.bench.breadth"}

type arguments[T any] struct{ Value T }

type call func(context.Context) int

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func add[T any](calls map[string]call, client *raftcs.Client, kind string, itemsIn func(T) int) {
	get := service.TableQuery[service.None, T](breadth, "get_"+kind, nil)
	put := service.TableCommand[arguments[T], int](breadth, "put_"+kind, nil)
	sent := arguments[T]{must(get.Call(context.Background(), client, service.None{}))}
	calls["get_"+kind] = func(ctx context.Context) int {
		return itemsIn(must(get.Call(ctx, client, service.None{})))
	}
	calls["put_"+kind] = func(ctx context.Context) int { return must(put.Call(ctx, client, sent)) }
}

func length[T any](items []T) int { return len(items) }

func main() {
	client := must(raftcs.Open(raftcs.Options{Endpoints: []string{os.Getenv("RAFTCS_ENDPOINTS")}}))
	kv, value := raftcs.Kv{Client: client}, make([]byte, 256)
	calls := map[string]call{"kv_put": func(ctx context.Context) int {
		must(kv.Put(ctx, "key", value))
		return 1
	}}
	add(calls, client, "one", func(number int) int { return number })
	add(calls, client, "scalars", length[int])
	add(calls, client, "records", length[account])
	add(calls, client, "bytes", length[byte])
	for {
		var name string
		var inFlight, count, items int
		if _, err := fmt.Scan(&name, &inFlight, &count); err != nil {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		totals := make(chan int)
		for i := 0; i < inFlight; i++ {
			go func() {
				total := 0
				for left := count / inFlight; left > 0; left-- {
					total += calls[name](ctx)
				}
				totals <- total
			}()
		}
		for i := 0; i < inFlight; i++ {
			items += <-totals
		}
		cancel()
		fmt.Println(items)
	}
}
