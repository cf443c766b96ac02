// formats.go: the value types of table services (docs/extend/value-types.md) as Go types.

package values

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"time"

	"raftcs/internal/msgpack"
)

// Date is a day of the calendar, without a time zone.
type Date struct {
	Year  int
	Month time.Month
	Day   int
}

func (d Date) String() string { return fmt.Sprintf("%04d-%02d-%02d", d.Year, d.Month, d.Day) }

// MarshalText writes the form 2026-01-31.
func (d Date) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText reads the form 2026-01-31.
func (d *Date) UnmarshalText(text []byte) error {
	at, err := time.Parse("2006-01-02", string(text))
	d.Year, d.Month, d.Day = at.Date()
	return err
}

// UUID is a universally unique identifier.
type UUID [16]byte

func (u UUID) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// MarshalText writes the usual form with four hyphens.
func (u UUID) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// UnmarshalText reads the usual form with four hyphens.
func (u *UUID) UnmarshalText(text []byte) error {
	raw, _ := hex.DecodeString(strings.ReplaceAll(string(text), "-", ""))
	if copy(u[:], raw); !strings.EqualFold(u.String(), string(text)) {
		return fmt.Errorf("%q is not a UUID", text)
	}
	return nil
}

// Decimal is the text of a decimal number, such as "-12.50". The zero value stands for 0.
type Decimal string

const timestampLayout = "2006-01-02T15:04:05.000000000Z"

var (
	namedFormats = map[reflect.Type]string{
		timeType: "timestamp", reflect.TypeOf(time.Second): "duration",
		reflect.TypeOf(Date{}): "date", reflect.TypeOf(Decimal("")): "decimal",
		reflect.TypeOf(json.RawMessage{}): "json",
	}
	tupleType   = reflect.TypeOf((*interface{ IsTuple() })(nil)).Elem()
	uuidType    = reflect.TypeOf(UUID{})
	formatCache sync.Map
)

// formatOf returns "" for a basic type.
func formatOf(t reflect.Type) string {
	if cached, ok := formatCache.Load(t); ok {
		return cached.(string)
	}
	format := namedFormats[t]
	switch kind := t.Kind(); {
	case kind == reflect.Float32:
		format = "float32"
	case kind == reflect.Interface && t.NumMethod() == 0:
		format = "json"
	case kind == reflect.Array && t.Name() == "UUID" && t.ConvertibleTo(uuidType):
		format = "uuid" // also the types of the usual UUID modules
	case kind == reflect.Array && t.Elem() == uuidType.Elem():
		format = "bytes"
	case kind == reflect.Map && t.Elem() == reflect.TypeOf(struct{}{}):
		format = "set"
	case kind == reflect.Struct && t.Implements(tupleType):
		format = "tuple"
	}
	formatCache.Store(t, format)
	return format
}

// keyFormatOf is for the key of a table and the item of a set, where any struct is a tuple.
func keyFormatOf(t reflect.Type) string {
	if t.Kind() == reflect.Struct && formatOf(t) == "" {
		return "tuple"
	}
	return formatOf(t)
}

// EncodeTyped writes a value of a table service.
func EncodeTyped(v reflect.Value) ([]byte, error) {
	e := encoder{hasFormats: true}
	e.value(v)
	return e.out, e.err
}

// EncodeKey writes a key or a bound of a scan. A []any holds the leading elements of a tuple.
func EncodeKey(key any) ([]byte, error) {
	if elements, ok := key.([]any); ok {
		return EncodeList(elements)
	}
	e := encoder{hasFormats: true}
	e.key(reflect.ValueOf(key))
	return e.out, e.err
}

// EncodeList writes an array, each item according to its own type.
func EncodeList(items []any) ([]byte, error) {
	e := encoder{hasFormats: true}
	e.array(len(items))
	for _, item := range items {
		e.value(reflect.ValueOf(item))
	}
	return e.out, e.err
}

func (e *encoder) key(v reflect.Value) {
	if !e.formatted(keyFormatOf(v.Type()), v) {
		e.value(v)
	}
}

// formatted returns false if the value is written as its basic type.
func (e *encoder) formatted(format string, v reflect.Value) bool {
	switch format {
	case "timestamp":
		e.text(v.Interface().(time.Time).UTC().Format(timestampLayout))
	case "date":
		e.text(v.Interface().(Date).String())
	case "uuid":
		e.text(v.Convert(uuidType).Interface().(UUID).String())
	case "decimal":
		if v.Len() > 0 {
			return false
		}
		e.text("0")
	case "json":
		text, err := jsonOf(v.Interface())
		if err == nil && e.checkJSON != nil {
			err = e.checkJSON(reflect.ValueOf(v.Interface()), e.dropped)
		}
		if e.text(string(text)); err != nil {
			e.err = err
		}
	case "bytes":
		data := make([]byte, v.Len())
		reflect.Copy(reflect.ValueOf(data), v)
		e.out = msgpack.Append(e.out, data)
	case "set":
		e.array(v.Len())
		e.sorted(v, false)
	case "tuple":
		e.tuple(v)
	default:
		return false
	}
	return true
}

func (e *encoder) tuple(v reflect.Value) {
	fields := Fields(v.Type())
	e.array(len(fields))
	for _, field := range fields {
		if e.value(v.FieldByIndex(field.Index)); e.err != nil {
			e.err = inField(field.Name, e.err)
			return
		}
	}
}

// jsonOf keeps raw text as it is, because json.Marshal would escape some of its characters.
func jsonOf(value any) ([]byte, error) {
	if raw, ok := value.(json.RawMessage); ok && len(raw) > 0 {
		return raw, nil
	}
	return json.Marshal(value)
}

// DecodeTyped stores a parsed value in out. It reads value types, and ignores unknown fields.
func DecodeTyped(parsed any, out reflect.Value) error {
	return decoder{hasFormats: true}.value(parsed, out)
}

func (d decoder) formatted(format string, parsed any, out reflect.Value) error {
	text, isText := parsed.([]byte)
	items, isList := parsed.([]any)
	number, isFloat := parsed.(float64)
	switch {
	case isText && (format == "timestamp" || format == "date"):
		return out.Addr().Interface().(textReader).UnmarshalText(text)
	case isText && format == "uuid":
		var id UUID
		err := id.UnmarshalText(text)
		out.Set(reflect.ValueOf(id).Convert(out.Type()))
		return err
	case isText && format == "json" && out.Kind() == reflect.Interface:
		return readJSON(text, out)
	case isText && format == "bytes" && len(text) == out.Len():
		reflect.Copy(out, reflect.ValueOf(text))
		return nil
	case isList && format == "set":
		return d.set(items, out)
	case format == "tuple":
		return d.tuple(parsed, out)
	case isFloat && format == "float32" && !isFloat32(number),
		format == "timestamp", format == "date":
		return mismatch(out)
	}
	return d.basic(parsed, out)
}

type textReader interface{ UnmarshalText(text []byte) error }

// readJSON reads numbers into an interface as json.Number, because a float64 would round them.
func readJSON(text []byte, out reflect.Value) error {
	reader := json.NewDecoder(bytes.NewReader(text))
	reader.UseNumber()
	return reader.Decode(out.Addr().Interface())
}

// isFloat32 accepts a 32-bit value, and the shortest decimal that identifies one.
func isFloat32(number float64) bool {
	narrow := float64(float32(number))
	shortest, _ := strconv.ParseFloat(strconv.FormatFloat(narrow, 'g', -1, 32), 64)
	return number == narrow || number == shortest
}

func (d decoder) set(items []any, out reflect.Value) error {
	out.Set(reflect.MakeMap(out.Type()))
	item := reflect.New(out.Type().Key()).Elem()
	for _, each := range items {
		if err := d.formatted(keyFormatOf(item.Type()), each, item); err != nil {
			return err
		}
		out.SetMapIndex(item, reflect.ValueOf(struct{}{}))
	}
	return nil
}

func (d decoder) tuple(parsed any, out reflect.Value) error {
	items, _ := parsed.([]any)
	if pairs, isRecord := parsed.(Pairs); isRecord {
		named := byName(pairs)
		for i := 0; i < len(named); i++ {
			items = append(items, named["_"+strconv.Itoa(i)])
		}
	}
	fields := Fields(out.Type())
	if len(items) != len(fields) {
		return mismatch(out)
	}
	for i, field := range fields {
		if err := d.value(items[i], out.FieldByIndex(field.Index)); err != nil {
			return inField(field.Name, err)
		}
	}
	return nil
}
