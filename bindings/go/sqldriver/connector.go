// connector.go: where connections get their client.

package sqldriver

import (
	"context"
	"database/sql/driver"
	"sync"

	"raftcs"
)

// Connector makes connections that use a client of the program:
//
//	db := sql.OpenDB(sqldriver.Connector{Client: client, Service: "shop"})
//
// The program closes the client after the database. The client should have the setting
// client.expiry = renew_any: else a session that was lost is lost for the database, too, until the
// program calls Reopen.
type Connector struct {
	Client  *raftcs.Client
	Service string // "sql" when empty
	Stale   bool   // any member answers what only reads outside a transaction, and may be behind
	Locks   bool   // BeginTx sends BEGIN IMMEDIATE: transactions that do so wait for each other
}

// Connect makes a connection. It sends nothing.
func (c Connector) Connect(context.Context) (driver.Conn, error) { return newConn(c, func() {}) }

// Driver is that of the name "raftcs".
func (c Connector) Driver() driver.Driver { return Driver{} }

// named is the connector of a name. All connections share a client, which begins with the first:
// so a pool costs the cluster no more than one of them.
type named struct {
	Connector
	options raftcs.Options

	mu    sync.Mutex
	users int // connections, and the sql.DB: the last one closes the client
}

func (n *named) Connect(context.Context) (driver.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.Client == nil {
		client, err := raftcs.Open(n.options)
		if err != nil {
			return nil, err
		}
		n.Client = client
	}
	made, err := newConn(n.Connector, n.leave)
	if err == nil {
		n.users++
	}
	return made, err
}

// Close is called by sql.DB at its end, where connections may still be in use.
func (n *named) Close() error {
	n.leave()
	return nil
}

func (n *named) leave() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.users--
	if n.users == 0 && n.Client != nil {
		n.Client.Close()
	}
}
