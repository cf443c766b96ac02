// Package raftcs is a client of raftcs, replicated state machines as a service: a durable session
// with a cluster, whose commands take effect exactly once.
//
// It links libraftcs, which pkg-config must find. Every function may be called by any number of
// goroutines.
package raftcs

/*
#cgo pkg-config: raftcs
#include <raftcs.h>
#include <stdlib.h>
#include <string.h>

enum { BATCH = 256 };

typedef struct {
	size_t count;
	raftcs_event_t *events[BATCH];
	raftcs_event_info_t infos[BATCH];
} batch_t;

static raftcs_status_t make_queue(raftcs_queue_t **out) {
	raftcs_queue_options_t options = {
		.struct_size = sizeof options,
		.flags = RAFTCS_QUEUE_GIVEN_WHEN_DESTROYED | RAFTCS_QUEUE_BUFFERS_PUSHES};
	return raftcs_queue_create(&options, out);
}

// Destroys the previous batch and waits for the next, so that many events cost one call into C.
static size_t next_batch(raftcs_queue_t *queue, batch_t *batch) {
	raftcs_event_destroy_batch(batch->events, batch->count);
	batch->count = 0;
	if (raftcs_queue_next_batch(queue, -1, batch->events, BATCH, &batch->count) != RAFTCS_OK)
		return 0;
	for (size_t i = 0; i < batch->count; ++i) {
		batch->infos[i] = (raftcs_event_info_t){.struct_size = sizeof(raftcs_event_info_t)};
		raftcs_event_info(batch->events[i], &batch->infos[i]);
	}
	return batch->count;
}

// Makes a NUL-terminated copy. Returns 0 if the text is too long or contains a NUL.
static int copy(_GoString_ text, char out[256]) {
	size_t length = _GoStringLen(text);
	if (length > 255 || memchr(_GoStringPtr(text), 0, length))
		return 0;
	memcpy(out, _GoStringPtr(text), length);
	out[length] = 0;
	return 1;
}

static raftcs_status_t start(raftcs_client_t *client, int is_query, _GoString_ service,
                             _GoString_ name, const void *same, size_t same_len, uint64_t tag,
                             const void *bytes, size_t len, int64_t timeout_ms, int consistency,
                             int64_t max_age_ms, uint64_t min_index, uint64_t *out_op_id,
                             raftcs_event_t **out_event, _GoString_ declaration) {
	char service_text[256], name_text[256];
	if (!copy(service, service_text) || !copy(name, name_text))
		return RAFTCS_ERR_INVALID_ARGUMENT;
	raftcs_call_options_t options = {
		.struct_size = sizeof options, .timeout_ms = timeout_ms, .consistency = consistency,
		.name = name_text[0] ? name_text : NULL, .same = same, .same_len = same_len,
		.max_age_ms = is_query ? max_age_ms : 0, .min_index = is_query ? min_index : 0};
	if (_GoStringLen(declaration) > 0) {
		options.declaration = _GoStringPtr(declaration);
		options.flags = is_query ? 0 : RAFTCS_CALL_BLOCKING;
	}
	if (out_event) {
		options.flags = RAFTCS_CALL_ON_CALLER;
		return raftcs_client_query_wait(client, service_text, bytes, len, &options, out_event);
	}
	return (is_query ? raftcs_client_query : raftcs_client_submit)(
		client, service_text, tag, bytes, len, &options, out_op_id);
}
*/
import "C"

import (
	"context"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"raftcs/internal/declared"
)

// Options configure a client.
type Options struct {
	// Endpoints are the client addresses of some or all servers, as HOST:PORT. The default is the
	// environment variable RAFTCS_ENDPOINTS.
	Endpoints []string
	// Settings are those of docs/operate/settings.md, by their names: "client.request.timeout_ms".
	Settings map[string]string
	// Session is a token from ExportSession. The client resumes that session.
	Session []byte
}

// companion returns the options for a separate session, which is not a queue worker and
// acknowledges its own pushes.
func (o Options) companion() Options {
	own := Options{Endpoints: o.Endpoints, Settings: map[string]string{}}
	for name, value := range o.Settings {
		if name != "client.capabilities" && name != "client.push.ack" {
			own.Settings[name] = value
		}
	}
	if own.Settings["client.expiry"] == "renew_any" { // a subscriber must notice a restore
		own.Settings["client.expiry"] = "renew"
	}
	return own
}

// Reply is the result of a command or query that completed.
type Reply struct {
	Data    []byte
	AppCode int    // the state machine's code, 0 is success
	Index   uint64 // the log index at which the command was applied
}

// Client is a durable session with a cluster.
type Client struct {
	options Options
	queue   *C.raftcs_queue_t
	room    chan struct{} // a semaphore: one token per operation in flight
	closed  chan struct{}
	inbox   inbox

	isLocal   bool         // it may belong to a server of this process
	timeoutMs int          // the setting client.request.timeout_ms
	holders   atomic.Int32 // of the handle: pump, and each query that runs on its caller

	closedFirst atomic.Bool // set in a companion if closing a client ended its context

	mu     sync.RWMutex // write-locked to destroy the handle
	handle *C.raftcs_client_t

	pendingMu sync.Mutex
	pending   map[uint64]chan result
	lastTag   uint64
	trouble   string // why there is no session yet
}

type result struct {
	reply Reply
	err   error
	event *C.raftcs_event_t // of a command: a session token includes it until this is destroyed
}

// given hands the result to the caller, and so removes the command from later session tokens.
func (r result) given() (Reply, error) {
	if r.event != nil {
		C.raftcs_event_destroy(r.event)
	}
	return r.reply, r.err
}

// Dial is Open with only the addresses of servers, as in Dial("127.0.0.1:7001"). Without any it
// uses RAFTCS_ENDPOINTS.
func Dial(endpoints ...string) (*Client, error) {
	return Open(Options{Endpoints: endpoints})
}

// Open creates a client and starts to connect. Calls wait until the session is open.
func Open(options Options) (*Client, error) {
	options.Settings = withAbsoluteKeyPaths(options.Settings)
	var config *C.raftcs_config_t
	if err := refusal(C.raftcs_config_create(&config), ""); err != nil {
		return nil, err
	}
	defer C.raftcs_config_destroy(config)
	settings := map[string]string{}
	if endpoints := os.Getenv("RAFTCS_ENDPOINTS"); endpoints != "" {
		settings["client.endpoints"] = endpoints
	}
	if len(options.Endpoints) > 0 {
		settings["client.endpoints"] = strings.Join(options.Endpoints, ",")
	}
	for name, value := range options.Settings {
		settings[name] = value
	}
	for name, value := range settings {
		if err := set(config, name, value); err != nil {
			return nil, err
		}
	}
	client := &Client{
		options: options,
		room:    make(chan struct{}, numberOf(config, "client.request.outstanding_max", 10000)),
		closed:  make(chan struct{}),
		pending: map[uint64]chan result{},
		inbox:   inbox{ready: make(chan struct{}, 1), turn: make(chan struct{}, 1)},
	}
	client.isLocal = settings["client.reads_from"] != ""
	client.timeoutMs = numberOf(config, "client.request.timeout_ms", 0)
	client.holders.Store(1)
	if err := refusal(C.make_queue(&client.queue), ""); err != nil {
		return nil, err
	}
	var failure *C.raftcs_error_t
	status := C.raftcs_client_create(config, client.queue, 0, &client.handle, &failure)
	err := errorOf(status, failure)
	if err == nil {
		err = client.begin(options.Session)
	}
	if err != nil {
		C.raftcs_client_destroy(client.handle)
		C.raftcs_queue_destroy(client.queue)
		return nil, err
	}
	go client.pump()
	return client, nil
}

// Companion opens a client with the same settings and a separate session. It is not a queue worker,
// and it closes when ctx ends or this client closes. The returned context ends with ctx or either
// client, and the error of a call with that context reports the cause.
func (c *Client) Companion(ctx context.Context) (*Client, context.Context, error) {
	select {
	case <-c.closed:
		return nil, nil, refusal(C.RAFTCS_ERR_CLOSED, "")
	default:
	}
	made, err := Open(c.options.companion())
	if err != nil {
		return nil, nil, err
	}
	ctx, end := context.WithCancel(ctx)
	go func() {
		defer made.Close()
		defer end()
		select {
		case <-c.closed:
		case <-made.closed:
		case <-ctx.Done():
			return
		}
		made.closedFirst.Store(true)
	}()
	return made, ctx, nil
}

func set(config *C.raftcs_config_t, name, value string) error {
	if strings.ContainsRune(name+value, 0) {
		return refusal(C.RAFTCS_ERR_INVALID_ARGUMENT, "a setting contains a NUL byte")
	}
	cName, cValue := C.CString(name), C.CString(value)
	defer C.free(unsafe.Pointer(cName))
	defer C.free(unsafe.Pointer(cValue))
	var failure *C.raftcs_error_t
	status := C.raftcs_config_set(config, cName, cValue, &failure)
	return errorOf(status, failure)
}

func errorOf(status C.raftcs_status_t, failure *C.raftcs_error_t) error {
	if status == C.RAFTCS_OK {
		return nil
	}
	defer C.raftcs_error_destroy(failure)
	text := ""
	if failure != nil {
		text = C.GoString(C.raftcs_error_text(failure))
	}
	return refusal(status, text)
}

// numberOf returns the value of a setting if it is positive.
func numberOf(config *C.raftcs_config_t, setting string, otherwise int) int {
	name := C.CString(setting)
	defer C.free(unsafe.Pointer(name))
	var value *C.char
	if C.raftcs_config_get(config, name, &value) == C.RAFTCS_OK {
		if most, err := strconv.Atoi(C.GoString(value)); err == nil && most > 0 {
			return most
		}
	}
	return otherwise
}

func (c *Client) begin(session []byte) error {
	if session == nil {
		return refusal(C.raftcs_client_open(c.handle), "")
	}
	if len(session) == 0 {
		return refusal(C.RAFTCS_ERR_INVALID_ARGUMENT, "")
	}
	return refusal(C.raftcs_client_resume(
		c.handle, unsafe.Pointer(&session[0]), C.size_t(len(session))), "")
}

// addressable returns a slice whose first byte has an address. Take that address in the call to C
// itself: only there does cgo check just these bytes, and not the enclosing object, which may hold
// pointers.
func addressable(data []byte) []byte {
	if len(data) == 0 {
		return []byte{0}
	}
	return data
}

// Connected waits until the session is open. If ctx ends first, the error says why there is no
// session yet, and the client keeps trying.
func (c *Client) Connected(ctx context.Context) error {
	for {
		c.mu.RLock()
		status := C.raftcs_status_t(C.RAFTCS_ERR_CLOSED)
		if c.handle != nil {
			status = C.raftcs_client_wait_connected(c.handle, 100)
		}
		c.mu.RUnlock()
		switch status {
		case C.RAFTCS_ERR_SESSION_REJECTED: // c.trouble is about an earlier attempt
			return refusal(status, "")
		case C.RAFTCS_ERR_TIMED_OUT, C.RAFTCS_ERR_NO_LEADER, C.RAFTCS_ERR_UNREACHABLE,
			C.RAFTCS_ERR_BUSY, C.RAFTCS_ERR_RESOURCE_LIMIT:
			if ctx.Err() == nil {
				continue
			}
		}
		c.pendingMu.Lock()
		defer c.pendingMu.Unlock()
		return refusal(status, c.trouble)
	}
}

// Submit runs a command exactly once. The error is an *Error, whose Outcome says whether the
// command may have been applied. If ctx has no deadline, client.request.timeout_ms applies.
func (c *Client) Submit(ctx context.Context, service string, command []byte) (Reply, error) {
	return c.SubmitNamed(ctx, "", service, command)
}

// SubmitNamed runs a command under an idempotency key, such as "order-4711-pay". For a day, a retry
// from any process gets the first reply. A different command with the same key fails with the
// status Misuse.
func (c *Client) SubmitNamed(ctx context.Context, name, service string,
	command []byte) (Reply, error) {
	return c.call(ctx, service, command, identity{name: name}, 0, C.RAFTCS_LINEARIZABLE)
}

// SubmitSame is SubmitNamed for a command whose bytes differ between retries, for example because
// it contains the time. A retry must repeat `same` instead of the whole command.
func (c *Client) SubmitSame(ctx context.Context, name string, same []byte, service string,
	command []byte) (Reply, error) {
	return c.call(ctx, service, command, identity{name, same}, 0, C.RAFTCS_LINEARIZABLE)
}

// identity holds a command's idempotency key ("" for none) and the bytes that a retry must repeat
// (nil for the whole command).
type identity struct {
	name string
	same []byte
}

// Query runs a linearizable read. It sees every command that completed before it began.
func (c *Client) Query(ctx context.Context, service string, query []byte) (Reply, error) {
	return c.call(ctx, service, query, identity{}, 1, C.RAFTCS_LINEARIZABLE)
}

// QueryStale reads the local state of any server, which may lag.
func (c *Client) QueryStale(ctx context.Context, service string, query []byte) (Reply, error) {
	return c.call(ctx, service, query, identity{}, 1, C.RAFTCS_STALE)
}

// Bounds limit the staleness of a query that need not be linearizable. Any server that satisfies
// them may answer.
type Bounds struct {
	MaxAge   time.Duration // the maximum age of the state; 0 for any
	MinIndex uint64        // the lowest Reply.Index or key version to see; 0 for any
	// OwnWrites requires all that this client's replies and pushes have shown.
	OwnWrites bool
}

type boundsKey struct{}

// WithBounds returns a context that applies the bounds to queries, including those of Kv.
func WithBounds(ctx context.Context, bounds Bounds) context.Context {
	return context.WithValue(ctx, boundsKey{}, bounds)
}

func (c *Client) call(ctx context.Context, service string, payload []byte, known identity,
	isQuery, consistency C.int) (reply Reply, err error) {
	defer func() { c.nameCause(ctx, err) }()
	if isQuery != 0 {
		if consistency, err = consistencyOf(ctx, consistency); err != nil {
			return Reply{}, err
		}
	}
	spentMs := 0
	if c.isLocal && isQuery != 0 {
		began := time.Now()
		if found := c.queryLocally(ctx, service, payload, consistency); found != nil {
			return found.given()
		}
		spentMs = int(time.Since(began).Milliseconds()) // waiting for a read index
	}
	select {
	case c.room <- struct{}{}:
	case <-c.closed:
		return Reply{}, refusal(C.RAFTCS_ERR_CLOSED, "")
	case <-ctx.Done():
		return Reply{}, refusal(C.RAFTCS_ERR_CANCELLED, "")
	}
	defer func() { <-c.room }()
	ended := make(chan result, 1)
	tag := c.expect(ended)
	opID, err := c.start(ctx, service, payload, known, isQuery, consistency, tag, spentMs)
	if err != nil {
		c.take(tag)
		return Reply{}, err
	}
	select {
	case found := <-ended:
		return found.given()
	case <-ctx.Done():
	}
	// The event that follows reports the command's outcome.
	c.mu.RLock()
	if c.handle != nil {
		C.raftcs_client_cancel(c.handle, opID)
	}
	c.mu.RUnlock()
	return (<-ended).given()
}

// nameCause corrects the error of a call whose context has ended. A companion and its context end
// each other, and the call may notice the consequence before the cause.
func (c *Client) nameCause(ctx context.Context, err error) {
	failure, ok := err.(*Error)
	if !ok || ctx.Err() == nil || failure.Status != Cancelled && failure.Status != Closed {
		return
	}
	cause := statusOf(ctx)
	if c.closedFirst.Load() {
		cause = C.RAFTCS_ERR_CLOSED
	}
	if failure.Status != Status(cause) {
		failure.Status, failure.Text = Status(cause), C.GoString(C.raftcs_status_text(cause))
	}
}

func statusOf(ctx context.Context) C.raftcs_status_t {
	if ctx.Err() == context.DeadlineExceeded {
		return C.RAFTCS_ERR_TIMED_OUT
	}
	return C.RAFTCS_ERR_CANCELLED
}

// timeoutOf returns the milliseconds that a call has left, or 0 for the client's default.
func (c *Client) timeoutOf(ctx context.Context, spentMs int) C.int64_t {
	left := int64(c.timeoutMs - spentMs)
	if deadline, ok := ctx.Deadline(); ok {
		left = time.Until(deadline).Milliseconds()
	} else if spentMs == 0 || c.timeoutMs == 0 {
		return 0
	}
	if left < 1 {
		return 1
	}
	return C.int64_t(left)
}

func consistencyOf(ctx context.Context, asked C.int) (C.int, error) {
	if bounds, _ := ctx.Value(boundsKey{}).(Bounds); !bounds.OwnWrites {
		return asked, nil
	}
	if !hasOwnWrites {
		return 0, refusal(C.RAFTCS_ERR_VERSION_MISMATCH,
			"OwnWrites needs libraftcs 0.11 or later; upgrade it")
	}
	return C.RAFTCS_OWN_WRITES, nil
}

func boundsOf(ctx context.Context) (maxAgeMs C.int64_t, minIndex C.uint64_t) {
	bounds, _ := ctx.Value(boundsKey{}).(Bounds)
	maxAge := (bounds.MaxAge + time.Millisecond - 1) / time.Millisecond
	return C.int64_t(maxAge), C.uint64_t(bounds.MinIndex)
}

// queryLocally runs a query of an embedded table service. It returns nil if the query must be sent
// or ctx has ended. Nothing can interrupt the library, so a ctx that can end needs a goroutine.
func (c *Client) queryLocally(ctx context.Context, service string, query []byte,
	consistency C.int) *result {
	if ctx.Done() == nil {
		return c.queryHere(ctx, service, query, consistency)
	} else if ctx.Err() != nil {
		return nil
	}
	ended, own := make(chan *result, 1), append([]byte(nil), query...)
	go func() { ended <- c.queryHere(ctx, service, own, consistency) }()
	select {
	case found := <-ended:
		return found
	case <-ctx.Done():
		return nil
	}
}

// queryHere holds no lock while the method runs, so that Close does not wait for the method.
func (c *Client) queryHere(ctx context.Context, service string, query []byte,
	consistency C.int) *result {
	c.mu.RLock()
	handle := c.handle
	if handle == nil {
		c.mu.RUnlock()
		return nil
	}
	c.holders.Add(1)
	c.mu.RUnlock()
	defer c.release(handle)
	var event *C.raftcs_event_t
	bytes := addressable(query)
	maxAge, minIndex := boundsOf(ctx)
	if C.start(handle, 1, service, "", nil, 0, 0, unsafe.Pointer(&bytes[0]), C.size_t(len(query)),
		c.timeoutOf(ctx, 0), consistency, maxAge, minIndex, nil, &event,
		declared.In(ctx)) != C.RAFTCS_OK {
		return nil
	}
	defer C.raftcs_event_destroy(event)
	info := C.raftcs_event_info_t{struct_size: C.sizeof_raftcs_event_info_t}
	C.raftcs_event_info(event, &info)
	found := resultOf(&info)
	return &found
}

func (c *Client) release(handle *C.raftcs_client_t) {
	if c.holders.Add(-1) == 0 {
		C.raftcs_client_destroy(handle)
		C.raftcs_queue_destroy(c.queue)
	}
}

func (c *Client) start(ctx context.Context, service string, payload []byte, known identity,
	isQuery, consistency C.int, tag uint64, spentMs int) (C.uint64_t, error) {
	if ctx.Err() != nil {
		return 0, refusal(statusOf(ctx), "")
	}
	timeout := c.timeoutOf(ctx, spentMs)
	maxAge, minIndex := boundsOf(ctx)
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.handle == nil {
		return 0, refusal(C.RAFTCS_ERR_CLOSED, "")
	}
	var opID C.uint64_t
	bytes := addressable(payload)
	var same unsafe.Pointer
	if known.same != nil {
		same = unsafe.Pointer(&addressable(known.same)[0])
	}
	status := C.start(c.handle, isQuery, service, known.name, same, C.size_t(len(known.same)),
		C.uint64_t(tag), unsafe.Pointer(&bytes[0]), C.size_t(len(payload)), timeout, consistency,
		maxAge, minIndex, &opID, nil, declared.In(ctx))
	if status == C.RAFTCS_ERR_INVALID_ARGUMENT && len(known.name) > 128 {
		return 0, refusal(status,
			"an idempotency key has 1 to 128 bytes; replace a longer one with its hash in hex")
	}
	return opID, refusal(status, "")
}

func (c *Client) expect(ended chan result) uint64 {
	c.pendingMu.Lock()
	defer c.pendingMu.Unlock()
	c.lastTag++
	c.pending[c.lastTag] = ended
	return c.lastTag
}

func (c *Client) take(tag uint64) chan result {
	c.pendingMu.Lock()
	defer c.pendingMu.Unlock()
	ended := c.pending[tag]
	delete(c.pending, tag)
	return ended
}

// pump handles events until the final CLOSED, and then destroys the client.
func (c *Client) pump() {
	batch := (*C.batch_t)(C.calloc(1, C.sizeof_batch_t))
	for isOpen := true; isOpen; {
		count := int(C.next_batch(c.queue, batch))
		for i := 0; i < count; i++ {
			isOpen = c.onEvent(&batch.infos[i], &batch.events[i]) && isOpen
		}
	}
	C.raftcs_event_destroy_batch(&batch.events[0], batch.count)
	C.free(unsafe.Pointer(batch))
	c.mu.Lock()
	c.release(c.handle)
	c.handle = nil
	c.mu.Unlock()
	c.inbox.clear()
	close(c.closed)
}

func (c *Client) onEvent(event *C.raftcs_event_info_t, handle **C.raftcs_event_t) bool {
	switch event.kind {
	case C.RAFTCS_EVENT_REPLY, C.RAFTCS_EVENT_QUERY_REPLY:
		if ended := c.take(uint64(event.tag)); ended != nil {
			found := resultOf(event)
			if event.kind == C.RAFTCS_EVENT_REPLY {
				found.event, *handle = *handle, nil
			}
			ended <- found
		}
	case C.RAFTCS_EVENT_SERVER_REQUEST:
		c.inbox.put(Request{ID: uint64(event.op_id), Data: dataOf(event)})
	case C.RAFTCS_EVENT_CLIENT_STATE:
		c.pendingMu.Lock()
		c.trouble = C.GoString(event.text)
		c.pendingMu.Unlock()
	case C.RAFTCS_EVENT_SESSION_LOST:
		c.inbox.lose(resultOf(event).err)
	case C.RAFTCS_EVENT_CLOSED:
		return false
	}
	return true
}

func dataOf(event *C.raftcs_event_info_t) []byte {
	return C.GoBytes(event.data, C.int(event.data_len))
}

func resultOf(event *C.raftcs_event_info_t) result {
	if event.status == C.RAFTCS_OK {
		return result{reply: Reply{dataOf(event), int(event.app_code), uint64(event.index)}}
	}
	return result{err: &Error{
		Status:     Status(event.status),
		Outcome:    Outcome(event.outcome),
		Text:       C.GoString(event.text),
		RetryAfter: time.Duration(event.retry_after_ms) * time.Millisecond,
		AppCode:    int(event.app_code),
	}}
}

// Reopen opens a new session after the old one was lost. With client.expiry = renew the client does
// this automatically.
func (c *Client) Reopen() error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.handle == nil {
		return refusal(C.RAFTCS_ERR_CLOSED, "")
	}
	return refusal(C.raftcs_client_open(c.handle), "")
}

// ExportSession returns a token for Options.Session. Keep it secret, because it grants the session.
// A process that resumes the session and submits the same commands in the same order gets the
// original replies.
func (c *Client) ExportSession() ([]byte, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.handle == nil {
		return nil, refusal(C.RAFTCS_ERR_CLOSED, "")
	}
	var length C.size_t
	status := C.raftcs_client_export_session(c.handle, nil, 0, &length)
	for room := length + 256; status == C.RAFTCS_OK; room *= 2 { // it may grow meanwhile
		token := make([]byte, room)
		status = C.raftcs_client_export_session(
			c.handle, unsafe.Pointer(&token[0]), room, &length)
		if status == C.RAFTCS_OK {
			return token[:length], nil
		}
		if status == C.RAFTCS_ERR_TOO_LARGE {
			status = C.RAFTCS_OK
		}
	}
	return nil, refusal(status, "")
}

// Leader returns the leader's node id, or 0 if it is unknown.
func (c *Client) Leader() uint64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	info := C.raftcs_client_info_t{struct_size: C.sizeof_raftcs_client_info_t}
	if c.handle == nil || C.raftcs_client_info(c.handle, &info) != C.RAFTCS_OK {
		return 0
	}
	return uint64(info.leader)
}

// Close ends the session and the operations in flight, and waits for them. It is idempotent.
func (c *Client) Close() { c.close(0) }

// CloseKeepingSession closes the client but keeps the session, which a token from ExportSession can
// resume.
func (c *Client) CloseKeepingSession() { c.close(1) }

func (c *Client) close(keep C.int32_t) {
	c.mu.RLock()
	if c.handle != nil {
		C.raftcs_client_close(c.handle, keep)
	}
	c.mu.RUnlock()
	<-c.closed
}
