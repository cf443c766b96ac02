// library.go: the structs of the standard library that a state may hold, although they are opaque.

package values

import (
	"fmt"
	"math/big"
	"reflect"
	"time"
)

var (
	timeType   = reflect.TypeOf(time.Time{})
	bigIntType = reflect.TypeOf(big.Int{})
)

func isLibraryType(t reflect.Type) bool { return t == timeType || t == bigIntType }

// storedTime has a Location, or else the name and offset of a fixed zone.
type storedTime struct {
	Seconds     int64
	Nanoseconds int64
	Location    string
	Zone        string
	Offset      int
}

// libraryParts returns what a snapshot holds of a time.Time or big.Int.
func libraryParts(v reflect.Value) reflect.Value {
	if number, ok := v.Interface().(big.Int); ok {
		return reflect.ValueOf(number.String())
	}
	at := v.Interface().(time.Time)
	stored := storedTime{Seconds: at.Unix(), Nanoseconds: int64(at.Nanosecond())}
	start, end := at.ZoneBounds()
	if place := at.Location(); place == time.UTC || place == time.Local ||
		!start.IsZero() || !end.IsZero() {
		stored.Location = place.String()
	} else {
		stored.Zone, stored.Offset = at.Zone()
	}
	return reflect.ValueOf(stored)
}

func (d decoder) libraryValue(parsed any, out reflect.Value) error {
	if out.Type() == bigIntType {
		digits, _ := parsed.([]byte)
		return out.Addr().Interface().(*big.Int).UnmarshalText(digits)
	}
	var stored storedTime
	if err := d.value(parsed, reflect.ValueOf(&stored).Elem()); err != nil {
		return err
	}
	place, err := time.FixedZone(stored.Zone, stored.Offset), error(nil)
	if stored.Location != "" {
		if place, err = time.LoadLocation(stored.Location); err != nil {
			return fmt.Errorf("%w: install the time zone data", err)
		}
	}
	out.Set(reflect.ValueOf(time.Unix(stored.Seconds, stored.Nanoseconds).In(place)))
	return nil
}
