// bank.go: the two versions of bank.py in Go.

package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"

	"raftcs/service"
)

type firstAccount struct {
	Cents int
	Owner string
}

type secondAccount struct {
	Cents   int
	Holder  string `was:"owner"`
	Credits int    `default:"0"`
}

type firstOrder struct {
	Source, Target string
	Cents          int
	Tag            string
}

type secondOrder struct {
	Source, Target string
	Cents          int
	Tag            string
	Credits        int `default:"1"`
}

type transfer struct{ Tag, ID string }

type historyKey struct {
	Source string
	Index  int64
}

type bank[A any] struct {
	*service.TableService
	accounts *service.Table[string, A]
	history  *service.Table[historyKey, transfer]
	centsOf  func(*A) *int
}

func firstBank() *service.TableService {
	b := newBank(1, func(cents int, owner string) firstAccount { return firstAccount{cents, owner} },
		func(a *firstAccount) *int { return &a.Cents })
	service.TableCommand(b.TableService, "transfer", b.transfer)
	return b.TableService
}

func secondBank() *service.TableService {
	b := newBank(2, func(cents int, who string) secondAccount { return secondAccount{cents, who, 0} },
		func(a *secondAccount) *int { return &a.Cents })
	service.TableCommand(b.TableService, "transfer", func(tx tx, a secondOrder) (string, error) {
		b.accounts.Get(tx, a.Target).Credits += a.Credits
		return b.transfer(tx, firstOrder{a.Source, a.Target, a.Cents, a.Tag})
	})
	return b.TableService
}

func (b *bank[A]) transfer(tx tx, a firstOrder) (string, error) {
	*b.centsOf(b.accounts.Get(tx, a.Source)) -= a.Cents
	*b.centsOf(b.accounts.Get(tx, a.Target)) += a.Cents
	if *b.centsOf(b.accounts.Get(tx, a.Source)) < 0 {
		return "", service.Refuse(1, "no funds")
	}
	var id service.UUID
	_, err := rand.Read(id[:])
	b.history.Put(tx, historyKey{a.Source, int64(tx.Index)}, transfer{a.Tag, id.String()})
	return id.String(), err
}

func (b *bank[A]) total(tx tx, _ none) (sum int, _ error) {
	for rows := b.accounts.Scan(tx, service.Range{}); rows.Next(); {
		sum += *b.centsOf(rows.Row)
	}
	return sum, nil
}

func (b *bank[A]) transfers(tx tx, a struct{ Source string }) (all []transfer, _ error) {
	for rows := b.history.Scan(tx, service.Range{Prefix: a.Source, Reverse: true}); rows.Next(); {
		all = append(all, *rows.Row)
	}
	return all, nil
}

type opening struct {
	Name  string
	Cents int
}

func newBank[A any](version int, account func(int, string) A, centsOf func(*A) *int) *bank[A] {
	s := &service.TableService{ID: "org.test.bank"}
	b := &bank[A]{s, service.NewTable[string, A](s, "accounts"),
		service.NewTable[historyKey, transfer](s, "history"), centsOf}
	s.OnTimer = func(tx tx, name string) error {
		tx.Push(must(strconv.ParseUint(name, 10, 64)), "total", must(b.total(tx, none{})))
		return nil
	}
	service.TableCommand(s, "open", func(tx tx, a opening) (none, error) {
		b.accounts.Put(tx, a.Name, account(a.Cents, "owner of "+a.Name))
		return none{}, nil
	})
	service.TableCommand(s, "misbehave", func(tx tx, a struct{ How string }) (none, error) {
		b.accounts.Put(tx, "counterfeit", account(1000, ""))
		if a.How == "segfault" {
			must(0, syscall.Tgkill(os.Getpid(), syscall.Gettid(), syscall.SIGSEGV))
		}
		for a.How == "loop" {
		}
		return none{}, errors.New(a.How)
	})
	service.TableCommand(s, "remind", func(tx tx, a struct{ Ms int64 }) (none, error) {
		tx.AfterMs(a.Ms, fmt.Sprint(tx.SessionID()))
		tx.At(time.Now(), "cancelled")
		tx.Cancel("cancelled")
		return none{}, nil
	}).Subscription()
	service.TableQuery(s, "total", b.total)
	service.TableQuery(s, "transfers", b.transfers)
	service.TableQuery(s, "account", func(tx tx, a struct{ Name string }) (A, error) {
		return *b.accounts.Get(tx, a.Name), nil
	})
	service.TableQuery(s, "version", func(tx, none) (int, error) { return version, nil })
	return b
}
