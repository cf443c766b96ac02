// Load generator for etcd v3.4 (clientv3). Builds against Debian's
// golang-etcd-server-dev in GOPATH mode; see etcd.sh.
//
// Each of -conns connections has -win goroutines with one request outstanding
// each. Workloads: put, get (linearizable), sget (serializable), failover, watch.
// One summary line per run is printed on standard output.
package main

import (
	"context"
	"flag"
	"fmt"
	"io/ioutil"
	"math/rand"
	"os"
	"os/signal"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

var (
	endpoints = flag.String("endpoints", "127.0.0.1:2379", "comma separated client endpoints")
	pidsFlag  = flag.String("pids", "", "server pids, same order as endpoints (for CPU, RSS and failover)")
	workload  = flag.String("workload", "put", "put|get|sget|failover|connect|watch")
	conns     = flag.Int("conns", 1, "client connections")
	win       = flag.Int("win", 1, "outstanding requests per connection")
	secs      = flag.Float64("secs", 8, "measured seconds")
	warm      = flag.Float64("warm", 1.5, "warm-up seconds")
	valSize   = flag.Int("val", 256, "value bytes")
	keys      = flag.Int("keys", 10000, "distinct keys")
	target    = flag.String("target", "leader", "leader|all|spread: endpoints each connection is given (spread: one each, in turn)")
	attempt   = flag.Duration("attempt", time.Second, "failover: per-attempt timeout")
	label     = flag.String("label", "etcd", "label in the output")
)

func die(f string, a ...interface{}) { fmt.Fprintf(os.Stderr, f+"\n", a...); os.Exit(1) }

func procCPU(pid int) float64 {
	b, err := ioutil.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	s := string(b)
	f := strings.Fields(s[strings.LastIndex(s, ")")+1:])
	u, _ := strconv.ParseFloat(f[11], 64)
	y, _ := strconv.ParseFloat(f[12], 64)
	return (u + y) / 100
}

func procRSS(pid int) float64 { // MiB
	b, _ := ioutil.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for _, l := range strings.Split(string(b), "\n") {
		if strings.HasPrefix(l, "VmRSS:") {
			k, _ := strconv.ParseFloat(strings.Fields(l)[1], 64)
			return k / 1024
		}
	}
	return 0
}

func selfCPU() float64 {
	var r syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &r)
	return float64(r.Utime.Sec+r.Stime.Sec) + float64(r.Utime.Usec+r.Stime.Usec)/1e6
}

func key(i int) string { return fmt.Sprintf("key-%08d", i) }

func dial(eps []string) *clientv3.Client {
	lc := zap.NewProductionConfig()
	lc.Level = zap.NewAtomicLevelAt(zap.FatalLevel) // the client logs every failed attempt otherwise
	c, err := clientv3.New(clientv3.Config{Endpoints: eps, DialTimeout: 10 * time.Second, LogConfig: &lc})
	if err != nil {
		die("dial: %v", err)
	}
	return c
}

func pct(v []int64, p float64) float64 {
	if len(v) == 0 {
		return 0
	}
	return float64(v[int(p*float64(len(v)-1)+0.5)]) / 1e3
}

// watchDelays returns the sorted times from sending a put until its watcher has
// the value. One put is in flight, and the watcher has its own connection.
func watchDelays(ctx context.Context, endpoint string) []int64 {
	writer, watcher := dial([]string{endpoint}), dial([]string{endpoint})
	events := watcher.Watch(ctx, key(0), clientv3.WithCreatedNotify())
	<-events
	arrivals := make(chan time.Time, 1)
	go func() {
		for response := range events {
			for range response.Events {
				arrivals <- time.Now()
			}
		}
		die("the watch has ended")
	}()
	value := strings.Repeat("v", *valSize)
	var delays []int64
	for start := time.Now(); time.Since(start).Seconds() < *warm+*secs; {
		sent := time.Now()
		if _, err := writer.Put(ctx, key(0), value); err != nil {
			die("put: %v", err)
		}
		if arrival := <-arrivals; arrival.Sub(start).Seconds() >= *warm {
			delays = append(delays, int64(arrival.Sub(sent)))
		}
	}
	sort.Slice(delays, func(i, j int) bool { return delays[i] < delays[j] })
	return delays
}

func main() {
	flag.Parse()
	go func() { // nothing here may outlive its bounds
		time.Sleep(time.Duration((*warm+*secs)*float64(time.Second)) + 90*time.Second)
		die("watchdog")
	}()
	signal.Ignore(syscall.SIGPIPE)
	eps := strings.Split(*endpoints, ",")
	var pids []int
	for _, s := range strings.Split(*pidsFlag, ",") {
		if s != "" {
			p, err := strconv.Atoi(s)
			if err != nil {
				die("bad pid %q", s)
			}
			pids = append(pids, p)
		}
	}
	ctx := context.Background()
	leader := -1
	func() {
		c := dial(eps)
		defer c.Close()
		for try := 0; try < 50 && leader < 0; try++ {
			for i, e := range eps {
				x, cancel := context.WithTimeout(ctx, time.Second)
				st, err := c.Status(x, e)
				cancel()
				if err == nil && st.Leader != 0 && st.Leader == st.Header.MemberId {
					leader = i
				}
			}
			if leader < 0 {
				time.Sleep(200 * time.Millisecond)
			}
		}
	}()
	if leader < 0 {
		die("no leader")
	}

	if *workload == "watch" {
		delays := watchDelays(ctx, eps[leader])
		fmt.Printf("%s nodes=%d workload=watch p50us=%.0f p99us=%.0f\n", *label, len(eps), pct(delays, .5), pct(delays, .99))
		return
	}

	if *workload == "connect" {
		var lat []int64
		t0 := time.Now()
		for time.Since(t0).Seconds() < *secs {
			t := time.Now()
			c := dial([]string{eps[leader]})
			if _, err := c.Get(ctx, "x"); err != nil {
				die("get: %v", err)
			}
			lat = append(lat, int64(time.Since(t)))
			c.Close()
		}
		el := time.Since(t0).Seconds()
		sort.Slice(lat, func(i, j int) bool { return lat[i] < lat[j] })
		fmt.Printf("%s nodes=%d workload=connect+get ops/s=%.0f p50us=%.0f p99us=%.0f\n", *label, len(eps), float64(len(lat))/el, pct(lat, .5), pct(lat, .99))
		return
	}

	cs := make([]*clientv3.Client, *conns)
	for i := range cs {
		switch {
		case *workload == "failover" || *target == "all":
			cs[i] = dial(eps)
		case *target == "spread":
			cs[i] = dial([]string{eps[i%len(eps)]})
		default:
			cs[i] = dial([]string{eps[leader]})
		}
	}
	value := strings.Repeat("v", *valSize)
	if *workload == "get" || *workload == "sget" { // populate
		var wg sync.WaitGroup
		var next int64 = -1
		for g := 0; g < 64; g++ {
			wg.Add(1)
			go func(c *clientv3.Client) {
				defer wg.Done()
				for {
					i := int(atomic.AddInt64(&next, 1))
					if i >= *keys {
						return
					}
					if _, err := c.Put(ctx, key(i), value); err != nil {
						die("populate: %v", err)
					}
				}
			}(cs[g%len(cs)])
		}
		wg.Wait()
	}

	workers := *conns * *win
	lats := make([][]int64, workers)
	type gapT struct{ at, gap int64 }
	gaps := make([]gapT, workers)
	var lastOK, clusterGap, clusterGapAt int64
	var gapMu sync.Mutex
	var phase int32 // 0 warm, 1 measured, 2 stop
	var errs int64
	start := time.Now()
	var wg sync.WaitGroup
	for w := 0; w < workers; w++ {
		wg.Add(1)
		go func(w int) {
			defer wg.Done()
			c := cs[w%*conns]
			r := rand.New(rand.NewSource(int64(w) + 1))
			var prev int64
			for {
				ph := atomic.LoadInt32(&phase)
				if ph == 2 {
					return
				}
				k := key(r.Intn(*keys))
				t := time.Now()
				var err error
				switch *workload {
				case "put":
					_, err = c.Put(ctx, k, value)
				case "get":
					_, err = c.Get(ctx, k)
				case "sget":
					_, err = c.Get(ctx, k, clientv3.WithSerializable())
				case "failover":
					x, cancel := context.WithTimeout(ctx, *attempt)
					_, err = c.Put(x, k, value)
					cancel()
				}
				if err != nil {
					if *workload != "failover" {
						die("%s: %v", *workload, err)
					}
					atomic.AddInt64(&errs, 1)
					time.Sleep(2 * time.Millisecond)
					continue
				}
				if ph == 1 {
					lats[w] = append(lats[w], int64(time.Since(t)))
				}
				if *workload == "failover" {
					now := int64(time.Since(start))
					if prev != 0 && now-prev > gaps[w].gap {
						gaps[w] = gapT{prev, now - prev}
					}
					prev = now
					gapMu.Lock()
					if lastOK != 0 && now-lastOK > clusterGap {
						clusterGap, clusterGapAt = now-lastOK, lastOK
					}
					if now > lastOK {
						lastOK = now
					}
					gapMu.Unlock()
				}
			}
		}(w)
	}
	time.Sleep(time.Duration(*warm * float64(time.Second)))
	cpu0 := make([]float64, len(pids))
	for i, p := range pids {
		cpu0[i] = procCPU(p)
	}
	self0 := selfCPU()
	t0 := time.Now()
	atomic.StoreInt32(&phase, 1)
	var killAt int64
	if *workload == "failover" {
		if len(pids) != len(eps) {
			die("failover needs -pids")
		}
		time.Sleep(time.Duration(*secs * 0.25 * float64(time.Second)))
		killAt = int64(time.Since(start))
		if err := syscall.Kill(pids[leader], syscall.SIGKILL); err != nil {
			die("kill: %v", err)
		}
		time.Sleep(time.Duration(*secs * 0.75 * float64(time.Second)))
	} else {
		time.Sleep(time.Duration(*secs * float64(time.Second)))
	}
	atomic.StoreInt32(&phase, 2)
	el := time.Since(t0).Seconds()
	self1 := selfCPU()
	srv, lcpu := 0.0, 0.0
	for i, p := range pids {
		d := procCPU(p) - cpu0[i]
		srv += d
		if i == leader {
			lcpu = d
		}
	}
	rss := make([]string, 0)
	for _, p := range pids {
		rss = append(rss, fmt.Sprintf("%.0f", procRSS(p)))
	}
	wg.Wait()
	var all []int64
	for _, l := range lats {
		all = append(all, l...)
	}
	sort.Slice(all, func(i, j int) bool { return all[i] < all[j] })
	n := float64(len(all))
	if *workload == "failover" {
		var g []int64
		for _, x := range gaps {
			g = append(g, x.gap)
		}
		sort.Slice(g, func(i, j int) bool { return g[i] < g[j] })
		fmt.Printf("%s nodes=%d workload=failover clients=%d attempt=%v cluster_gap_ms=%.0f (starts %.0f ms after kill) client_gap_median_ms=%.0f client_gap_max_ms=%.0f failed_attempts=%d ops=%.0f\n",
			*label, len(eps), workers, *attempt, float64(clusterGap)/1e6, float64(clusterGapAt-killAt)/1e6, pct(g, .5)/1e3, pct(g, 1)/1e3, errs, n)
		os.Exit(0)
	}
	fmt.Printf("%s nodes=%d workload=%s target=%s conns=%d win=%d ops/s=%.0f p50us=%.0f p99us=%.0f p999us=%.0f maxus=%.0f srv_cpu_s/100k=%.2f leader_cpu_s/100k=%.2f client_cpu_s/100k=%.2f rss_mib=%s\n",
		*label, len(eps), *workload, *target, *conns, *win, n/el, pct(all, .5), pct(all, .99), pct(all, .999), pct(all, 1),
		srv/n*1e5, lcpu/n*1e5, (self1-self0)/n*1e5, strings.Join(rss, "/"))
	os.Exit(0)
}
