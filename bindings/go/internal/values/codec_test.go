// codec_test.go: a codec gives the bytes, values and errors of the general encoder and decoder.

package values

import (
	"bytes"
	"fmt"
	"math/rand"
	"reflect"
	"testing"
	"testing/quick"
	"time"

	"raftcs/internal/msgpack"
)

type pair struct {
	Left  int8
	Right string
}

func (pair) IsTuple() {}

type part struct {
	ID     int
	Small  int16
	Name   string
	Hidden int `raftcs:"-"`
}

type sample struct {
	Numbers []int64
	Parts   []part
	Pair    pair
	Large   uint64
	Wait    time.Duration
	Next    *part
	Data    []byte
	Named   map[string]int32
}

func samples(t *testing.T) (all []sample) {
	chance := rand.New(rand.NewSource(1))
	for len(all) < 30 {
		value, ok := quick.Value(reflect.TypeOf(sample{}), chance)
		if !ok {
			t.Fatal("cannot generate a sample")
		}
		all = append(all, value.Interface().(sample))
	}
	return append(all, sample{}, sample{Parts: []part{{Name: "\xff"}}})
}

func TestACallHasTheBytesOfTheGeneralEncoder(t *testing.T) {
	type arguments struct{ Value sample }
	codec := NewCodec(reflect.TypeOf(arguments{}))
	for _, each := range samples(t) {
		for _, hasFormats := range []bool{false, true} {
			general := encoder{out: []byte{0x92, 0xa1, 'm'}, hasFormats: hasFormats}
			general.value(reflect.ValueOf(each))
			call, err := codec.EncodeCall("m", reflect.ValueOf(arguments{each}), hasFormats)
			if err != general.err || err == nil && !bytes.Equal(call, general.out) {
				t.Fatalf("%+v: got %x, %v; want %x, %v", each, call, err, general.out, general.err)
			}
		}
	}
}

func TestTheFieldsOfAValueTypeCanBeArguments(t *testing.T) {
	day := reflect.ValueOf(Date{1, 2, 3})
	call, err := NewStructCodec(day.Type()).EncodeCall("m", day, true)
	if want := []byte{0x94, 0xa1, 'm', 1, 2, 3}; err != nil || !bytes.Equal(call, want) {
		t.Fatalf("got %x, %v; want %x", call, err, want)
	}
}

func compareResults[T any](t *testing.T, data []byte) {
	var got, want T
	err := NewCodec(reflect.TypeOf(got)).DecodeResult(data, reflect.ValueOf(&got).Elem())
	parsed, wantErr := Parse(data, StateDepthMax)
	if wantErr == nil {
		wantErr = DecodeTyped(parsed, reflect.ValueOf(&want).Elem())
	}
	if fmt.Sprint(err) != fmt.Sprint(wantErr) || !reflect.DeepEqual(got, want) {
		t.Fatalf("%x: got %+v, %v; want %+v, %v", data, got, err, want, wantErr)
	}
}

func TestAResultHasTheValueOfTheGeneralDecoder(t *testing.T) {
	chance := rand.New(rand.NewSource(2))
	for _, each := range samples(t) {
		data, _ := EncodeTyped(reflect.ValueOf(each))
		compareResults[sample](t, data)
		compareResults[sample](t, append(data, 0))
		for i := 0; i < 30; i++ {
			changed, at := append([]byte{}, data...), chance.Intn(len(data))
			changed[at] = byte(chance.Intn(256))
			compareResults[sample](t, changed)
			compareResults[sample](t, data[:at])
		}
	}
	for _, item := range []any{uint64(1 << 63), 128, -129, 2.0, nil, "\xff", []byte("a")} {
		compareResults[[]int64](t, msgpack.Append(nil, []any{item}))
		compareResults[[]int8](t, msgpack.Append(nil, []any{item}))
		compareResults[[]string](t, msgpack.Append(nil, []any{item}))
	}
	compareResults[[]part](t, []byte{0xdd, 0xff, 0xff, 0xff, 0xff})
}

func TestALongResultTakesFewAllocations(t *testing.T) {
	numbers := make([]int64, 1000)
	for i := range numbers {
		numbers[i] = int64(1000 + i)
	}
	data, _ := EncodeTyped(reflect.ValueOf(numbers))
	codec, out := NewCodec(reflect.TypeOf(numbers)), reflect.ValueOf(&numbers).Elem()
	if count := testing.AllocsPerRun(1, func() { _ = codec.DecodeResult(data, out) }); count > 5 {
		t.Fatalf("it took %v allocations", count)
	}
}

func TestOnlyBytesThatAreMostOfATakenResultShareItsMemory(t *testing.T) {
	type file struct{ Content, Hash []byte }
	sent := file{bytes.Repeat([]byte{1}, 100), []byte{2}}
	data, _ := EncodeTyped(reflect.ValueOf(sent))
	var copied, taken file
	codec := NewCodec(reflect.TypeOf(sent))
	_ = codec.DecodeResult(data, reflect.ValueOf(&copied).Elem())
	_ = codec.TakeResult(data, reflect.ValueOf(&taken).Elem())
	if !reflect.DeepEqual(taken, sent) || cap(taken.Content) != len(sent.Content) {
		t.Fatalf("got %v", taken)
	}
	copy(data, make([]byte, len(data)))
	if !reflect.DeepEqual(copied, sent) || taken.Content[0] != 0 || taken.Hash[0] != 2 {
		t.Fatalf("copied %v, and took %v", copied, taken)
	}
}

func TestIntegersHaveTheirShortestForm(t *testing.T) {
	for number, want := range map[int64]string{
		-32: "e0", -33: "d0df", -128: "d080", -129: "d1ff7f", -32768: "d18000", -32769: "d2ffff7fff",
		-1 << 31: "d280000000", -1<<31 - 1: "d3ffffffff7fffffff", 127: "7f", 128: "cc80",
		255: "ccff", 256: "cd0100", 65535: "cdffff", 65536: "ce00010000", 1<<32 - 1: "ceffffffff",
		1 << 32: "cf0000000100000000",
	} {
		if got := fmt.Sprintf("%x", msgpack.AppendInteger(nil, number)); got != want {
			t.Errorf("%d: got %s, want %s", number, got, want)
		}
	}
}
