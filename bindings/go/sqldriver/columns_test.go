// How stored values are converted for columns with a declared type.

package sqldriver

import "testing"

func TestANumberIsMillisecondsIfSecondsAreOutOfRange(t *testing.T) {
	for number, year := range map[int64]int{
		486469815: 1985, 486469815250: 1985, -300000000000: 1960, 253402300799: 9999} {
		if found := timeOfNumber(number); found.Year() != year {
			t.Error(number, " is read as ", found)
		}
	}
}
