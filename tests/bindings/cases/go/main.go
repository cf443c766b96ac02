// The runner of the shared cases for Go; ../runner.py lists the verbs.
package main

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"raftcs"
	"raftcs/sqldriver"
)

const window = 1000

var all = context.Background()

// word encodes bytes, or nil, as a word of the runner's protocol.
func word(value []byte) string {
	if value == nil {
		return "-"
	}
	var out strings.Builder
	for _, each := range value {
		if each > ' ' && each < 0x7f && !strings.ContainsRune("-%=", rune(each)) {
			out.WriteByte(each)
		} else {
			fmt.Fprintf(&out, "%%%02X", each)
		}
	}
	if out.Len() == 0 {
		return "%"
	}
	return out.String()
}

func valueOf(text string) []byte {
	if text == "-" {
		return nil
	}
	if text == "%" {
		return []byte{}
	}
	value, err := url.PathUnescape(text)
	if err != nil {
		panic(err)
	}
	return []byte(value)
}

func numberOf(text string) int64 {
	value, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		panic(err)
	}
	return value
}

func yes(is bool) string {
	if is {
		return "yes"
	}
	return "no"
}

func settingsOf(pairs []string) map[string]string {
	settings := map[string]string{}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		settings[name] = value
	}
	return settings
}

type runner struct {
	client  *raftcs.Client
	kv      raftcs.Kv
	queue   raftcs.Queue
	request raftcs.Request
	job     raftcs.Job
	locks   raftcs.Locks
	callers map[string]*caller
	streams map[string]stream

	databases map[string]*database
}

// stream holds a watcher and the function that cancels it.
type stream struct {
	changes <-chan raftcs.Change
	end     context.CancelFunc
}

// caller holds a lock or waits for one.
type caller struct {
	lock  *raftcs.Lock
	err   error
	ended chan struct{}
}

func (r *runner) open(settings map[string]string, session []byte) error {
	r.closeDatabases()
	if r.client != nil {
		r.client.Close()
	}
	options := raftcs.Options{Settings: settings, Session: session} // servers: RAFTCS_ENDPOINTS
	r.locks = raftcs.Locks{Options: options}
	client, err := raftcs.Open(options)
	if err == nil {
		r.client, r.kv, r.queue = client, raftcs.Kv{Client: client}, raftcs.Queue{Client: client}
	}
	return err
}

// within returns a context with the timeout in the request's last word, if there is one.
func within(words []string, at int) (context.Context, context.CancelFunc) {
	if len(words) <= at {
		return context.WithCancel(all)
	}
	return context.WithTimeout(all, time.Duration(numberOf(words[at]))*time.Millisecond)
}

func (r *runner) call(words []string,
	call func(context.Context, string, []byte) (raftcs.Reply, error)) (string, error) {
	ctx, cancel := within(words, 2)
	defer cancel()
	reply, err := call(ctx, words[0], valueOf(words[1]))
	return fmt.Sprint(reply.AppCode, " ", word(append([]byte{}, reply.Data...))), err
}

func (r *runner) many(key string, count int) (string, error) {
	var mu sync.Mutex
	var workers sync.WaitGroup
	var failure error
	seen, largest := map[int64]bool{}, int64(0)
	work := make(chan struct{}, count)
	for i := 0; i < count; i++ {
		work <- struct{}{}
	}
	close(work)
	for i := 0; i < window; i++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for range work {
				ctx, cancel := context.WithTimeout(all, time.Minute)
				number, err := r.kv.Increment(ctx, key, 1)
				cancel()
				mu.Lock()
				if err != nil {
					failure = err
				} else if seen[number] = true; len(seen) == count/2 {
					fmt.Println("half")
				}
				if number > largest {
					largest = number
				}
				mu.Unlock()
			}
		}()
	}
	workers.Wait()
	return fmt.Sprint(len(seen), " ", largest), failure
}

// Goroutines run concurrently, so others may already have their replies when one exports the
// session.
func (r *runner) collect(key string, count int) (string, error) {
	none, err := r.client.ExportSession()
	if err != nil {
		return "", err
	}
	left, answers := count, make(chan error, count)
	for i := 0; i < count; i++ {
		go func() {
			_, err := r.kv.Increment(all, key, 1)
			answers <- err
		}()
	}
	for ; left > 0 && err == nil; left-- {
		if err = <-answers; err != nil {
			break
		}
		session, failure := r.client.ExportSession()
		if named := (len(session) - len(none)) / 9; failure == nil && named > left-1 {
			return fmt.Sprint(named, " named, ", left-1, " left"), nil
		}
		err = failure
	}
	return "ok", err
}

func (r *runner) change() (string, error) {
	ctx, cancel := context.WithCancel(all)
	defer cancel()
	change := <-r.kv.Changes(ctx)
	r.request = change.Request
	return textOf(change)
}

func (r *runner) crash(key string) error {
	if _, err := r.kv.Put(all, key, []byte("1")); err != nil {
		return err
	}
	return r.kv.HandleChanges(all, func(change raftcs.Change) error {
		if _, err := r.kv.Put(all, key, []byte("2")); err != nil {
			return err
		}
		text, _ := textOf(change)
		fmt.Println(text)
		os.Exit(0)
		return nil
	})
}

func textOf(change raftcs.Change) (string, error) {
	switch key := word([]byte(change.Key)); {
	case change.Err != nil:
		return "", change.Err
	case change.Deleted:
		return "del " + key, nil
	case change.Lost:
		return "lost " + key, nil
	default:
		return "put " + key + " " + word(change.Value), nil
	}
}

// summary checks that the keys are sorted, and returns their number and the first and last key.
func summary(keys []string) string {
	for i := range keys {
		if i > 0 && keys[i-1] >= keys[i] {
			return "not in order"
		}
	}
	if len(keys) == 0 {
		return "0"
	}
	return fmt.Sprint(len(keys), " ", word([]byte(keys[0])), " ", word([]byte(keys[len(keys)-1])))
}

func (r *runner) transact(words []string) (string, error) {
	var comparisons []raftcs.Comparison
	var writes []raftcs.Write
	for ; words[0] != "do"; words = words[3:] {
		one := raftcs.Comparison{What: words[0], Name: string(valueOf(words[1]))}
		if one.What == "value" {
			one.Value = valueOf(words[2])
		} else {
			one.Number = uint64(numberOf(words[2]))
		}
		comparisons = append(comparisons, one)
	}
	for words = words[1:]; len(words) > 0; words = words[2:] {
		writes = append(writes, raftcs.Write{Key: string(valueOf(words[0])), Value: valueOf(words[1])})
	}
	is, err := r.kv.Transact(all, comparisons, writes)
	return yes(is), err
}

func (r *runner) fill(prefix string, count int) error {
	for i := 0; i < count; {
		var writes []raftcs.Write
		for ; len(writes) < 1000; i++ {
			writes = append(writes, raftcs.Write{Key: fmt.Sprintf("%s%05d", prefix, i), Value: []byte("x")})
		}
		if _, err := r.kv.Transact(all, nil, writes); err != nil {
			return err
		}
	}
	return nil
}

func holderText(found raftcs.Holder, ok bool, err error) (string, error) {
	if !ok {
		return "-", err
	}
	return fmt.Sprint(found.Fence, " ", word(found.Value), " ", found.Waiting), nil
}

// keys runs the verbs for multiple keys and for watchers. known is false for other verbs.
func (r *runner) keys(verb string, words []string) (answer string, err error, known bool) {
	answer = "ok"
	switch verb {
	case "putpassing":
		ttl := time.Duration(numberOf(words[3])) * time.Millisecond
		_, err = r.kv.PutPassing(all, words[0], valueOf(words[1]), words[2] == "yes", ttl)
	case "delprefix":
		var count int
		count, err = r.kv.DeletePrefix(all, words[0])
		answer = fmt.Sprint(count)
	case "transact":
		answer, err = r.transact(words)
	case "fill":
		err = r.fill(words[0], int(numberOf(words[1])))
	case "scan":
		var found []string
		scan := r.kv.ScanPrefix(all, words[0])
		for scan.Next() {
			found = append(found, scan.Entry().Key)
		}
		answer, err = summary(found), scan.Err()
	case "holder":
		answer, err = holderText(r.kv.Holder(all, words[0]))
	case "leads":
		answer, err = holderText(r.kv.Leader(all, words[0]))
	case "follow", "followall":
		options := raftcs.WatchOptions{Prefix: verb == "followall"}
		if len(words) > 2 {
			options.From = uint64(numberOf(words[2]))
		}
		ctx, cancel := context.WithCancel(all)
		var changes <-chan raftcs.Change
		changes, err = r.kv.Watcher(ctx, words[1], options)
		r.streams[words[0]] = stream{changes, cancel}
	case "unfollow":
		r.streams[words[0]].end()
	case "told":
		answer, err = textOf(<-r.streams[words[0]].changes)
	case "toldall":
		var found []string
		for i := numberOf(words[1]); i > 0; i-- {
			found = append(found, (<-r.streams[words[0]].changes).Key)
		}
		answer = summary(found)
	default:
		return "", nil, false
	}
	return answer, err, true
}

func (r *runner) nextRequest() (string, error) {
	ctx, cancel := context.WithCancel(all)
	defer cancel()
	r.request = <-r.client.Requests(ctx)
	return fmt.Sprint(r.request.ID, " ", word(r.request.Data)), r.request.Err
}

func (r *runner) nextJob() (string, error) {
	ctx, cancel := context.WithCancel(all)
	defer cancel()
	r.job = <-r.queue.Jobs(ctx)
	return r.job.Queue + " " + word(r.job.Payload), r.job.Err
}

func (r *runner) work(count int) (string, error) {
	ctx, stop := context.WithCancel(all)
	defer stop()
	var mu sync.Mutex
	var seen []string
	err := r.queue.Work(ctx, func(held context.Context, job raftcs.Job) error {
		mu.Lock()
		defer mu.Unlock()
		if seen = append(seen, word(job.Payload)); len(seen) == count {
			stop()
		}
		if string(job.Payload) == "bad" && job.Attempt == 1 {
			return errors.New("bad")
		}
		if string(job.Payload) == "bare" && job.Attempt == 1 {
			panic(nil)
		}
		if string(job.Payload) == "lost" && r.queue.Done(all, job) == nil {
			<-held.Done()
		}
		return nil
	})
	sort.Strings(seen)
	return strings.Join(seen, " "), err
}

func (r *runner) rangeOf(words []string) (string, error) {
	end := string(valueOf(words[1]))
	entries, err := r.kv.Range(all, string(valueOf(words[0])), end, int(numberOf(words[2])))
	var found []string
	for _, entry := range entries {
		found = append(found, word([]byte(entry.Key))+"="+word(entry.Value))
	}
	return strings.Join(found, " "), err
}

// session runs the verbs for clients and sessions. known is false for other verbs.
func (r *runner) session(verb string, words []string) (answer string, err error, known bool) {
	answer = "ok"
	switch verb {
	case "open":
		err = r.open(settingsOf(words), nil)
	case "at":
		r.client.Close()
		r.client, err = raftcs.Dial(words[0])
	case "worker":
		err = r.open(raftcs.WorkerSettings(int(numberOf(words[1])), words[0]), nil)
	case "resume":
		token, _ := hex.DecodeString(words[0])
		err = r.open(settingsOf(words[1:]), token)
	case "connected":
		ctx, cancel := within(words, 0)
		defer cancel()
		err = r.client.Connected(ctx)
	case "leader":
		answer = fmt.Sprint(r.client.Leader())
	case "export":
		var token []byte
		token, err = r.client.ExportSession()
		answer = hex.EncodeToString(token)
	case "reopen":
		err = r.client.Reopen()
	case "ack":
		r.client.Ack(r.request)
	case "close":
		r.closeDatabases()
		r.client.Close()
	case "leave":
		r.client.CloseKeepingSession()
	default:
		return "", nil, false
	}
	return answer, err, true
}

// lock runs the verbs for locks and elections. known is false for other verbs.
func (r *runner) lock(verb string, words []string) (answer string, err error, known bool) {
	answer = "ok"
	switch verb {
	case "lock", "lead", "ask":
		one := &caller{ended: make(chan struct{})}
		r.callers[words[0]] = one
		go func() {
			defer close(one.ended)
			ctx, cancel := within(words, map[string]int{"lock": 2, "lead": 3, "ask": 2}[verb])
			defer cancel()
			if verb == "lead" {
				one.lock, one.err = r.locks.Campaign(ctx, words[1], valueOf(words[2]))
			} else {
				one.lock, one.err = r.locks.Acquire(ctx, words[1])
			}
		}()
		if verb != "ask" {
			return r.lock("turn", words)
		}
	case "turn":
		one := r.callers[words[0]]
		<-one.ended
		if one.err == nil {
			answer = fmt.Sprint(one.lock.Fence)
		}
		err = one.err
	case "held":
		answer = yes(r.callers[words[0]].lock.Held())
	case "lost":
		for r.callers[words[0]].lock.Held() {
			time.Sleep(10 * time.Millisecond)
		}
	case "proclaim":
		err = r.callers[words[0]].lock.Proclaim(all, valueOf(words[1]))
	case "unlock", "resign":
		err = r.callers[words[0]].lock.Release(all)
	default:
		return "", nil, false
	}
	return answer, err, true
}

func (r *runner) named(name, verb string, words []string) (string, error) {
	switch verb {
	case "submit":
		return r.call(words, func(ctx context.Context, service string, command []byte) (raftcs.Reply, error) {
			return r.client.SubmitNamed(ctx, name, service, command)
		})
	case "incr":
		sum, err := r.kv.WithName(name).Increment(all, words[0], numberOf(words[1]))
		return fmt.Sprint(sum), err
	case "delprefix":
		count, err := r.kv.WithName(name).DeletePrefix(all, words[0])
		return fmt.Sprint(count), err
	}
	job, err := r.queue.WithName(name).Put(all, words[0], valueOf(words[1]))
	return fmt.Sprint(job), err
}

func (r *runner) run(verb string, words []string) (answer string, err error) {
	if verb == "named" {
		return r.named(words[0], words[1], words[2:])
	}
	if answer, err, known := r.session(verb, words); known {
		return answer, err
	}
	if answer, err, known := r.lock(verb, words); known {
		return answer, err
	}
	if answer, err, known := r.keys(verb, words); known {
		return answer, err
	}
	if answer, err, known := r.sql(verb, words); known {
		return answer, err
	}
	var is bool
	var value []byte
	key := ""
	if len(words) > 0 {
		key = string(valueOf(words[0]))
	}
	switch verb {
	case "submit":
		return r.call(words, r.client.Submit)
	case "query":
		return r.call(words, r.client.Query)
	case "request":
		return r.nextRequest()
	case "many":
		return r.many(key, int(numberOf(words[1])))
	case "collect":
		return r.collect(key, int(numberOf(words[1])))
	case "put":
		_, err = r.kv.Put(all, key, valueOf(words[1]))
	case "putversion":
		version, err := r.kv.Put(all, key, valueOf(words[1]))
		return fmt.Sprint(version), err
	case "version":
		version, err := r.kv.Version(all)
		return fmt.Sprint(version), err
	case "watchfrom":
		err = r.kv.WatchFrom(all, key, uint64(numberOf(words[1])))
	case "watchprefixfrom":
		err = r.kv.WatchPrefixFrom(all, key, uint64(numberOf(words[1])))
	case "get":
		value, _, err = r.kv.Get(all, key)
		return word(value), err
	case "getown":
		value, _, err = r.kv.Get(raftcs.WithBounds(all, raftcs.Bounds{OwnWrites: true}), key)
		return word(value), err
	case "getwithin":
		bounds := raftcs.Bounds{MaxAge: time.Duration(numberOf(words[1])) * time.Millisecond,
			MinIndex: uint64(numberOf(words[2]))}
		value, _, err = r.kv.Get(raftcs.WithBounds(all, bounds), key)
		return word(value), err
	case "del":
		is, err = r.kv.Delete(all, key)
		return yes(is), err
	case "cas":
		is, err = r.kv.CompareAndSwap(all, key, valueOf(words[1]), valueOf(words[2]))
		return yes(is), err
	case "incr":
		sum, err := r.kv.Increment(all, key, numberOf(words[1]))
		return fmt.Sprint(sum), err
	case "append":
		_, err = r.kv.Append(all, key, valueOf(words[1]))
	case "range":
		return r.rangeOf(words)
	case "watch":
		err = r.kv.Watch(all, key)
	case "unwatch":
		err = r.kv.Unwatch(all, key)
	case "watchprefix":
		err = r.kv.WatchPrefix(all, key)
	case "unwatchprefix":
		err = r.kv.UnwatchPrefix(all, key)
	case "change":
		return r.change()
	case "crash":
		err = r.crash(key)
	case "qcreate":
		err = r.queue.Create(all, key)
	case "qput":
		_, err = r.queue.Put(all, key, valueOf(words[1]))
	case "job":
		return r.nextJob()
	case "work":
		return r.work(int(numberOf(words[0])))
	case "done":
		err = r.queue.Done(all, r.job)
	case "fail":
		err = r.queue.Fail(all, r.job, key, 0)
	default:
		panic("no verb " + verb)
	}
	return "ok", err
}

func main() {
	r := runner{callers: map[string]*caller{}, streams: map[string]stream{},
		databases: map[string]*database{}}
	for input := bufio.NewReader(os.Stdin); ; {
		line, err := input.ReadString('\n')
		if err != nil {
			break
		}
		words := strings.Fields(line)
		answer, err := r.run(words[0], words[1:])
		var failure *raftcs.Error
		var refused *sqldriver.Error
		if errors.As(err, &refused) {
			answer = fmt.Sprint("refused ", refused.Code)
		} else if errors.As(err, &failure) {
			answer = fmt.Sprint("error ", failure.Status.String(), " ",
				strings.ReplaceAll(failure.Outcome.String(), " ", "_"))
			if failure.Status == raftcs.ApplyRejected {
				answer = fmt.Sprint("refused ", failure.AppCode)
			}
		} else if err != nil {
			panic(err)
		}
		fmt.Println(answer)
	}
	if r.client != nil {
		r.client.Close()
	}
}
