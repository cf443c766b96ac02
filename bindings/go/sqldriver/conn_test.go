// Tests what a connection does before it sends anything, and when no reply arrives. They run on the
// mock library (tests/bindings/standin).

package sqldriver

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"raftcs"
)

func open(t *testing.T, service string) *sql.DB {
	db, err := sql.Open("raftcs", "127.0.0.1:1/"+service)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// connection returns the driver connection that the pool hands out next.
func connection(t *testing.T, db *sql.DB, use func(*sql.Conn)) (found any) {
	conn, err := db.Conn(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.Raw(func(raw any) error { found = raw; return nil }); err != nil {
		t.Fatal(err)
	}
	use(conn)
	return found
}

func TestAReadOnlyTransactionRefusesWhatWrites(t *testing.T) {
	db := open(t, "shop")
	tx, err := db.BeginTx(context.Background(), &sql.TxOptions{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	_, err = tx.Exec("savepoint s; delete from stock")
	var refused *Error
	if !errors.As(err, &refused) || refused.Code != readOnly {
		t.Error(err)
	}
	if err := tx.Commit(); err != nil {
		t.Error("commit: ", err)
	}
	_, err = db.Exec("delete from stock")
	if errors.As(err, &refused) {
		t.Error("the next statement: ", err)
	}
}

func TestANameIsForWhatChangesSomethingOutsideOfATransaction(t *testing.T) {
	db := open(t, "shop")
	ctx := WithName(context.Background(), "tea-1")
	tx, err := db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	_, within := tx.ExecContext(ctx, "delete from stock")
	if err := tx.Rollback(); err != nil {
		t.Error(err)
	}
	_, reading := db.QueryContext(ctx, "select 1")
	_, beginning := db.BeginTx(ctx, nil)
	for _, err := range []error{within, reading, beginning} {
		if !is(err, misuse) || !strings.Contains(err.Error(), "outside of a transaction") {
			t.Error(err)
		}
	}
	if _, err := db.ExecContext(ctx, "delete from stock"); is(err, misuse) {
		t.Error(err)
	}
}

func TestThePoolKeepsSettingsButNoTransaction(t *testing.T) {
	db := open(t, "shop")
	idle := func(*sql.Conn) {}
	first := connection(t, db, idle)
	if connection(t, db, idle) != first {
		t.Error("a connection is not used again")
	}
	for _, text := range []string{"pragma foreign_keys = off", "begin"} {
		before := connection(t, db, func(conn *sql.Conn) {
			if _, err := conn.ExecContext(context.Background(), text); err != nil {
				t.Error(text, ": ", err)
			}
		})
		if next := connection(t, db, idle); next != before || next.(*conn).protocol.transaction != 0 {
			t.Error("the connection was discarded, or is in a transaction, after ", text)
		}
	}
}

func TestValuesThatFitNoStatementAreRefused(t *testing.T) {
	db := open(t, "shop")
	for _, each := range []struct {
		text   string
		values []any
		said   string
	}{
		{"delete from a where n = ?; delete from b", []any{1}, "take values by name"},
		{"select ?, :n", []any{1, sql.Named("n", 1)}, "cannot mix named"},
		{"select ?, ?", []any{1, Many{{1}}}, "only argument"},
		{"select ?", []any{Many{{1}, {struct{}{}}}}, "value 1 of row 2"},
	} {
		if _, err := db.Exec(each.text, each.values...); err == nil ||
			!strings.Contains(err.Error(), each.said) {
			t.Error(each.text, " says ", err)
		}
	}
}

func TestAContextEndsAStatementAndTheOutcomeIsTold(t *testing.T) {
	db := open(t, "never")
	db.SetMaxOpenConns(1) // so that the next statement has the same connection
	var unknown *OutcomeUnknown
	for i := 0; i < 2; i++ {
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(100*time.Millisecond, cancel)
		_, err := db.ExecContext(ctx, "delete from stock")
		if !errors.As(err, &unknown) || !errors.Is(err, context.Canceled) {
			t.Error("a command: ", err)
		}
		_, err = db.ExecContext(ctx, "delete from stock")
		if errors.As(err, &unknown) || !errors.Is(err, context.Canceled) {
			t.Error("a command that was never sent: ", err)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(100*time.Millisecond, cancel)
	_, err = tx.ExecContext(ctx, "delete from stock")
	if errors.As(err, &unknown) || !errors.Is(err, context.Canceled) {
		t.Error("in a transaction, which only tries: ", err)
	}
}

func TestAFollowerGivesUpWithItsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	_, err := Follow(ctx, open(t, "never"), FollowOptions{})
	var failure *raftcs.Error
	if !errors.Is(err, context.DeadlineExceeded) || !errors.As(err, &failure) ||
		failure.MayHaveHappened() {
		t.Error(err)
	}
}
