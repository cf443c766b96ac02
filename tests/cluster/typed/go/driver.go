// The Go driver that languages.py describes. Given a node's address, it is the probe plugin.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"raftcs"
	"raftcs/service"
	"seats"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func runNode(settings service.Settings) {
	node := must(service.Start(service.Config{
		Settings: settings,
		Types:    []service.AnyType{seats.Type, probeType},
		OnLeader: func(leading context.Context, _ *service.Server, term uint64) {
			fmt.Println("leads", term)
			<-leading.Done()
			fmt.Println("follows", term)
		},
	}))
	fmt.Println("ready language=go")
	if settings["server.join"] != "" {
		must(0, node.Join(time.Minute))
		owner := must(seats.Owner.Call(ctx, node.Client(), seats.SeatArgs{Seat: "A1"}))
		fmt.Println(*owner, "owns A1 here")
	}
	select {}
}

func runClient(settings service.Settings, seat string) {
	client := must(raftcs.Open(raftcs.Options{Settings: settings}))
	defer client.Close()
	brief := seats.HoldArgs{Seat: seat, Who: "bob", Ms: 1}
	must(seats.Hold.Call(ctx, client, brief))
	var expired string
	name := must(service.ReadPush(<-client.Requests(ctx), &expired))
	fmt.Println(expired, name)
	for i := 0; i < 2; i++ {
		must(seats.Hold.Named(seat).Call(ctx, client, seats.HoldArgs{Seat: seat, Who: "ann", Ms: 36e5}))
	}
	must(seats.Confirm.Call(ctx, client, seats.SeatArgs{Seat: seat}))
	var refused *service.Refused
	if _, err := seats.Hold.Call(ctx, client, brief); errors.As(err, &refused) {
		fmt.Println(refused.Code, refused.Text)
	}
	fmt.Println(*must(seats.Owner.Call(ctx, client, seats.SeatArgs{Seat: seat})))
}

func runOverflow(settings service.Settings) {
	client := must(raftcs.Open(raftcs.Options{Settings: settings}))
	defer client.Close()
	type args struct{ X float64 }
	square := service.Command[probe, args, float64](&service.Type[probe]{ID: "probe"}, "square", nil)
	_, err := square.Call(ctx, client, args{1e200})
	var failed *raftcs.Error
	if errors.As(err, &failed) && failed.Outcome == raftcs.Applied {
		fmt.Print("applied=1 ")
	}
	fmt.Println(err)
}

func runCluster() {
	_, err := service.Start(service.Config{Types: []service.AnyType{seats.Type}})
	fmt.Println(err)
	cluster := must(service.StartTestCluster(3, service.Config{Types: []service.AnyType{seats.Type}}))
	defer cluster.Close()
	hold := seats.HoldArgs{Seat: "A1", Who: "ann", Ms: 36e5}
	must(seats.Hold.Call(ctx, cluster.Nodes[0].Client(), hold))
	cluster.Stop(0)
	must(0, cluster.Start(0))
	node := cluster.Nodes[0]
	fmt.Println(*must(seats.Owner.Call(ctx, node.Client(), seats.SeatArgs{Seat: "A1"})))
	fmt.Println(node.Admin("nonsense", nil, nil))
	fmt.Println(must(node.Metrics()))
}

func main() {
	settings := service.Settings{}
	for _, word := range os.Args[2:] {
		if name, value, found := strings.Cut(word, "="); found {
			settings[name] = value
		}
	}
	switch os.Args[1] {
	case "node":
		runNode(settings)
	case "client":
		runClient(settings, os.Args[2])
	case "overflow":
		runOverflow(settings)
	case "cluster":
		runCluster()
	default:
		log.Fatal(service.Serve(probeType, tapeType))
	}
}
