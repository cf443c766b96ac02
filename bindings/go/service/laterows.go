// laterows.go: notices a change through a row's pointer after its command has returned.

package service

import (
	"bytes"
	"fmt"
	"unsafe"
)

const watchedRowsMax = 8

// watchedRows has the first rows that a command has read, and their memory when it returned. It
// ignores the contents of maps: reading one while a goroutine writes it would end the process.
type watchedRows struct {
	rows   [watchedRowsMax]*trackedRow
	count  int
	memory []byte
}

func (r *trackedRow) memory() []byte {
	return unsafe.Slice((*byte)(r.value.Addr().UnsafePointer()), r.value.Type().Size())
}

// watchRows checks the rows of the previous command, and leaves this command's to the next.
func (tx *Tx) watchRows() {
	next := &watchedRows{}
	next.count = copy(next.rows[:], tx.held)
	for _, row := range next.rows[:next.count] {
		next.memory = append(next.memory, row.memory()...)
	}
	previous, _ := tx.service.watched.Swap(next).(*watchedRows)
	if previous == nil {
		return
	}
	for _, row := range previous.rows[:previous.count] {
		if !bytes.HasPrefix(previous.memory, row.memory()) {
			tx.warn(fmt.Sprintf("a row of table '%s' was changed after the command that read it had "+
				"returned, so the change is not stored. Do not keep its pointer in a variable or a "+
				"goroutine: call Get in each command", row.table.name))
		}
		previous.memory = previous.memory[len(row.memory()):]
	}
}
