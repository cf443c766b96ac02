// Package msgpack is the binding's only reader and writer of MessagePack.
//
// No encoding may change. Typed services use the shortest forms, and replicas compare the bytes.
// The kv, queue and SQL clients use longer headers, and a retry under an idempotency key must send
// the same bytes as the first attempt, which an older program may have made.
package msgpack

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// DepthMax limits the nesting of arrays and maps.
const DepthMax = 1000

// Nil is the encoding of nil.
const Nil = 0xc0

// ErrForm reports a reply that is malformed or has an unexpected type.
var ErrForm = errors.New("raftcs: unexpected MessagePack in the reply")

// Append adds nil, a bool, int, int64, uint64, float64, string or []byte, or a []any of these.
func Append(out []byte, item any) []byte {
	switch value := item.(type) {
	case nil:
		return append(out, Nil)
	case bool:
		if value {
			return append(out, 0xc3)
		}
		return append(out, 0xc2)
	case int:
		return AppendInteger(out, int64(value))
	case int64:
		return AppendInteger(out, value)
	case uint64:
		if value <= math.MaxInt64 {
			return AppendInteger(out, int64(value))
		}
		return binary.BigEndian.AppendUint64(append(out, 0xcf), value)
	case float64:
		return binary.BigEndian.AppendUint64(append(out, 0xcb), math.Float64bits(value))
	case string:
		return append(appendLength(out, 0xd9, len(value)), value...)
	case []byte:
		return append(appendLength(out, 0xc4, len(value)), value...)
	case []any:
		out = AppendArray(out, len(value))
		for _, each := range value {
			out = Append(out, each)
		}
		return out
	}
	panic(fmt.Sprintf("raftcs: MessagePack cannot encode %T", item))
}

// AppendArray adds the header of an array for a client. The items follow.
func AppendArray(out []byte, length int) []byte {
	if length < 16 {
		return append(out, 0x90|byte(length))
	}
	return binary.BigEndian.AppendUint32(append(out, 0xdd), uint32(length))
}

// AppendMap adds the header of a map for a client. Keys and values follow in turn.
func AppendMap(out []byte, length int) []byte {
	return binary.BigEndian.AppendUint32(append(out, 0xdf), uint32(length))
}

// The kinds of header that AppendShortest writes.
const (
	Array = 0x90
	Map   = 0x80
)

// AppendShortest adds the shortest header of an Array or a Map.
func AppendShortest(out []byte, kind byte, length int) []byte {
	if length < 16 {
		return append(out, kind|byte(length))
	}
	code := byte(0xdc)
	if kind == Map {
		code = 0xde
	}
	if length < 1<<16 {
		return binary.BigEndian.AppendUint16(append(out, code), uint16(length))
	}
	return binary.BigEndian.AppendUint32(append(out, code+1), uint32(length))
}

// AppendShortestText adds a string with the shortest header.
func AppendShortestText(out []byte, text string) []byte {
	if len(text) < 32 {
		return append(append(out, 0xa0|byte(len(text))), text...)
	}
	return append(appendLength(out, 0xd9, len(text)), text...)
}

// AppendInteger writes the shortest form.
func AppendInteger(out []byte, value int64) []byte {
	switch {
	case value >= -32 && value < 128:
		return append(out, byte(value))
	case value > math.MaxUint32:
		return binary.BigEndian.AppendUint64(append(out, 0xcf), uint64(value))
	case value > 0:
		return appendLength(out, 0xcc, int(value))
	case value >= math.MinInt8:
		return append(out, 0xd0, byte(value))
	case value >= math.MinInt16:
		return binary.BigEndian.AppendUint16(append(out, 0xd1), uint16(value))
	case value >= math.MinInt32:
		return binary.BigEndian.AppendUint32(append(out, 0xd2), uint32(value))
	}
	return binary.BigEndian.AppendUint64(append(out, 0xd3), uint64(value))
}

func appendLength(out []byte, code byte, length int) []byte {
	switch {
	case length < 1<<8:
		return append(out, code, byte(length))
	case length < 1<<16:
		return binary.BigEndian.AppendUint16(append(out, code+1), uint16(length))
	}
	return binary.BigEndian.AppendUint32(append(out, code+2), uint32(length))
}

// Pairs is a parsed map: keys and values alternate.
type Pairs []any

// extension is valid MessagePack that matches no type.
type extension struct{}

// Parse reads exactly one value of a typed service: nil, bool, uint64, a negative int64, float64,
// []byte (a str or a bin, pointing into data), []any or Pairs.
func Parse(data []byte, depthMax int) (any, error) {
	r := Reader{data: data, isTyped: true}
	value := r.value(depthMax)
	if r.failed || len(r.data) > 0 {
		return nil, errors.New("malformed MessagePack")
	}
	return value, nil
}

// Reader reads consecutive values. After malformed data it returns only zero values.
type Reader struct {
	data    []byte
	failed  bool
	isTyped bool // selects the types of Parse instead of those of Value
}

// NewReader reads data, which must not change, because a []byte that is read points into it.
func NewReader(data []byte) Reader { return Reader{data: data} }

// Err returns ErrForm if any read has failed.
func (r *Reader) Err() error {
	if r.failed {
		return ErrForm
	}
	return nil
}

func (r *Reader) take(size uint64) []byte {
	if r.failed || size > uint64(len(r.data)) {
		r.failed = true
		return nil
	}
	taken := r.data[:size:size]
	r.data = r.data[size:]
	return taken
}

func (r *Reader) number(size uint64) uint64 {
	var value uint64
	for _, each := range r.take(size) {
		value = value<<8 | uint64(each)
	}
	return value
}

// Value reads nil, a bool, int64, float64, string, []byte or []any. Any other type is an error.
func (r *Reader) Value() any { return r.value(DepthMax) }

func (r *Reader) value(depth int) any {
	switch code := r.number(1); {
	case r.failed:
	case code < 0x80 || code >= 0xe0:
		return r.integer(int64(int8(code)))
	case code>>4 == 0x9 || code == 0xdc || code == 0xdd:
		return r.items(r.count(code), depth)
	case code>>5 == 0x5:
		return r.text(code & 31)
	case code == Nil:
	case code == 0xc2 || code == 0xc3:
		return code == 0xc3
	case code >= 0xc4 && code <= 0xc6:
		return r.take(r.number(1 << (code - 0xc4)))
	case code == 0xcb:
		return math.Float64frombits(r.number(8))
	case code >= 0xcc && code <= 0xcf && r.isTyped:
		return r.number(1 << (code - 0xcc))
	case code >= 0xcc && code <= 0xcf:
		return int64(r.number(1 << (code - 0xcc)))
	case code >= 0xd0 && code <= 0xd3:
		return r.integer(r.signed(code))
	case code >= 0xd9 && code <= 0xdb:
		return r.text(r.number(1 << (code - 0xd9)))
	case code == 0xc1 || !r.isTyped:
		r.failed = true
	case code < 0x90 || code >= 0xde:
		return Pairs(r.items(2*r.count(code), depth))
	case code == 0xca:
		return float64(math.Float32frombits(uint32(r.number(4))))
	case code <= 0xc9:
		r.take(1 + r.number(1<<(code-0xc7)))
		return extension{}
	default:
		r.take(1 + 1<<(code-0xd4))
		return extension{}
	}
	return nil
}

func (r *Reader) integer(value int64) any {
	if r.isTyped && value >= 0 {
		return uint64(value)
	}
	return value
}

func (r *Reader) text(size uint64) any {
	if r.isTyped {
		return r.take(size)
	}
	return string(r.take(size))
}

// count reads the length of the array or map that starts with code.
func (r *Reader) count(code uint64) uint64 {
	if code < 0xa0 {
		return code & 15
	}
	return r.number(2 << (code & 1))
}

// items grows with the input, so a false count allocates little.
func (r *Reader) items(count uint64, depth int) []any {
	r.failed = r.failed || depth == 0
	items := make([]any, 0, count%16)
	for ; count > 0 && !r.failed; count-- {
		items = append(items, r.value(depth-1))
	}
	return items
}

// Array reads the header of an array and returns the number of its items, which come next.
func (r *Reader) Array() int {
	if code := r.number(1); code>>4 == 0x9 || code == 0xdc || code == 0xdd {
		return int(r.count(code))
	}
	r.failed = true
	return 0
}

// Map reads the header of a map and returns the number of its entries, which come next.
func (r *Reader) Map() int {
	if code := r.number(1); code>>4 == 0x8 || code == 0xde || code == 0xdf {
		return int(r.count(code))
	}
	r.failed = true
	return 0
}

// SkipIf skips these bytes if they come next, and returns whether they did.
func (r *Reader) SkipIf(expected []byte) bool {
	found := bytes.HasPrefix(r.data, expected)
	if found {
		r.data = r.data[len(expected):]
	}
	return found
}

// Rest returns the bytes that have not been read.
func (r *Reader) Rest() []byte { return r.data }

// Parsed reads a value in the form of Parse.
func (r *Reader) Parsed() any {
	r.isTyped = true
	value := r.value(DepthMax)
	r.isTyped = false
	return value
}

// Int reads an integer that fits an int64.
func (r *Reader) Int() int64 {
	if data := r.data; len(data) >= 5 && !r.failed { // the most frequent forms
		switch code := data[0]; {
		case code < 0x80:
			r.data = data[1:]
			return int64(code)
		case code == 0xcd:
			r.data = data[3:]
			return int64(binary.BigEndian.Uint16(data[1:]))
		case code == 0xce:
			r.data = data[5:]
			return int64(binary.BigEndian.Uint32(data[1:]))
		}
	}
	switch code := r.number(1); {
	case code < 0x80 || code >= 0xe0:
		return int64(int8(code))
	case code >= 0xcc && code <= 0xcf:
		if number := r.number(1 << (code - 0xcc)); number <= math.MaxInt64 {
			return int64(number)
		}
	case code >= 0xd0 && code <= 0xd3:
		return r.signed(code)
	}
	r.failed = true
	return 0
}

// Text reads a string.
func (r *Reader) Text() string {
	switch code := r.number(1); {
	case code>>5 == 0x5:
		return string(r.take(code & 31))
	case code >= 0xd9 && code <= 0xdb:
		return string(r.take(r.number(1 << (code - 0xd9))))
	}
	r.failed = true
	return ""
}

func (r *Reader) signed(code uint64) int64 {
	unused := 64 - 8<<(code-0xd0)
	return int64(r.number(1<<(code-0xd0))) << unused >> unused
}
