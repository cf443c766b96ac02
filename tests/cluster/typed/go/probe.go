// probe.go: the services of probe.hpp in Go.

package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"raftcs/service"
)

type (
	call = *service.Context
	none = service.None
)

type guest struct {
	Name string
	Age  *int64
}

type sample struct {
	Flag  bool
	Real  float64
	Blob  []byte
	Rooms map[int64][]guest
}

type alarm struct {
	Name string
	Ms   *int64
}

type probe struct {
	Total  int64
	Events []string
	Label  string
}

var probeType = &service.Type[probe]{
	ID:             "org.test.probe",
	New:            func() *probe { return &probe{Label: "none"} },
	OnTimer:        func(_ *probe, c call, name string) { c.Push(3, "rang", name, c.NowMs) },
	OnSessionStart: func(p *probe, c call) { p.Events = append(p.Events, fmt.Sprint(c.Session, "+")) },
	OnSessionEnd:   func(p *probe, c call) { p.Events = append(p.Events, fmt.Sprint(c.Session, "-")) },
	OnIndexJump:    func(p *probe, index uint64) { p.Total = int64(index) },
}

type tape struct{ Text string }

var tapeType = &service.Type[tape]{
	ID:              "org.test.tape",
	SnapshotVersion: 2,
	EarlyReplies:    true,
	WriteSnapshot: func(t *tape, out io.Writer) error {
		size := binary.LittleEndian.AppendUint64(nil, uint64(len(t.Text)))
		_, err := out.Write(append(size, t.Text...))
		return err
	},
	ReadSnapshot: func(t *tape, in io.Reader, _ uint64) error {
		data, err := io.ReadAll(in)
		t.Text = string(data[8:])
		return err
	},
}

func init() {
	t := probeType
	service.Command(t, "add", func(p *probe, _ call, a struct{ N int64 }) (int64, error) {
		if a.N < 0 || a.N > 1_000_000 {
			return 0, service.Refuse(7, "out of range")
		}
		p.Total += a.N
		return p.Total, nil
	})
	service.Command(t, "risky", func(p *probe, _ call, a struct{ Path string }) (int64, error) {
		p.Total += 1000
		if _, err := os.Stat(a.Path); err == nil {
			return 0, errors.New("half done")
		}
		return p.Total, nil
	})
	service.Command(t, "refuse", func(_ *probe, _ call, a struct{ Code int }) (none, error) {
		return none{}, service.Refuse(a.Code, "no")
	})
	service.Command(t, "square", func(_ *probe, _ call, a struct{ X float64 }) (float64, error) {
		return a.X * a.X, nil
	}).Subscription()
	service.Command(t, "zeros", func(_ *probe, _ call, a struct{ Size int }) ([]byte, error) {
		return make([]byte, a.Size), nil
	}).Subscription()
	service.Command(t, "alarm", func(_ *probe, c call, a alarm) (none, error) {
		if a.Ms == nil {
			c.Cancel(a.Name)
		} else {
			c.AfterMs(*a.Ms, a.Name)
		}
		return none{}, nil
	})
	service.Command(t, "relabel", func(p *probe, _ call, a struct{ Text string }) (none, error) {
		p.Label = a.Text
		return none{}, nil
	}).Since(2)
	service.Query(t, "echo", func(_ *probe, a struct{ Sample sample }) (sample, error) {
		return a.Sample, nil
	})
	service.Query(t, "get", func(p *probe, _ none) (int64, error) { return p.Total, nil })
	service.Query(t, "history", func(p *probe, _ none) ([]string, error) { return p.Events, nil })
	service.Command(tapeType, "append", func(t *tape, _ call, a struct{ More string }) (none, error) {
		t.Text += a.More
		return none{}, nil
	})
}
