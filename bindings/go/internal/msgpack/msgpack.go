// Package msgpack reads and writes the part of MessagePack that the services of raftcs speak.
package msgpack

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// ErrForm says that the data is something else.
var ErrForm = errors.New("raftcs: unexpected MessagePack in the reply")

// Append adds nil, a bool, int, int64, float64, string or []byte, or an array of such values.
func Append(out []byte, item any) []byte {
	switch value := item.(type) {
	case nil:
		return append(out, 0xc0)
	case bool:
		if value {
			return append(out, 0xc3)
		}
		return append(out, 0xc2)
	case int:
		return appendInteger(out, int64(value))
	case int64:
		return appendInteger(out, value)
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

// AppendArray begins an array of so many values, which follow.
func AppendArray(out []byte, length int) []byte {
	if length < 16 {
		return append(out, 0x90|byte(length))
	}
	return binary.BigEndian.AppendUint32(append(out, 0xdd), uint32(length))
}

// AppendMap begins a map of so many pairs, which follow.
func AppendMap(out []byte, length int) []byte {
	return binary.BigEndian.AppendUint32(append(out, 0xdf), uint32(length))
}

// appendInteger writes the shortest form.
func appendInteger(out []byte, value int64) []byte {
	if value >= -32 && value < 128 {
		return append(out, byte(value))
	}
	var all [8]byte
	binary.BigEndian.PutUint64(all[:], uint64(value))
	for power := 0; ; power++ {
		bits := 8 << power
		if value >= 0 && (bits == 64 || value < 1<<bits) {
			return append(append(out, 0xcc+byte(power)), all[8-bits/8:]...)
		}
		if value < 0 && value >= -1<<(bits-1) {
			return append(append(out, 0xd0+byte(power)), all[8-bits/8:]...)
		}
	}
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

// Reader reads one value after the other. After a mistake in the data it gives nothing more.
type Reader struct {
	data   []byte
	failed bool
}

// NewReader reads data, which must stay as it is: what is read may be a part of it.
func NewReader(data []byte) Reader { return Reader{data: data} }

// Err says whether all that was read is MessagePack.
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

// Value reads nil, a bool, int64, float64, string, []byte or []any.
func (r *Reader) Value() any {
	first := r.take(1)
	if r.failed {
		return nil
	}
	switch code := first[0]; {
	case code < 0x80 || code >= 0xe0:
		return int64(int8(code))
	case code >= 0x90 && code < 0xa0:
		return r.items(uint64(code & 15))
	case code >= 0xa0 && code < 0xc0:
		return string(r.take(uint64(code & 31)))
	case code == 0xc0:
		return nil
	case code == 0xc2 || code == 0xc3:
		return code == 0xc3
	case code >= 0xc4 && code <= 0xc6:
		return r.take(r.number(1 << (code - 0xc4)))
	case code == 0xcb:
		return math.Float64frombits(r.number(8))
	case code >= 0xcc && code <= 0xcf:
		return int64(r.number(1 << (code - 0xcc)))
	case code >= 0xd0 && code <= 0xd3:
		unused := 64 - 8<<(code-0xd0)
		return int64(r.number(1<<(code-0xd0))) << unused >> unused
	case code >= 0xd9 && code <= 0xdb:
		return string(r.take(r.number(1 << (code - 0xd9))))
	case code == 0xdc || code == 0xdd:
		return r.items(r.number(2 << (code - 0xdc)))
	}
	r.failed = true
	return nil
}

func (r *Reader) items(length uint64) []any {
	items := []any{}
	for ; length > 0 && !r.failed; length-- {
		items = append(items, r.Value())
	}
	return items
}

// Array reads the beginning of an array, and gives the number of its values, which come next.
func (r *Reader) Array() int {
	first := r.take(1)
	if r.failed {
		return 0
	}
	switch code := first[0]; {
	case code >= 0x90 && code < 0xa0:
		return int(code & 15)
	case code == 0xdc || code == 0xdd:
		return int(r.number(2 << (code - 0xdc)))
	}
	r.failed = true
	return 0
}
