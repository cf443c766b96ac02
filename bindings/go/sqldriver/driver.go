// Package sqldriver makes an SQLite database on a cluster, a service of the type org.raftcs.sql,
// one of database/sql:
//
//	import (
//		"database/sql"
//
//		_ "raftcs/sqldriver"
//	)
//
//	db, err := sql.Open("raftcs", "127.0.0.1:7001,127.0.0.1:7002/shop")
//
// The name has the addresses of servers and the service. Without addresses, as in "/shop", they
// are those of the variable RAFTCS_ENDPOINTS; without a service it is "sql". Options may follow
// behind a question mark, with & between them:
//
//	timeout=5s           for each message, if its context has no deadline
//	stale=true           any member answers what only reads outside a transaction, and may be behind
//	_txlock=immediate    transactions wait for each other, as after BEGIN IMMEDIATE
//
// and settings of the client by their names, as in client.session_timeout_ms=60000.
//
// A transaction locks nothing. Its commit fails if others have changed meanwhile what the program
// has read: see Transaction and IsConflict.
package sqldriver

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"raftcs"
)

func init() { sql.Register("raftcs", Driver{}) }

// Driver is what sql.Open finds under the name "raftcs".
type Driver struct{}

// Open makes a connection with a client of its own.
func (d Driver) Open(name string) (driver.Conn, error) {
	connector, err := openNamed(name)
	if err != nil {
		return nil, err
	}
	defer connector.Close() // the connection keeps the client
	return connector.Connect(context.Background())
}

// OpenConnector reads a name. Nothing is sent before the first connection.
func (d Driver) OpenConnector(name string) (driver.Connector, error) { return openNamed(name) }

func openNamed(name string) (*named, error) {
	// What a client loses with its session, no connection would miss.
	found := &named{users: 1, options: raftcs.Options{
		Settings: map[string]string{"client.expiry": "renew_any"}}}
	place, query, _ := strings.Cut(name, "?")
	// The slashes of tcp://host:port are none before a service.
	if slash := strings.LastIndexByte(place, '/'); slash == 0 || slash > 0 && place[slash-1] != '/' {
		place, found.Service = place[:slash], place[slash+1:]
	}
	if place != "" {
		found.options.Endpoints = strings.Split(place, ",")
	}
	options, err := url.ParseQuery(query)
	if err != nil {
		return nil, fmt.Errorf("raftcs: the options of %q: %w", name, err)
	}
	for option := range options {
		if err := found.set(option, options.Get(option)); err != nil {
			return nil, err
		}
	}
	return found, nil
}

func (n *named) set(option, value string) (err error) {
	switch {
	case option == "stale":
		n.Stale, err = strconv.ParseBool(value)
	case option == "timeout":
		var timeout time.Duration
		timeout, err = time.ParseDuration(value)
		timeout += time.Millisecond - 1 // 0 is no limit, and a microsecond is one
		n.options.Settings["client.request.timeout_ms"] = fmt.Sprint(timeout.Milliseconds())
	case option == "_txlock": // as other drivers for SQLite call it
		n.Locks = value == "immediate" || value == "exclusive"
		if !n.Locks && value != "deferred" {
			err = errors.New("must be deferred, immediate or exclusive")
		}
	case strings.HasPrefix(option, "client."), strings.HasPrefix(option, "network."):
		n.options.Settings[option] = value // the library knows which ones there are
	default:
		return fmt.Errorf("raftcs: unknown option %q: use timeout, stale, _txlock and client.SETTING",
			option)
	}
	if err != nil {
		return fmt.Errorf("raftcs: the option %s: %w", option, err)
	}
	return nil
}
