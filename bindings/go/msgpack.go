// msgpack.go: encodes the commands of kv and queue, and decodes their replies.

//go:build cgo

package raftcs

import "raftcs/internal/msgpack"

// pack writes an array.
func pack(items ...any) []byte { return msgpack.Append(nil, items) }

// row reads an array of at least `length` values.
func row(data []byte, length int) ([]any, error) {
	reader := msgpack.NewReader(data)
	items, ok := reader.Value().([]any)
	if reader.Err() != nil || !ok || len(items) < length {
		return nil, msgpack.ErrForm
	}
	return items, nil
}

// integer and octets convert a value of a row. They return the zero value for another type.
func integer(value any) int64 {
	found, _ := value.(int64)
	return found
}

func octets(value any) []byte {
	if text, ok := value.(string); ok {
		return []byte(text)
	}
	found, _ := value.([]byte)
	return found
}
