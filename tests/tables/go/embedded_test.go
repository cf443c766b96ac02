// embedded_test.go: both kinds of service in one embedded node, with keys.

package main

import (
	"context"
	"math"
	"os"
	"os/exec"
	"strings"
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
