// embedded_test.go: both kinds of service in one embedded node, with keys.

package main

import (
	"context"
	"errors"
	"math"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"raftcs"
	"raftcs/service"
)

var ctx = context.Background()

func startNode(t *testing.T, settings service.Settings, types ...service.AnyType) *service.Server {
	cluster := must(service.StartTestCluster(1, service.Config{Settings: settings, Types: types}))
	t.Cleanup(cluster.Close)
	return cluster.Nodes[0]
}

func TestALateCallIsAbandoned(t *testing.T) {
	s := &service.TableService{ID: "org.test.late", Timeout: 1500 * time.Millisecond}
	rows := service.NewTable[int, int](s, "rows")
	resume, ended := make(chan none), make(chan none)
	late := service.TableCommand(s, "late", func(tx tx, _ none) (none, error) {
		defer close(ended)
		<-resume
		rows.Put(tx, 1, 1)
		return none{}, nil
	})
	count := service.TableCommand(s, "count",
		func(tx tx, _ none) (int, error) { return rows.Len(tx), nil })
	deterministic := &service.Type[struct{ Count int }]{ID: "org.test.pusher"}
	push := service.Command(deterministic, "push",
		func(_ *struct{ Count int }, c *service.Context, a struct{ To uint64 }) (bool, error) {
			return c.Push(a.To, "hello"), nil
		})
	client := startNode(t, nil, s, deterministic).Client()

	_, err := late.Call(ctx, client, none{})
	failed(t, err, "deadline of 1500 ms")
	equal(t, must(count.Call(ctx, client, none{})), 0)
	close(resume)
	<-ended
	equal(t, must(count.Call(ctx, client, none{})), 0)

	// A negative session of another language, like any that does not exist, discards the push.
	for _, session := range []uint64{math.MaxUint64, 1 << 63, 1 << 40} {
		equal(t, must(push.Call(ctx, client, struct{ To uint64 }{session})), true)
	}
}

func TestTheQuotaHasACode(t *testing.T) {
	s := &service.TableService{ID: "org.test.full"}
	rows := service.NewTable[int, int](s, "rows")
	put := service.TableCommand(s, "put", func(tx tx, _ none) (none, error) {
		rows.Put(tx, rows.Len(tx), 1)
		return none{}, nil
	})
	node := startNode(t, nil, s)
	must(put.Call(ctx, node.Client(), none{}))
	must(0, node.Admin("table_quota_set", map[string]any{"mode": "fixed", "bytes": 1}, new(any)))
	_, err := put.Call(ctx, node.Client(), none{})
	failed(t, err, "memory quota")
	equal(t, err.(*raftcs.Error).AppCode, service.OverQuota)
}

func TestReloadAdmitsANewKey(t *testing.T) {
	folder := t.TempDir() + "/"
	line := func(name, roles string) string {
		must(exec.Command(os.Getenv("RAFTCS_BUILD_DIR")+"/bin/raftcs", "keygen", folder+name).Output())
		key := strings.TrimSpace(string(must(os.ReadFile(folder + name + ".pub"))))
		return key + " " + name + " " + roles + "\n"
	}
	allow := func(text string) { must(0, os.WriteFile(folder+"allow", []byte(text), 0o600)) }
	own := line("node", "peer,read,write,admin")
	allow(own)
	s := &service.TableService{ID: "org.test.caller"}
	caller := service.TableCommand(s, "caller",
		func(tx tx, _ none) (string, error) { return tx.Caller, nil })
	node := startNode(t, service.Settings{
		"security.key": folder + "node.key", "security.allow": folder + "allow"}, s)

	allow("nonsense\n")
	if node.Reload() == nil {
		t.Error("a corrupt allow list is accepted")
	}
	allow(own + line("ann", "read,write"))
	must(0, node.Reload())
	options := node.ClientOptions()
	options.Settings["security.key"] = folder + "ann.key"
	options.Settings["security.server_keys"] = folder + "node.pub"
	client := must(raftcs.Open(options))
	defer client.Close()
	equal(t, must(caller.Call(ctx, client, none{})), "ann")
}

func TestQueriesRunOnTheirCallers(t *testing.T) {
	const readers = 4
	s := &service.TableService{ID: "org.test.local", Timeout: time.Minute}
	rows := service.NewTable[int, int](s, "rows")
	put := service.TableCommand(s, "put", func(tx tx, _ none) (none, error) {
		rows.Put(tx, rows.Len(tx), 0)
		return none{}, nil
	})
	var inside sync.WaitGroup
	inside.Add(readers)
	meet := service.TableQuery(s, "meet", func(tx tx, _ none) ([]int, error) {
		inside.Done()
		inside.Wait()
		return []int{syscall.Gettid(), rows.Len(tx)}, nil
	})
	thread := service.TableQuery(s, "thread",
		func(tx, none) (int, error) { return syscall.Gettid(), nil })
	broken := service.TableQuery(s, "broken", func(tx, none) (int, error) { panic("on purpose") })
	began, resume := make(chan none), make(chan none)
	slow := service.TableQuery(s, "slow", func(tx, none) (none, error) {
		close(began)
		return <-resume, nil
	})
	client := startNode(t, nil, s).Client()
	defer close(resume)
	must(put.Call(ctx, client, none{}))

	// These are stale, because a late read index would send the query to a worker.
	areRight := make(chan bool)
	for i := 0; i < readers; i++ {
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			seen, err := meet.Stale().Call(ctx, client, none{})
			areRight <- err == nil && seen[0] == syscall.Gettid() && seen[1] == 1
		}()
	}
	for i := 0; i < readers; i++ {
		equal(t, <-areRight, true)
	}

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_, err := broken.Call(ctx, client, none{})
	failed(t, err, "panic: on purpose")
	equal(t, must(thread.Stale().Call(ctx, client, none{})), syscall.Gettid())

	// Neither a cancelled call nor Close waits for a running method.
	cancellable, cancel := context.WithCancel(ctx)
	must(thread.Call(cancellable, client, none{}))
	go func() { <-began; cancel() }()
	_, err = slow.Call(cancellable, client, none{})
	equal(t, errors.Is(err, context.Canceled), true)
	client.Close()
	_, err = thread.Call(ctx, client, none{})
	equal(t, errors.Is(err, raftcs.Closed), true)
}
