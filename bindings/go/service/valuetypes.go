// valuetypes.go: the value types of table services that the standard library lacks.

package service

import "raftcs/internal/values"

type (
	// Date is a day of the calendar: a struct of Year, Month and Day.
	Date = values.Date
	// UUID is a [16]byte. Any other [16]byte type of this name is a UUID too.
	UUID = values.UUID
	// Decimal is the text of a decimal number, such as "-12.50". The zero value stands for 0.
	Decimal = values.Decimal
)

// Pair is a tuple of two values. Any struct with the method IsTuple is a tuple of its fields.
type Pair[A, B any] struct {
	First  A
	Second B
}

// IsTuple marks the struct as a tuple.
func (Pair[A, B]) IsTuple() {}
