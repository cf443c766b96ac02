// tablenative.go: table services at the boundary to raftcs_tables.h.

package service

/*
#include <raftcs.h>
#include <raftcs_tables.h>
#include <stdlib.h>

extern void raftcsGoRunMethod(void *txn);

typedef struct {
	raftcs_sm_type_t type;
	raftcs_table_service_t service;
	uintptr_t offer; // a cgo.Handle
} table_type_t;

static const void *extension(void *service, const char *name) {
	return strcmp(name, RAFTCS_TABLES_EXTENSION) == 0 ? service : NULL;
}

static __thread raftcs_txn_t *running;
static raftcs_txn_t *running_txn(void) { return running; }

static raftcs_status_t run(raftcs_txn_t *txn) {
	raftcs_txn_t *outer = running;
	running = txn;
	raftcsGoRunMethod(txn);
	running = outer;
	return RAFTCS_OK;
}

static raftcs_sm_type_t *init_type(table_type_t *self, char *id, char *doc, uint32_t timeout_ms,
                                   char **tables, raftcs_table_method_t *methods, char *warnings) {
	for (raftcs_table_method_t *each = methods; each->declaration; ++each) each->run = run;
	self->service = (raftcs_table_service_t){
		.struct_size = sizeof(raftcs_table_service_t), .timeout_ms = timeout_ms, .doc = doc,
		.tables = (const char *const *)tables, .methods = methods, .context = self,
		.flags = RAFTCS_TABLES_QUERY_ON_CALLER, .warnings = warnings};
	self->type = (raftcs_sm_type_t){
		.struct_size = sizeof(raftcs_sm_type_t), .flags = RAFTCS_SM_TABLES, .id = id,
		.apply_version_min = 1, .apply_version_max = 1, .extension = extension,
		.tables_context = &self->service};
	return &self->type;
}

typedef struct {
	raftcs_status_t status;
	raftcs_packed_t key;
	raftcs_row_t row;
	raftcs_row_batch_t batch;
	uint64_t count;
} found_t;

#define BYTES(text) _GoStringPtr(text), _GoStringLen(text)
#define OPTIONAL(text) _GoStringLen(text) ? _GoStringPtr(text) : NULL, _GoStringLen(text)

static found_t txn_get(raftcs_txn_t *t, uint32_t table, _GoString_ key, int wants_row) {
	found_t found = {0};
	found.status = t->get_row(t, table, BYTES(key), wants_row ? &found.row : NULL);
	return found;
}
static found_t txn_count(raftcs_txn_t *t, uint32_t table) {
	found_t found = {0};
	found.status = t->count(t, table, &found.count);
	return found;
}
static found_t txn_first_key(raftcs_txn_t *t, uint32_t table, _GoString_ start) {
	const raftcs_range_t range = {.struct_size = sizeof range, .start = {BYTES(start)}};
	found_t found = {0};
	found.status = t->scan(t, table, &range, NULL, 0, &found.key, NULL);
	return found;
}
static found_t txn_fetch(raftcs_txn_t *t, uint32_t table, _GoString_ start, _GoString_ stop,
                         _GoString_ prefix, uint32_t reverse, _GoString_ after, uint32_t rows_max,
                         uint64_t scan) {
	const raftcs_range_t range = {
		sizeof range, reverse, {OPTIONAL(start)}, {OPTIONAL(stop)}, {OPTIONAL(prefix)}};
	found_t found = {.batch = {sizeof found.batch, RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS, rows_max}};
	found.batch.scan = scan;
	found.status = t->fetch(t, table, &range, OPTIONAL(after), &found.batch);
	return found;
}
static found_t txn_fetch_unique(raftcs_txn_t *t, uint32_t index, _GoString_ value) {
	found_t found = {
		.batch = {sizeof found.batch, RAFTCS_FETCH_ONE | RAFTCS_FETCH_KEYS | RAFTCS_FETCH_ROWS, 1}};
	found.status = t->fetch(t, index, NULL, BYTES(value), &found.batch);
	return found;
}
static raftcs_status_t txn_put(raftcs_txn_t *t, uint32_t table, _GoString_ key, _GoString_ row,
                               uint64_t origin) {
	return t->put_row(t, table, BYTES(key), BYTES(row), origin);
}
static raftcs_status_t txn_erase(raftcs_txn_t *t, uint32_t table, _GoString_ key) {
	return t->erase(t, table, BYTES(key));
}
static raftcs_status_t txn_set_timer(raftcs_txn_t *t, _GoString_ name, int32_t clock, int64_t ms) {
	return t->set_timer(t, BYTES(name), clock, ms);
}
static raftcs_status_t txn_cancel_timer(raftcs_txn_t *t, _GoString_ name) {
	return t->cancel_timer(t, BYTES(name));
}
static raftcs_status_t txn_push(raftcs_txn_t *t, uint64_t session, _GoString_ data) {
	return t->push(t, session, BYTES(data));
}
static void txn_reply(raftcs_txn_t *t, _GoString_ value) { t->reply(t, BYTES(value)); }
static void txn_refuse(raftcs_txn_t *t, int64_t code, _GoString_ text) {
	t->refuse(t, code == (int32_t)code ? code : 0, BYTES(text));
}
static void txn_fail(raftcs_txn_t *t, _GoString_ reason) { t->fail(t, BYTES(reason)); }
static void txn_note(raftcs_txn_t *t, _GoString_ text) { t->note(t, BYTES(text)); }
*/
import "C"

import (
	"errors"
	"log"
	"math"
	"os"
	"runtime"
	"runtime/cgo"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"raftcs/internal/msgpack"
	"raftcs/internal/values"
)

const (
	flagTables    = C.RAFTCS_SM_TABLES
	originUnknown = C.RAFTCS_ORIGIN_UNKNOWN
)

// offer is a TableService in the form that the library reads.
type offer struct {
	service *TableService
	methods []*tableMethod
	native  *C.raftcs_sm_type_t
	handle  cgo.Handle
	memory  []unsafe.Pointer
}

var offersMutex sync.Mutex

func newOffer(s *TableService) *offer {
	o := &offer{service: s, methods: s.methodsAndHooks()}
	o.handle = cgo.NewHandle(o)
	tables := allocate[*C.char](o, len(s.tables)+len(s.indexes)+1)
	for i, each := range s.tables {
		tables[i] = o.text(each.declaration)
	}
	for _, each := range s.indexes {
		tables[each.number()] = o.text(each.declaration)
	}
	methods := allocate[C.raftcs_table_method_t](o, len(o.methods)+1)
	for i, each := range o.methods {
		methods[i].declaration = o.text(each.declaration + values.Doc(each.doc))
	}
	timeoutMs := math.Max(0, math.Min(float64(roundUpToMs(s.Timeout)), math.MaxUint32))
	tableType := &allocate[C.table_type_t](o, 1)[0]
	tableType.offer = C.uintptr_t(o.handle)
	o.native = C.init_type(tableType, o.text(s.ID), o.text(s.Doc), C.uint32_t(timeoutMs),
		&tables[0], &methods[0], o.text(s.warnings))
	return o
}

func (o *offer) zeroed(size uintptr) unsafe.Pointer {
	o.memory = append(o.memory, C.CBytes(make([]byte, size)))
	return o.memory[len(o.memory)-1]
}

func allocate[T any](o *offer, count int) []T {
	return unsafe.Slice((*T)(o.zeroed(uintptr(count)*typeOf[T]().Size())), count)
}

func (o *offer) text(text string) *C.char {
	room := allocate[byte](o, len(text)+1)
	copy(room, text)
	return (*C.char)(unsafe.Pointer(&room[0]))
}

func (o *offer) release() {
	for _, each := range o.memory {
		C.free(each)
	}
	o.handle.Delete()
}

// splitTypes never releases its offers, because an abandoned method may outlive its node.
func splitTypes(types []AnyType) (tables []*C.raftcs_sm_type_t, others []AnyType) {
	offersMutex.Lock()
	defer offersMutex.Unlock()
	for _, each := range types {
		s, hasTables := each.(*TableService)
		if !hasTables {
			others = append(others, each)
			continue
		}
		if s.offered == nil {
			s.offered = newOffer(s)
		}
		tables = append(tables, s.offered.native)
	}
	return tables, others
}

// serveTables returns Unsupported unless the node has started this program as a worker.
func serveTables(address string, types []AnyType) error {
	tables, _ := splitTypes(types)
	err := check(func(failure **C.raftcs_error_t) C.raftcs_status_t {
		return C.raftcs_tables_serve(cString(address), &append(tables, nil)[0],
			C.size_t(len(tables)), cString(codeVersion()), failure)
	})
	if err == nil {
		os.Exit(0) // the node has closed the link
	}
	return err
}

// Tx is one call of a table service's method or hook. Use it only on the goroutine that runs the
// method, until the method returns. Another goroutine that uses it ends, and the call fails.
type Tx struct {
	Index  uint64 // rises with each transaction, also across restores; 0 in a query
	NowMs  int64  // cluster time, not the time of day
	Caller string // the name of the caller's key; empty without keys, in a task and in OnTimer
	User   string // the user for whom a gateway vouches; otherwise Caller

	service  *TableService
	txn      *C.raftcs_txn_t
	state    atomic.Int32
	mistake  error    // see abort
	buffer   []byte   // for encoding rows
	dropped  []string // for encoding rows: see Codec.Append
	warnings string   // noted so far
	commandRows
}

const (
	txRunning = iota
	txMisused
	txEnded
)

const misuseText = "tables and a Tx work only inside their method, on the goroutine that runs it"

func beginTx(address unsafe.Pointer) (tx *Tx, method *tableMethod, arguments []byte) {
	txn := (*C.raftcs_txn_t)(address)
	offered := cgo.Handle((*C.table_type_t)(txn.context).offer).Value().(*offer)
	tx = &Tx{Index: uint64(txn.index), NowMs: int64(txn.now_ms),
		Caller: C.GoString(txn.caller), User: C.GoString(txn.user), service: offered.service, txn: txn}
	if method = offered.methods[txn.method]; !method.isQuery {
		tx.beginCommand()
	} else if method.ignoresCaller {
		tx.Caller, tx.User, txn.ignores_caller = "", "", 1
	}
	if method.ignoresTime {
		tx.NowMs = 0
		C.raftcs_ignore_time(txn)
	}
	return tx, method, bytesOf(txn.argument_array)
}

// SessionID returns the caller's session, or the one that starts or ends; 0 in a task and in
// OnTimer. Once a command has read it, the caller's client does not replace that session silently.
//
// It fails the call if a gateway vouches for the user and the service has no session hook, and in
// a query that a client has sent to a follower: use User there.
func (tx *Tx) SessionID() uint64 {
	txn := tx.check()
	if txn.ignores_caller != 0 {
		return 0
	}
	if reason := C.raftcs_session_error(txn); reason != nil {
		tx.abort(errors.New(C.GoString(reason)))
	}
	return uint64(C.raftcs_session(txn))
}

// check relies on cgo, which gives the goroutine of a callback a thread of its own.
func (tx *Tx) check() *C.raftcs_txn_t {
	running := C.running_txn()
	if running == nil { // nothing would recover a panic here, so it would end the process
		tx.state.CompareAndSwap(txRunning, txMisused)
		log.Print("raftcs: ending a goroutine", placeOfPanic(), ": ", misuseText)
		runtime.Goexit()
	}
	if running != tx.txn || tx.state.Load() == txEnded {
		panic(misuseText)
	}
	return running
}

func bytesOf(value C.raftcs_packed_t) []byte { return C.GoBytes(value.data, C.int(value.len)) }

// view shares the memory of data with a string. The data must not change while that is in use.
func view(data []byte) string { return *(*string)(unsafe.Pointer(&data)) }

// isOK returns false for a missing row or a full push window. After any other status the library
// has failed the call with its own reason, and the panic only leaves the method.
func isOK(status C.raftcs_status_t) bool {
	if status != C.RAFTCS_ERR_NOT_FOUND && status != C.RAFTCS_ERR_BUSY {
		must(errorOf(status))
	}
	return status == C.RAFTCS_OK
}

func flag(isSet bool) C.uint32_t {
	if isSet {
		return 1
	}
	return 0
}

// The functions on rows require that the caller has called check.

func (tx *Tx) has(table int, key []byte) bool {
	return isOK(C.txn_get(tx.txn, C.uint32_t(table), view(key), 0).status)
}

// get returns nil if there is no such row.
func (tx *Tx) get(table int, key []byte) (row []byte, origin uint64) {
	found := C.txn_get(tx.txn, C.uint32_t(table), view(key), 1)
	if !isOK(found.status) {
		return nil, originUnknown
	}
	return bytesOf(found.row.value), uint64(found.row.origin)
}

func (tx *Tx) put(table int, key, row []byte, origin uint64) {
	isOK(C.txn_put(tx.txn, C.uint32_t(table), view(key), view(row), C.uint64_t(origin)))
	tx.writeCounts[table]++
}

func (tx *Tx) erase(table int, key []byte) bool {
	existed := isOK(C.txn_erase(tx.txn, C.uint32_t(table), view(key)))
	if existed {
		tx.writeCounts[table]++
	}
	return existed
}

func (tx *Tx) count(table int) int {
	found := C.txn_count(tx.txn, C.uint32_t(table))
	isOK(found.status)
	return int(found.count)
}

func (tx *Tx) firstKey(table int, start []byte) []byte {
	found := C.txn_first_key(tx.txn, C.uint32_t(table), view(start))
	isOK(found.status)
	return bytesOf(found.key)
}

func (tx *Tx) fetch(c *cursor, rowsMax int) rowBatch {
	source := c.table
	if c.index != nil {
		source = c.index.number()
	}
	found := C.txn_fetch(tx.txn, C.uint32_t(source), view(c.bounds[0]), view(c.bounds[1]),
		view(c.bounds[2]), flag(c.reverse), view(c.after), C.uint32_t(rowsMax), C.uint64_t(c.scan))
	c.scan = uint64(found.batch.scan)
	return batchOf(found)
}

func (tx *Tx) fetchUnique(index int, value []byte) rowBatch {
	return batchOf(C.txn_fetch_unique(tx.txn, C.uint32_t(index), view(value)))
}

func batchOf(found C.found_t) rowBatch {
	if !isOK(found.status) {
		return rowBatch{isLast: true}
	}
	return rowBatch{msgpack.NewReader(bytesOf(found.batch.values)), found.batch.has_ended != 0}
}

// abort leaves the method. The call cannot commit, even if the method recovers from the panic.
func (tx *Tx) abort(err error) {
	tx.mistake = err
	panic(err)
}

func (tx *Tx) note(text string) { C.txn_note(tx.txn, text) }

func (tx *Tx) reply(value []byte) { C.txn_reply(tx.txn, view(value)) }

func (tx *Tx) refuse(r *Refused) { C.txn_refuse(tx.txn, C.int64_t(r.Code), r.Text) }

func (tx *Tx) setTimer(name string, clock C.int32_t, ms int64) {
	isOK(C.txn_set_timer(tx.check(), name, clock, C.int64_t(ms)))
}

// fail keeps an earlier reason.
func (tx *Tx) fail(reason string) { C.txn_fail(tx.txn, reason) }

func roundUpToMs(span time.Duration) int64 {
	if span%time.Millisecond > 0 {
		return span.Milliseconds() + 1
	}
	return span.Milliseconds()
}

func roundUpToUnixMs(when time.Time) int64 { return when.Add(time.Millisecond - 1).UnixMilli() }

// After sets or replaces a timer, which calls OnTimer once.
func (tx *Tx) After(delay time.Duration, name string) { tx.AfterMs(roundUpToMs(delay), name) }

// AfterMs is After in milliseconds. No value overflows, so the delay may come from a client.
func (tx *Tx) AfterMs(delayMs int64, name string) {
	tx.setTimer(name, C.RAFTCS_TIMER_AFTER, delayMs)
}

// At is After for a time of day, by the leader's clock.
func (tx *Tx) At(when time.Time, name string) {
	tx.setTimer(name, C.RAFTCS_TIMER_AT, roundUpToUnixMs(when))
}

// Cancel removes a timer, if it exists.
func (tx *Tx) Cancel(name string) { isOK(C.txn_cancel_timer(tx.check(), name)) }

// Push sends values to a session when the command commits. It returns false and sends nothing if
// that session has too many unacknowledged pushes.
func (tx *Tx) Push(session uint64, name string, items ...any) bool {
	txn := tx.check()
	payload, err := values.EncodeList(append([]any{name}, items...))
	if err != nil {
		tx.abort(err)
	}
	return isOK(C.txn_push(txn, C.uint64_t(session), view(payload)))
}
