// Connection pools and transactions on a real server, which RAFTCS_ENDPOINTS names.

//go:build cluster

package sqldriver

import (
	"database/sql"
	"testing"
)

func poolOfOne(t *testing.T) *sql.DB {
	db, err := sql.Open("raftcs", "/sql")
	if err != nil {
		t.Fatal(err)
	}
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { db.Close() })
	return db
}

type executor interface {
	Exec(string, ...any) (sql.Result, error)
}

func mustExec(t *testing.T, on executor, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if _, err := on.Exec(text); err != nil {
			t.Fatal(text, ": ", err)
		}
	}
}

func expectRows(t *testing.T, db *sql.DB, table string, expected int) {
	t.Helper()
	var count int
	err := db.QueryRow("select count(*) from " + table).Scan(&count)
	if err != nil || count != expected {
		t.Errorf("%s has %d rows, not %d; error: %v", table, count, expected, err)
	}
}

func TestClusterAPooledConnectionKeepsItsSettings(t *testing.T) {
	db := poolOfOne(t)
	mustExec(t, db, "create table parent(id integer primary key)",
		"create table child(p references parent on delete cascade)",
		"insert into parent values (1)", "insert into child values (1)",
		"pragma foreign_keys = off", "create table new(id integer primary key, name)",
		"insert into new(id) select id from parent", "drop table parent",
		"alter table new rename to parent", "pragma foreign_keys = on")
	expectRows(t, db, "child", 1)
	mustExec(t, db, "delete from parent")
	expectRows(t, db, "child", 0)
}
