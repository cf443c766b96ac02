// declare.go: Go types as the declarations of docs/extend/table-interface.md.

package values

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"time"
)

var literalEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// Doc returns the suffix that documents a field or a method.
func Doc(text string) string {
	if text == "" {
		return ""
	}
	return ` @"` + literalEscapes.Replace(text) + `"`
}

// Declare returns the declaration of a type. It panics if a table service cannot use the type.
func Declare(t reflect.Type) string { return declarer{}.declare(formatOf(t), t) }

// DeclareKey is Declare for the key of a table.
func DeclareKey(t reflect.Type) string { return declarer{}.declare(keyFormatOf(t), t) }

// DeclareFields returns the declarations of a struct's fields, separated by commas.
func DeclareFields(t reflect.Type) string { return declarer{}.fields(t, true) }

// declarer holds the types whose declarations are in progress.
type declarer map[reflect.Type]bool

func (open declarer) declare(format string, t reflect.Type) string {
	if open[t] {
		panic(fmt.Sprintf("raftcs: a service cannot use the recursive type %v", t))
	}
	open[t] = true
	defer delete(open, t)
	inner := func(part reflect.Type) string { return open.declare(formatOf(part), part) }
	switch kind := t.Kind(); {
	case format == "bytes":
		return fmt.Sprintf("bytes[%d]", t.Len())
	case format == "set":
		return "set[" + open.declare(keyFormatOf(t.Key()), t.Key()) + "]"
	case format == "tuple":
		return "(" + open.fields(t, false) + ")"
	case format != "":
		return format
	case scalars[kind] != "":
		return declareScalar(t)
	case isBytes(t):
		return "bytes"
	case kind == reflect.Slice:
		return "list[" + inner(t.Elem()) + "]"
	case kind == reflect.Map:
		return "map[" + inner(t.Key()) + ", " + inner(t.Elem()) + "]"
	case kind == reflect.Pointer:
		return "optional[" + inner(t.Elem()) + "]"
	case kind == reflect.Struct:
		return "{" + open.fields(t, true) + "}"
	}
	panic(fmt.Sprintf("raftcs: the type %v is not supported: see docs/extend/tables-go.md", t))
}

// declareScalar makes an enumeration of a type that has the method `EnumValues() []T`.
// The method String names the members of an integer type, so that the library notices
// a changed number.
func declareScalar(t reflect.Type) string {
	method := reflect.New(t).MethodByName("EnumValues")
	if !method.IsValid() {
		return scalars[t.Kind()]
	}
	if method.Type() != reflect.FuncOf(nil, []reflect.Type{reflect.SliceOf(t)}, false) || !isKey(t) {
		panic(fmt.Sprintf("raftcs: %v must be a string or an integer with EnumValues() []%[1]v", t))
	}
	var choices, members []string
	for all, i := method.Call(nil)[0], 0; i < all.Len(); i++ {
		switch each := all.Index(i); {
		case each.CanInt():
			choices = append(choices, fmt.Sprint(each.Int()))
		case each.CanUint():
			choices = append(choices, fmt.Sprint(each.Uint()))
		default:
			choices = append(choices, `"`+literalEscapes.Replace(each.String())+`"`)
			continue
		}
		if named, ok := all.Index(i).Addr().Interface().(fmt.Stringer); ok {
			name := strings.ReplaceAll(strings.ToValidUTF8(named.String(), "?"), "\x00", "?")
			members = append(members, `"`+literalEscapes.Replace(name)+`": `+choices[i])
		}
	}
	text := "enum[" + strings.Join(choices, ", ") + "]"
	if len(members) > 0 {
		text += "<" + strings.Join(members, ", ") + ">"
	}
	return text
}

func (open declarer) fields(t reflect.Type, isRecord bool) string {
	var parts []string
	for _, field := range Fields(t) {
		func() {
			defer nameField(field, t)
			checkTag(field)
			text := open.declare(formatOf(field.Type), field.Type)
			if isRecord {
				text = strings.Join(field.names(), " was ") + ": " + text + declareDefault(field) +
					Doc(field.Tag.Get("doc"))
			} else {
				// The names let the library refuse a changed order.
				text = field.Name + ": " + text
			}
			parts = append(parts, text)
		}()
	}
	return strings.Join(parts, ", ")
}

// names returns the field's name, and then its former names.
func (f Field) names() []string {
	return strings.Fields(f.Name + " " + strings.ReplaceAll(f.Tag.Get("was"), ",", " "))
}

func declareDefault(field Field) string {
	text, found := field.Tag.Lookup("default")
	if !found {
		return ""
	}
	data := encodeDefault(text, field.Type)
	if !bytes.Equal(data, encodeDefault(text, field.Type)) { // its own UnmarshalJSON computes it
		panic(fmt.Sprintf("raftcs: the default %q varies, but would be computed only once: use a "+
			"constant, and fill in the field in commands", text))
	}
	return fmt.Sprintf(" = #%x", data)
}

func encodeDefault(text string, t reflect.Type) (data []byte) {
	value := reflect.New(t).Elem()
	err := readDefault(text, value)
	if err == nil {
		data, err = EncodeTyped(value)
	}
	if err != nil {
		panic(fmt.Sprintf("raftcs: the default %q is not a valid %v: %v", text, t, err))
	}
	return data
}

// readDefault reads types that have a usual text from that text, and all others from JSON.
func readDefault(text string, out reflect.Value) error {
	switch format := formatOf(out.Type()); {
	case text == "":
		return nil
	case out.Kind() == reflect.Pointer:
		out.Set(reflect.New(out.Type().Elem()))
		return readDefault(text, out.Elem())
	case format == "duration":
		span, err := time.ParseDuration(text)
		out.SetInt(int64(span))
		return err
	case out.Kind() == reflect.String, format == "timestamp", format == "date", format == "uuid":
		return DecodeTyped([]byte(text), out)
	}
	return readAllJSON([]byte(text), out)
}
