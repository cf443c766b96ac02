// snapshot.go: the snapshot format of typed services, streamed to and from the node.

package service

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
	"reflect"

	"raftcs/internal/values"
)

const (
	stateMarker = "raftcs.state/1"
	partBytes   = 1 << 20
)

// write omits the fields that have their initial value. A digest passes nil.
func (in *instance[S]) write(out io.Writer, initial values.Initial) {
	header, err := values.Encode([]any{stateMarker, in.timers.deadlinesMs, nil})
	must(err)
	if in.WriteSnapshot == nil { // the fields replace the final nil
		header, err = values.AppendState(header[:len(header)-1],
			reflect.ValueOf(in.state).Elem(), initial)
		must(err)
	}
	must(binary.Write(out, binary.LittleEndian, uint64(len(header))))
	_, err = out.Write(header)
	must(err)
	if in.WriteSnapshot != nil {
		must(in.WriteSnapshot(in.state, out))
	}
}

func (in *instance[S]) snapshot() {
	out := bufio.NewWriterSize(&snapshotStream{node: in.node}, partBytes)
	in.write(out, in.initialFields)
	must(out.Flush())
	if in.WriteSnapshot == nil {
		in.warnOfSharedChanges()
	}
}

func (in *instance[S]) warnOfSharedChanges() {
	for name, now := range values.InitialOf(in.spare) {
		if !in.isShared[name] && !bytes.Equal(now, in.initialFields[name]) {
			in.isShared[name] = true
			in.node.warn("the initial value of the field '" + name + "' is shared, and has changed. " +
				"A restore from a snapshot sets only the field, so other references to that " +
				"value are stale on a restored replica. Copy the value in New")
		}
	}
}

func (in *instance[S]) digest() uint64 {
	hash := fnv.New64a()
	in.write(hash, nil)
	return hash.Sum64()
}

func (in *instance[S]) restore(format uint64) {
	stream := &snapshotStream{node: in.node}
	var size int64
	must(binary.Read(stream, binary.LittleEndian, &size))
	data, err := io.ReadAll(io.LimitReader(stream, size))
	must(err)
	parsed, _ := values.Parse(data, values.StateDepthMax)
	header, _ := parsed.([]any)
	if int64(len(data)) != size || len(header) != 3 ||
		!reflect.DeepEqual(header[0], []byte(stateMarker)) {
		panic("the snapshot is corrupt, or no typed service wrote it")
	}
	var deadlinesMs map[string]int64
	must(values.Decode(header[1], reflect.ValueOf(&deadlinesMs).Elem()))
	in.timers, in.state = newTimers(deadlinesMs), in.initial()
	if header[2] == nil && in.ReadSnapshot != nil {
		must(in.ReadSnapshot(in.state, stream, format))
	} else {
		must(values.DecodeState(header[2], reflect.ValueOf(in.state).Elem()))
	}
	if count, _ := stream.Read(make([]byte, 1)); count > 0 {
		panic("the snapshot is longer than what was read of it")
	}
}

type snapshotStream struct {
	node   link
	unread []byte
}

func (s *snapshotStream) Write(data []byte) (written int, err error) {
	for written < len(data) {
		part := data[written:]
		if len(part) > partBytes {
			part = part[:partBytes]
		}
		if status := s.node.ask("write", part); status != statusOK {
			return written, fmt.Errorf("the node refused the snapshot: %v", statusInWords(status))
		}
		written += len(part)
	}
	return written, nil
}

func (s *snapshotStream) Read(out []byte) (int, error) {
	if len(s.unread) == 0 {
		s.unread = s.node.ask("read").([]byte)
	}
	if len(s.unread) == 0 {
		return 0, io.EOF
	}
	count := copy(out, s.unread)
	s.unread = s.unread[count:]
	return count, nil
}
