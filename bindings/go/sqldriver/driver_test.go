// Names and values, which need no server.

package sqldriver

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestANameHasServersAServiceAndOptions(t *testing.T) {
	for name, wanted := range map[string]struct {
		endpoints []string
		service   string
	}{
		"127.0.0.1:1,127.0.0.1:2/shop": {[]string{"127.0.0.1:1", "127.0.0.1:2"}, "shop"},
		"tcp://127.0.0.1:1/shop":       {[]string{"tcp://127.0.0.1:1"}, "shop"},
		"tcp://127.0.0.1:1":            {[]string{"tcp://127.0.0.1:1"}, ""},
		"127.0.0.1:1?timeout=1s":       {[]string{"127.0.0.1:1"}, ""},
		"/shop":                        {nil, "shop"},
		"":                             {nil, ""},
	} {
		found, err := openNamed(name)
		if err != nil {
			t.Fatal(name, ": ", err)
		}
		servers := found.options.Endpoints
		if !reflect.DeepEqual(servers, wanted.endpoints) || found.Service != wanted.service {
			t.Error(name, " has ", servers, " and ", found.Service)
		}
	}
	found, err := openNamed("/shop?timeout=59999001us&stale=true&client.endpoints=a%3A1" +
		"&network.io_threads=2")
	settings := map[string]string{"client.request.timeout_ms": "60000", "client.endpoints": "a:1",
		"client.expiry": "renew_any", "network.io_threads": "2"}
	if err != nil || !found.Stale || !reflect.DeepEqual(found.options.Settings, settings) {
		t.Error(found, err)
	}
	for name, said := range map[string]string{
		"/shop?timeout=5": "missing unit", "/shop?stale=maybe": "option stale",
		"/shop?tiemout=5s": "tiemout", "/shop?a=%": "the options of"} {
		if _, err := openNamed(name); err == nil || !strings.Contains(err.Error(), said) {
			t.Error(name, " says ", err)
		}
	}
}

func TestTimesComeBackFromColumnsThatAreDeclaredSo(t *testing.T) {
	declared := columnOf([]any{"at", "datetime(6)"})
	noon := time.Date(2024, 2, 29, 12, 0, 0, 0, time.FixedZone("", 3600))
	for _, wanted := range []time.Time{noon, noon.Add(time.Nanosecond), noon.Add(time.Second / 2)} {
		found, isTime := declared.value(textOfTime(wanted)).(time.Time)
		if !isTime || !found.Equal(wanted) || found.Location() != time.UTC {
			t.Error(found, " is not ", wanted)
		}
	}
	for _, same := range []any{"2024-02-29 11:00:00", "2024-02-29T11:00:00.000Z", "2024-02-29 11:00",
		"2024-02-29T12:00:00+01:00", int64(1709204400), int64(1709204400000)} {
		if found := declared.value(same); found != noon.UTC() {
			t.Error(same, " is ", found)
		}
	}
	if found := declared.value("soon"); found != "soon" {
		t.Error("no time: ", found)
	}
	text := columnOf([]any{"at", nil})
	if found := text.value("2024-02-29"); found != "2024-02-29" {
		t.Error("not declared: ", found)
	}
	if textOfTime(noon) >= textOfTime(noon.Add(time.Nanosecond)) {
		t.Error("the texts do not sort as the times do")
	}
}
