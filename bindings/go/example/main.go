// A counter and a watch: a thousand visits are counted at once, each exactly once.
//
// Usage: example [ENDPOINTS]. It needs the service kv. The exit code is 3 when a command that
// failed may have happened.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"raftcs"
)

func count(ctx context.Context, kv raftcs.Kv) error {
	ended := make(chan error)
	for i := 0; i < 1000; i++ {
		go func() {
			_, err := kv.Increment(ctx, "visits", 1)
			ended <- err
		}()
	}
	var failure error
	for i := 0; i < 1000; i++ {
		if err := <-ended; err != nil {
			failure = err
		}
	}
	return failure
}

func run(endpoint string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client, err := raftcs.Open(raftcs.Options{Endpoints: []string{endpoint}})
	if err != nil {
		return err
	}
	defer client.Close()
	kv := raftcs.Kv{Client: client}

	if err := count(ctx, kv); err != nil {
		return err
	}
	fmt.Println("1000 visits counted")

	if err := kv.Watch(ctx, "colour"); err != nil {
		return err
	}
	if _, err := kv.Put(ctx, "colour", []byte("blue")); err != nil {
		return err
	}
	seenBlue := errors.New("the colour is blue")
	err = kv.HandleChanges(ctx, func(change raftcs.Change) error {
		fmt.Printf("%s is %s\n", change.Key, change.Value)
		if string(change.Value) == "blue" {
			return seenBlue
		}
		return nil
	})
	if errors.Is(err, seenBlue) {
		return nil
	}
	return err
}

func main() {
	endpoint := "tcp://127.0.0.1:7001"
	if len(os.Args) > 1 {
		endpoint = os.Args[1]
	}
	if err := run(endpoint); err != nil {
		fmt.Fprintln(os.Stderr, err)
		var failure *raftcs.Error
		if errors.As(err, &failure) && failure.MayHaveHappened() {
			os.Exit(3)
		}
		os.Exit(1)
	}
}
