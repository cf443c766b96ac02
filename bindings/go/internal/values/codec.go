// codec.go: converts keys, rows and results by position, without inspecting their types each time.

package values

import (
	"reflect"
	"unicode/utf8"

	"raftcs/internal/msgpack"
)

// Codec converts the values of one type. It handles the most frequent kinds itself, and leaves the
// others to the general encoder and decoder.
type Codec struct {
	kind   reflect.Kind // Int for any signed integer, String, Slice, Struct, or else Invalid
	item   *Codec
	fields []fieldCodec
}

type fieldCodec struct {
	*Codec
	name  string
	index int
}

// NewCodec requires a type that Declare or DeclareKey accepts.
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
		c := &Codec{kind: reflect.Struct}
		for _, field := range Fields(t) {
			c.fields = append(c.fields, fieldCodec{NewCodec(field.Type), field.Name, field.Index[0]})
		}
		return c
	}
	return &Codec{}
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
	case c.kind == reflect.Struct:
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
