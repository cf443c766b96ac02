// kv_scan.go: ranges of keys.

//go:build cgo

package raftcs

import "context"

const kvPage = 10000

// Scanner iterates over the keys of a range of any size:
//
//	keys := kv.ScanPrefix(ctx, "user/")
//	for keys.Next() {
//		fmt.Println(keys.Entry().Key)
//	}
//	return keys.Err()
//
// It fetches pages on demand, so the result is not a consistent snapshot.
type Scanner struct {
	ctx     context.Context
	kv      Kv
	first   []byte // the start of the next page; nil after the last page
	end     []byte // nil for an unbounded range
	entries []Entry
	entry   Entry
	err     error
}

// Scan iterates in order over the keys in [first, end). An empty end is unbounded.
func (kv Kv) Scan(ctx context.Context, first, end string) *Scanner {
	return &Scanner{ctx: ctx, kv: kv, first: []byte(first), end: endOf(end)}
}

// ScanPrefix iterates over all keys with a prefix.
func (kv Kv) ScanPrefix(ctx context.Context, prefix string) *Scanner {
	return &Scanner{ctx: ctx, kv: kv, first: []byte(prefix), end: afterPrefix(prefix)}
}

// Next advances to the next key. It returns false at the end or after an error: see Err.
func (s *Scanner) Next() bool {
	for len(s.entries) == 0 {
		if s.first == nil || s.err != nil {
			return false
		}
		s.entries, s.first, s.err = s.kv.page(s.ctx, s.first, s.end, 0)
	}
	s.entry, s.entries = s.entries[0], s.entries[1:]
	return true
}

// Entry returns the current key.
func (s *Scanner) Entry() Entry { return s.entry }

// Err returns the error that ended the scan early, or nil.
func (s *Scanner) Err() error { return s.err }

// page fetches one page of a range, and returns the start of the next or nil after the last.
func (kv Kv) page(ctx context.Context, first, end []byte, limit int) ([]Entry, []byte, error) {
	found, ok, err := kv.ask(ctx, kvRange(first, end, int64(limit)))
	if !ok || len(found) < 2 {
		return nil, nil, err
	}
	var entries []Entry
	rows, _ := found[1].([]any)
	for _, each := range rows {
		if fields, _ := each.([]any); len(fields) >= 3 {
			entries = append(entries, entryOf(fields))
		}
	}
	if found[0] != true || len(entries) == 0 {
		return entries, nil, nil
	}
	return entries, []byte(entries[len(entries)-1].Key + "\x00"), nil
}

// Range returns in order up to limit keys (0 for all) in [first, end). An empty end is unbounded.
func (kv Kv) Range(ctx context.Context, first, end string, limit int) ([]Entry, error) {
	var entries []Entry
	for next := []byte(first); next != nil && (limit == 0 || len(entries) < limit); {
		wanted := kvPage
		if limit > 0 && limit-len(entries) < wanted {
			wanted = limit - len(entries)
		}
		page, after, err := kv.page(ctx, next, endOf(end), wanted)
		if err != nil {
			return nil, err
		}
		entries, next = append(entries, page...), after
	}
	return entries, nil
}

func endOf(end string) []byte {
	if end == "" {
		return nil
	}
	return []byte(end)
}

// afterPrefix returns the exclusive end of the range of a prefix, or nil if it is unbounded.
func afterPrefix(prefix string) []byte {
	end := []byte(prefix)
	for len(end) > 0 && end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	if len(end) == 0 {
		return nil
	}
	end[len(end)-1]++
	return end
}

func entryOf(fields []any) Entry {
	return Entry{string(octets(fields[0])), octets(fields[1]), uint64(integer(fields[2]))}
}
