// codec.go: converts keys, rows, arguments and results, without inspecting their types each time.

package values

import (
	"math"
	"reflect"
	"unicode/utf8"
	"unsafe"

	"raftcs/internal/msgpack"
)

// Codec converts the values of one type. It handles the most frequent kinds itself, and leaves the
// others to the general encoder and decoder.
type Codec struct {
	kind    reflect.Kind // Int for any signed integer, String, Slice, Struct, or else Invalid
	isTuple bool
	item    *Codec
	fields  []fieldCodec
}

type fieldCodec struct {
	*Codec
	name  string
	key   []byte // the name, encoded
	index int
}

// NewCodec requires a type that Declare, DeclareKey or Describe accepts.
func NewCodec(t reflect.Type) *Codec {
	switch format := formatOf(t); {
	case format != "" && format != "tuple":
	case reflect.Zero(t).CanInt():
		return &Codec{kind: reflect.Int}
	case t.Kind() == reflect.String:
		return &Codec{kind: reflect.String}
	case t.Kind() == reflect.Slice && !isBytes(t):
		return &Codec{kind: reflect.Slice, item: NewCodec(t.Elem())}
	case t.Kind() == reflect.Struct:
		return NewStructCodec(t)
	}
	return &Codec{}
}

// NewStructCodec converts a struct by its fields, even a value type such as Date.
func NewStructCodec(t reflect.Type) *Codec {
	c := &Codec{kind: reflect.Struct, isTuple: formatOf(t) == "tuple"}
	for _, field := range Fields(t) {
		c.fields = append(c.fields, fieldCodec{NewCodec(field.Type), field.Name,
			msgpack.AppendShortestText(nil, field.Name), field.Index[0]})
	}
	return c
}

// Append encodes a key or a row. Equal values give equal bytes. Unless dropped is nil, it gets a
// warning for each unexported field whose value JSON omits.
func (c *Codec) Append(out []byte, v reflect.Value, dropped *[]string) ([]byte, error) {
	e := encoder{out: out, hasFormats: true, isByPosition: true, checkJSON: checkJSON,
		dropped: dropped}
	c.encode(&e, v)
	return e.out, e.err
}

// AppendResult is Append for a value that is not stored, so its JSON may omit unexported fields.
func (c *Codec) AppendResult(out []byte, v reflect.Value) ([]byte, error) {
	e := encoder{out: out, hasFormats: true, isByPosition: true}
	c.encode(&e, v)
	return e.out, e.err
}

// EncodeCall writes the call of a method. The codec is the NewStructCodec of its arguments.
func (c *Codec) EncodeCall(name string, args reflect.Value, hasFormats bool) ([]byte, error) {
	e := encoder{hasFormats: hasFormats, depth: 1}
	e.checkJSON = func(v reflect.Value, _ *[]string) error {
		warnOfArgument(name, v)
		return nil
	}
	e.array(1 + len(c.fields))
	e.text(name)
	for _, field := range c.fields {
		field.encode(&e, args.Field(field.index))
	}
	return e.out, e.err
}

func (c *Codec) encode(e *encoder, v reflect.Value) {
	switch {
	case c.kind == reflect.Int:
		e.out = msgpack.AppendInteger(e.out, v.Int())
	case c.kind == reflect.String && utf8.ValidString(v.String()):
		e.text(v.String())
	case c.kind == reflect.Slice:
		e.array(v.Len())
		for i := 0; i < v.Len() && e.err == nil; i++ {
			c.item.encode(e, v.Index(i))
		}
	case c.kind == reflect.Struct && !e.isByPosition && !c.isTuple:
		e.pairs(len(c.fields))
		for _, field := range c.fields {
			e.out = append(e.out, field.key...)
			field.encode(e, v.Field(field.index))
		}
	case c.kind == reflect.Struct && e.isByPosition:
		e.array(len(c.fields))
		for _, field := range c.fields {
			if field.encode(e, v.Field(field.index)); e.err != nil {
				e.err = inField(field.name, e.err)
				return
			}
		}
	default:
		e.value(v)
	}
}

// Read decodes a value that the library has checked against the type's declaration.
func (c *Codec) Read(in *msgpack.Reader, out reflect.Value) error {
	switch c.kind {
	case reflect.Int:
		out.SetInt(in.Int())
	case reflect.String:
		out.SetString(in.Text())
	case reflect.Slice:
		count := in.Array()
		out.Set(reflect.MakeSlice(out.Type(), count, count))
		for i := 0; i < count; i++ {
			if err := c.item.Read(in, out.Index(i)); err != nil {
				return err
			}
		}
	case reflect.Struct:
		if in.Array() != len(c.fields) {
			return mismatch(out)
		}
		for _, field := range c.fields {
			if err := field.Read(in, out.Field(field.index)); err != nil {
				return inField(field.name, err)
			}
		}
	default:
		if err := (decoder{hasFormats: true, isByPosition: true}).value(in.Parsed(), out); err != nil {
			return err
		}
	}
	return in.Err()
}

// DecodeResult stores a reply in out, as Parse and DecodeTyped do.
func (c *Codec) DecodeResult(data []byte, out reflect.Value) error {
	return c.decodeResult(data, out, math.MaxInt)
}

// TakeResult is DecodeResult for data that has no other user. A []byte that is most of it is not
// copied.
func (c *Codec) TakeResult(data []byte, out reflect.Value) error {
	return c.decodeResult(data, out, len(data)/2+1)
}

func (c *Codec) decodeResult(data []byte, out reflect.Value, sharedBytesMin int) error {
	if in := msgpack.NewReader(data); c.readUsual(&in, out, sharedBytesMin) && len(in.Rest()) == 0 {
		return nil
	}
	out.Set(reflect.Zero(out.Type()))
	parsed, err := Parse(data, StateDepthMax)
	if err != nil {
		return err
	}
	return DecodeTyped(parsed, out)
}

// readUsual reads what a service of the same type sends: each field by name, in the declared order.
func (c *Codec) readUsual(in *msgpack.Reader, out reflect.Value, sharedBytesMin int) bool {
	switch {
	case c.kind == reflect.Int:
		number := in.Int()
		out.SetInt(number)
		return in.Err() == nil && !out.OverflowInt(number)
	case c.kind == reflect.String:
		out.SetString(in.Text())
		return in.Err() == nil && utf8.ValidString(out.String())
	case c.kind == reflect.Slice:
		count := in.Array()
		if in.Err() != nil || count > len(in.Rest()) {
			return false
		}
		out.Set(reflect.MakeSlice(out.Type(), count, count))
		if count > 0 && c.item.kind == reflect.Int && out.Type().Elem().Size() == 8 {
			numbers := unsafe.Slice((*int64)(out.UnsafePointer()), count) // thrice as fast as Index
			for i := range numbers {
				numbers[i] = in.Int()
			}
			return in.Err() == nil
		}
		for i := 0; i < count; i++ {
			if !c.item.readUsual(in, out.Index(i), sharedBytesMin) {
				return false
			}
		}
		return true
	case c.kind == reflect.Struct && !c.isTuple:
		if in.Map() != len(c.fields) {
			return false
		}
		for _, field := range c.fields {
			if !in.SkipIf(field.key) || !field.readUsual(in, out.Field(field.index), sharedBytesMin) {
				return false
			}
		}
		return in.Err() == nil
	}
	parsed := in.Parsed()
	if data, _ := parsed.([]byte); len(data) >= sharedBytesMin && isBytes(out.Type()) &&
		formatOf(out.Type()) == "" {
		out.SetBytes(data[:len(data):len(data)])
		return true
	}
	return in.Err() == nil && DecodeTyped(parsed, out) == nil
}
