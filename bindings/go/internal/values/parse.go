// Package values converts between Go values and the MessagePack of typed services.
package values

import (
	"errors"
	"math"
)

// Limits on nested arrays and maps.
const (
	CallDepthMax  = 32
	StateDepthMax = 1000
)

// Pairs is a parsed map: keys and values alternate.
type Pairs []any

// extension is valid MessagePack that matches no type.
type extension struct{}

// Parse reads exactly one value: nil, bool, uint64, a negative int64, float64, []byte (a str or a
// bin, pointing into data), []any or Pairs.
func Parse(data []byte, depthMax int) (any, error) {
	p := parser{data: data}
	value := p.value(depthMax)
	if p.failed || len(p.data) > 0 {
		return nil, errors.New("malformed MessagePack")
	}
	return value, nil
}

type parser struct {
	data   []byte
	failed bool
}

func (p *parser) take(size uint64) []byte {
	if size > uint64(len(p.data)) {
		p.failed = true
		return nil
	}
	taken := p.data[:size]
	p.data = p.data[size:]
	return taken
}

func (p *parser) number(size uint64) (value uint64) {
	for _, each := range p.take(size) {
		value = value<<8 | uint64(each)
	}
	return value
}

// items grows with the input, so a false count allocates nothing.
func (p *parser) items(count uint64, depth int) []any {
	p.failed = p.failed || depth == 0
	items := make([]any, 0, count%16)
	for ; count > 0 && !p.failed; count-- {
		items = append(items, p.value(depth-1))
	}
	return items
}

func integer(value int64) any {
	if value < 0 {
		return value
	}
	return uint64(value)
}

func (p *parser) value(depth int) any {
	switch code := p.number(1); {
	case code < 0x80 || code >= 0xe0:
		return integer(int64(int8(code)))
	case code < 0x90:
		return Pairs(p.items(2*(code&15), depth))
	case code < 0xa0:
		return p.items(code&15, depth)
	case code < 0xc0:
		return p.take(code & 31)
	case code <= 0xc1:
		p.failed = code == 0xc1
		return nil
	case code <= 0xc3:
		return code == 0xc3
	case code <= 0xc6:
		return p.take(p.number(1 << (code - 0xc4)))
	case code <= 0xc9:
		p.take(1 + p.number(1<<(code-0xc7)))
		return extension{}
	case code == 0xca:
		return float64(math.Float32frombits(uint32(p.number(4))))
	case code == 0xcb:
		return math.Float64frombits(p.number(8))
	case code <= 0xcf:
		return p.number(1 << (code - 0xcc))
	case code <= 0xd3:
		unused := 64 - 8<<(code-0xd0)
		return integer(int64(p.number(1<<(code-0xd0))) << unused >> unused)
	case code <= 0xd8:
		p.take(1 + 1<<(code-0xd4))
		return extension{}
	case code <= 0xdb:
		return p.take(p.number(1 << (code - 0xd9)))
	case code <= 0xdd:
		return p.items(p.number(2<<(code-0xdc)), depth)
	default:
		return Pairs(p.items(2*p.number(2<<(code-0xde)), depth))
	}
}
