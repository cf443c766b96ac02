// losses.go: finds the data that encoding/json and struct tags drop without an error.

package values

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"reflect"
	"regexp"
	"sync"
	"unicode/utf8"
)

var (
	quotedText = regexp.MustCompile(`"(\\.|[^"\\])*"`)
	tagName    = regexp.MustCompile(`(?:^|[ ,;])(raftcs|was|default) *[:=]`)
)

var loggedWarnings sync.Map

// warnOfArgument only warns, because a client cannot tell whether the service stores the argument.
func warnOfArgument(method string, v reflect.Value) {
	var losses []string
	if err := checkJSON(v, &losses); err != nil {
		losses = append(losses, err.Error())
	}
	for _, loss := range losses {
		text := fmt.Sprintf("raftcs: warning: an argument of '%s': %s", method, loss)
		if _, isLogged := loggedWarnings.LoadOrStore(text, true); !isLogged {
			log.Print(text)
		}
	}
}

// checkJSON requires a value that json.Marshal accepts, which therefore has no cycle. An unexported
// field may be a mere cache, so it is an error only in a struct of which JSON can keep nothing.
func checkJSON(v reflect.Value, dropped *[]string) (err error) {
	if !v.IsValid() || marshalsItself(v) {
		return nil
	}
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return errNotUTF8
		}
	case reflect.Pointer, reflect.Interface:
		return checkJSON(v.Elem(), dropped)
	case reflect.Slice, reflect.Array:
		for i := 0; err == nil && i < v.Len() && !isBytes(v.Type()); i++ {
			err = checkJSON(v.Index(i), dropped)
		}
	case reflect.Map:
		for each := v.MapRange(); err == nil && each.Next(); {
			if err = checkJSON(each.Key(), dropped); err == nil {
				err = checkJSON(each.Value(), dropped)
			}
		}
	case reflect.Struct:
		for i := 0; err == nil && i < v.NumField(); i++ {
			switch field, value := v.Type().Field(i), v.Field(i); {
			case field.Tag.Get("json") == "-" || value.IsZero():
			case field.IsExported(), field.Anonymous && reflect.Indirect(value).Kind() == reflect.Struct:
				err = checkJSON(value, dropped)
			case !hasExportedField(v.Type()):
				err = fmt.Errorf(droppedText, field.Name, v.Type())
			case dropped != nil:
				*dropped = append(*dropped, fmt.Sprintf(droppedText, field.Name, v.Type()))
			}
		}
	}
	return err
}

const droppedText = "JSON drops the field %s of %v: export it, or give it the tag `json:\"-\"`"

func hasExportedField(t reflect.Type) bool {
	for _, field := range reflect.VisibleFields(t) {
		if field.IsExported() {
			return true
		}
	}
	return false
}

func marshalsItself(v reflect.Value) bool {
	if v.CanAddr() && v.Kind() != reflect.Pointer {
		v = v.Addr()
	}
	if v.CanInterface() {
		switch v.Interface().(type) {
		case json.Marshaler, encoding.TextMarshaler:
			return true
		}
	}
	return false
}

// Warnings describes the tags in a declared type that do not mean what they appear to. Release 0.5
// accepted them, so they are not errors.
func Warnings(t reflect.Type, isKey bool) (lines []string) {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer || kind == reflect.Slice:
		return Warnings(t.Elem(), false)
	case kind == reflect.Map:
		return append(Warnings(t.Key(), true), Warnings(t.Elem(), false)...)
	case kind != reflect.Struct || t == timeType:
		return nil
	}
	for i := 0; i < t.NumField(); i++ {
		field := t.Field(i)
		var err error
		if field.Tag.Get("raftcs") != "-" {
			lines = append(lines, Warnings(field.Type, isKey)...)
			err = checkTag(field)
		} else if isKey {
			err = errors.New("it is omitted, so keys that differ only in it are one key: remove it")
		}
		if err != nil {
			lines = append(lines, fmt.Sprintf("the field %s of %v: %v", field.Name, t, err))
		}
	}
	return lines
}

func checkTag(field reflect.StructField) error {
	unquoted := quotedText.ReplaceAllString(string(field.Tag), "")
	for _, match := range tagName.FindAllStringSubmatch(unquoted, -1) {
		if _, found := field.Tag.Lookup(match[1]); !found {
			return fmt.Errorf(`its tag '%s' is malformed and has no effect: write name:"value", `+
				"with spaces between tags", match[1])
		}
	}
	text := field.Tag.Get("default")
	first, second := reflect.New(field.Type).Elem(), reflect.New(field.Type).Elem()
	if err := readDefault(text, first, readAllJSON); err != nil {
		return fmt.Errorf("a part of its default %q is ignored (%w): correct the JSON", text, err)
	}
	err := readDefault(text, second, readAllJSON) // the type's own UnmarshalJSON may compute it
	if err != nil || !reflect.DeepEqual(first.Interface(), second.Interface()) {
		return fmt.Errorf("its default %q varies, but is computed only once: use a constant, and "+
			"fill in the field in commands", text)
	}
	return nil
}

// readAllJSON refuses what readJSON ignores, such as the end of "1,000" and "0x10".
func readAllJSON(text []byte, out reflect.Value) error {
	if err := json.Unmarshal(text, new(json.RawMessage)); err != nil {
		return err
	}
	reader := json.NewDecoder(bytes.NewReader(text))
	reader.UseNumber()
	reader.DisallowUnknownFields()
	return reader.Decode(out.Addr().Interface())
}
