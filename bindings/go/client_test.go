// These tests cover what the shared cases cannot. They use the scripted library of
// tests/bindings/standin, which CMake substitutes for the real one.

package raftcs

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func open(t *testing.T, settings map[string]string) *Client {
	client, err := Open(Options{Endpoints: []string{"tcp://127.0.0.1:1"}, Settings: settings})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func submit(t *testing.T, client *Client, command string) string {
	reply, err := client.Submit(context.Background(), "any", []byte(command))
	if err != nil {
		t.Fatal(command, ": ", err)
	}
	return string(reply.Data)
}

func TestContextEndsACallAndTheOutcomeIsTold(t *testing.T) {
	client := open(t, nil)
	ctx, cancel := context.WithCancel(context.Background())
	time.AfterFunc(10*time.Millisecond, cancel)
	_, err := client.Submit(ctx, "any", []byte("never"))
	var failure *Error
	if !errors.As(err, &failure) || !failure.MayHaveHappened() || !errors.Is(err, context.Canceled) {
		t.Error("cancelled: ", err)
	}
	_, err = client.Submit(ctx, "any", []byte("echo x"))
	if !errors.As(err, &failure) || failure.Outcome != NotApplied {
		t.Error("cancelled before: ", err)
	}
	ctx, cancel = context.WithTimeout(context.Background(), 10*time.Millisecond)
	defer cancel()
	_, err = client.Submit(ctx, "any", []byte("never"))
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, TimedOut) {
		t.Error("deadline: ", err)
	}
}

func TestALongIdempotencyKeyIsExplained(t *testing.T) {
	for _, size := range []int{129, 300} {
		key := strings.Repeat("k", size)
		_, err := open(t, nil).SubmitNamed(context.Background(), key, "any", []byte("echo x"))
		if !errors.Is(err, InvalidArgument) || !strings.Contains(err.Error(), "1 to 128 bytes") {
			t.Error(size, " bytes: ", err)
		}
	}
}

func TestServersAreThoseGivenOrOfTheEnvironment(t *testing.T) {
	t.Setenv("RAFTCS_ENDPOINTS", "")
	if _, err := Dial(); !errors.Is(err, InvalidArgument) {
		t.Error("without servers: ", err)
	}
	client, err := Dial("127.0.0.1:1")
	if err != nil {
		t.Fatal("an address alone: ", err)
	}
	client.Close()
	t.Setenv("RAFTCS_ENDPOINTS", "127.0.0.1:1")
	if client, err = Open(Options{}); err != nil {
		t.Fatal("RAFTCS_ENDPOINTS alone: ", err)
	}
	client.Close()
}

func TestWithoutCgoTheCompilerSaysWhatIsMissing(t *testing.T) {
	build := exec.Command("go", "build", ".")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	said, err := build.CombinedOutput()
	lines := strings.Split(strings.TrimSpace(string(said)), "\n")
	if err == nil || len(lines) != 2 || !strings.Contains(lines[1], "needs_cgo_set_CGO_ENABLED_1") {
		t.Error(err, string(said))
	}
}

func TestCloseEndsWhatIsUnderWay(t *testing.T) {
	client := open(t, nil)
	ended := make(chan error)
	go func() {
		_, err := client.Submit(context.Background(), "any", []byte("never"))
		ended <- err
	}()
	submit(t, client, "echo x")
	client.Close()
	if err := <-ended; !errors.Is(err, Closed) {
		t.Error(err)
	}
	if _, open := <-client.Requests(context.Background()); open {
		t.Error("a request of a closed client")
	}
	kv := Kv{Client: client}
	if _, err := kv.Watcher(context.Background(), "k", WatchOptions{}); !errors.Is(err, Closed) {
		t.Error("a watcher of a closed client: ", err)
	}
}

// The end of the context also closes the companion, and the end of the client also ends the context.
// Which of the two a call notices first is a race, so each is tried many times.
func TestACallOfACompanionSaysWhatEndedIt(t *testing.T) {
	for _, cause := range []Status{TimedOut, Cancelled, Closed} {
		client := open(t, nil)
		life := time.Hour
		if cause == TimedOut {
			life = 10 * time.Millisecond
		}
		outer, cancel := context.WithTimeout(context.Background(), life)
		defer cancel()
		companion, ctx, err := client.Companion(outer)
		if err != nil {
			t.Fatal(err)
		}
		switch cause {
		case Cancelled:
			time.AfterFunc(10*time.Millisecond, cancel)
		case Closed:
			time.AfterFunc(10*time.Millisecond, client.Close)
		}
		for i := 0; i < 100; i++ {
			if _, err := companion.Submit(ctx, "any", []byte("never")); !errors.Is(err, cause) {
				t.Error("call ", i, " says ", err, " instead of ", cause)
				break
			}
			<-companion.closed
		}
		if _, err := companion.Query(context.Background(), "any", nil); !errors.Is(err, Closed) {
			t.Error("with a context that goes on: ", err)
		}
	}
}

func TestRequestsComeInOrderThroughSeveralChannels(t *testing.T) {
	client := open(t, nil)
	submit(t, client, "push 200")
	for want := uint64(1); want <= 200; want++ {
		ctx, cancel := context.WithCancel(context.Background())
		request := <-client.Requests(ctx)
		cancel()
		if request.ID != want {
			t.Fatal(request.ID, " instead of ", want)
		}
	}
	time.Sleep(10 * time.Millisecond) // acknowledged just after it was received
	if acked := submit(t, client, "acked"); acked != "200" {
		t.Error("acknowledged: ", acked)
	}
}

func TestAPushIsAcknowledgedWhenItsCallbackSucceeds(t *testing.T) {
	client := open(t, nil)
	submit(t, client, "push 3")
	failure := errors.New("the callback failed")
	err := client.HandleRequests(context.Background(), func(request Request) error {
		if request.ID == 2 {
			return failure
		}
		return nil
	})
	if acked := submit(t, client, "acked"); err != failure || acked != "1" {
		t.Error("acknowledged ", acked, " and ended with ", err)
	}
}

// connection has a read buffer between two pointers.
type connection struct {
	peer *connection
	read [64]byte
	next *connection
}

func holding(text string) (*connection, []byte) {
	found := &connection{peer: &connection{}, next: &connection{}}
	return found, found.read[:copy(found.read[:], text)]
}

func TestBytesMayBePartOfAnythingThatHasPointers(t *testing.T) {
	client := open(t, nil)
	ctx := context.Background()
	conn, command := holding("echo x")
	for name, call := range map[string]func(context.Context, string, []byte) (Reply, error){
		"Submit": client.Submit, "Query": client.Query, "QueryStale": client.QueryStale} {
		if reply, err := call(ctx, "any", command); err != nil || string(reply.Data) != "x" {
			t.Error(name, ": ", string(reply.Data), err)
		}
		if _, err := call(ctx, "any", conn.read[:0]); err != nil {
			t.Error(name, " of no bytes: ", err)
		}
	}
	conn, session := holding("a session")
	endpoints := []string{"tcp://127.0.0.1:1"}
	_, err := Open(Options{Endpoints: endpoints, Session: session})
	if !errors.Is(err, Malformed) { // the library read the token and found it invalid
		t.Error("Open: ", err)
	}
	_, err = Open(Options{Endpoints: endpoints, Session: session[:0]})
	if !errors.Is(err, InvalidArgument) {
		t.Error("Open with a session of no bytes: ", err)
	}
	kv, queue := Kv{Client: client}, Queue{Client: client}
	_, _ = kv.Put(ctx, "k", conn.read[:])
	_, _ = kv.Append(ctx, "k", conn.read[:])
	_, _ = kv.CompareAndSwap(ctx, "k", conn.read[:], conn.read[:])
	_, _ = queue.Put(ctx, "q", conn.read[:])
}

func TestMsgpackOfIntegers(t *testing.T) {
	sizes := map[int64]int{0: 1, 127: 1, 128: 2, 255: 2, 256: 3, 65536: 5, 1 << 32: 9, 1<<63 - 1: 9,
		-32: 1, -33: 2, -128: 2, -129: 3, -32769: 5, -1 << 63: 9}
	for value, size := range sizes {
		packed := pack(value)
		fields, err := row(packed, 1)
		if err != nil || len(packed) != 1+size || integer(fields[0]) != value {
			t.Error(value, packed, err)
		}
		if _, err := row(packed[:len(packed)-1], 1); err == nil {
			t.Error(value, "cut short")
		}
	}
}
