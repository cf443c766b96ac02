// The counterpart of load.c for etcd, with the same arguments and output,
// and `endpoints` and `certificate`.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
)

var words = map[string]string{"op": "put"}

func number(name string, otherwise float64) float64 {
	if value, err := strconv.ParseFloat(words[name], 64); err == nil {
		return value
	}
	return otherwise
}

func now() float64 {
	var t unix.Timespec
	unix.ClockGettime(unix.CLOCK_MONOTONIC, &t)
	return float64(t.Nano()) / 1e9
}

func span(seconds float64) time.Duration { return time.Duration(seconds * 1e9) }

func connect() *clientv3.Client {
	quiet := zap.NewProductionConfig()
	quiet.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	config := clientv3.Config{Endpoints: strings.Split(words["endpoints"], ","), LogConfig: &quiet,
		DialKeepAliveTime: span(10), DialKeepAliveTimeout: span(2)} // gRPC's minimum
	if path := words["certificate"]; path != "" {
		pair, _ := tls.LoadX509KeyPair(path, path)
		pem, _ := os.ReadFile(path)
		config.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM(pem)
	}
	client, err := clientv3.New(config)
	if err != nil {
		panic(err)
	}
	return client
}

func main() {
	begun := now()
	rand.Seed(int64(os.Getpid()))
	for _, word := range os.Args[1:] {
		name, value, _ := strings.Cut(word, "=")
		words[name] = value
	}
	client, op, count, rate := connect(), words["op"], int(number("count", 1e6)), number("rate", 0)
	value := strings.Repeat("v", int(number("bytes", 100)))
	timeout, pause := span(number("timeout", 30000)/1e3), span(number("pause", 0)/1e3)
	var changes clientv3.WatchChan
	if op == "watch" {
		changes = client.Watch(context.Background(), "0")
	}
	call := func(n int) (err error) {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		switch op {
		case "get", "timed_get":
			_, err = client.Get(ctx, "0")
		case "fill":
			_, err = client.Put(ctx, fmt.Sprint("fill", n), strings.Repeat("v", 1e6))
		case "watch":
			go client.Put(context.Background(), "0", value)
			<-changes
		default:
			_, err = client.Put(ctx, strconv.Itoa(n%1000), value)
		}
		return err
	}
	if op == "connect" {
		count = 1
	} else {
		call(0)
		time.Sleep(span(0.5))
	}
	fmt.Println("ready")

	var lines bytes.Buffer
	var lock sync.Mutex
	var running sync.WaitGroup
	window := make(chan bool, int(number("window", 1)))
	for n, due, end := 0, now(), now()+number("seconds", 5); n < count && now() < end; n++ {
		if rate == 0 {
			window <- true
		} else {
			due += rand.ExpFloat64() / rate
			time.Sleep(span(due - now()))
		}
		running.Add(1)
		go func(n int, start float64) {
			defer running.Done()
			if op == "connect" {
				start = begun
			}
			status := "ok"
			if call(n) != nil {
				status = "failed"
			}
			lock.Lock()
			fmt.Fprintf(&lines, "%.6f %.6f %s\n", start, now()-start, status)
			lock.Unlock()
			if rate == 0 {
				time.Sleep(pause)
				<-window
			}
		}(n, now())
	}
	running.Wait()
	os.Stdout.Write(lines.Bytes())
}
