// The C++ client of ../breadth.py: blocking for one call in flight, and callbacks for more.
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <raftcs_proxy.hpp>

namespace {

using Int = int64_t;

struct Account {
  Int id = 0, branch = 0, opened = 0, cents = 0;
  std::string owner, email;
  RAFTCS_FIELDS(id, branch, opened, cents, owner, email)
};

// Only the signatures matter: the service is breadth_service.py.
struct Breadth {
  static constexpr raftcs::ServiceInfo kService{.id = "org.bench.breadth"};
  template <class T>
  T get() const {
    return {};
  }
  template <class T>
  Int put(raftcs::Context&, T) {
    return 0;
  }
  static constexpr std::tuple kMethods{
      raftcs::Method<&Breadth::get<Int>>("get_one"),
      raftcs::Method<&Breadth::get<std::vector<Int>>>("get_scalars"),
      raftcs::Method<&Breadth::get<std::vector<Account>>>("get_records"),
      raftcs::Method<&Breadth::get<raftcs::Bytes>>("get_bytes"),
      raftcs::Method<&Breadth::put<Int>>("put_one", "value"),
      raftcs::Method<&Breadth::put<std::vector<Int>>>("put_scalars", "value"),
      raftcs::Method<&Breadth::put<std::vector<Account>>>("put_records", "value"),
      raftcs::Method<&Breadth::put<raftcs::Bytes>>("put_bytes", "value")};
};

using Proxy = raftcs::Proxy<Breadth>;
using Done = std::function<void(Int items)>;
struct Call {
  std::function<Int()> wait;
  std::function<void(const Done&)> start;
};

Int items_in(Int number) { return number; }
Int items_in(const raftcs::Bytes& bytes) { return std::ssize(bytes.data); }
Int items_in(const auto& list) { return std::ssize(list); }

template <auto kMethod>
Call call_of(const Proxy& proxy, auto... sent) {
  return {[=] { return items_in(proxy.call<kMethod>(sent...)); },
          [=](const Done& done) {
            proxy.start<kMethod>(sent..., [&done](auto reply) { done(items_in(reply.get())); });
          }};
}

template <class T>
void add(std::map<std::string, Call>& calls, const Proxy& proxy, const std::string& kind) {
  calls["get_" + kind] = call_of<&Breadth::get<T>>(proxy);
  calls["put_" + kind] = call_of<&Breadth::put<T>>(proxy, proxy.call<&Breadth::get<T>>());
}

}  // namespace

int main() {
  raftcs::Pump pump;
  raftcs::Client client({{"client.endpoints", std::getenv("RAFTCS_ENDPOINTS")},
                         {"client.request.timeout_ms", "60000"}},
                        pump);
  client.open();
  const Proxy proxy(client);
  std::map<std::string, Call> calls;
  add<Int>(calls, proxy, "one");
  add<std::vector<Int>>(calls, proxy, "scalars");
  add<std::vector<Account>>(calls, proxy, "records");
  add<raftcs::Bytes>(calls, proxy, "bytes");
  const auto put = std::string("\x93\xa3put\xc4\x03key\xc5\x01\x00", 13) + std::string(256, 'v');
  calls["kv_put"] = {[&] { return client.submit_event("kv", put).app_code() == 0; },
                     [&](const Done& done) {
                       client.submit("kv", put, [&done](raftcs::Event event) {
                         event.check();
                         done(event.app_code() == 0);
                       });
                     }};
  std::string name;
  for (int in_flight = 0, count = 0; std::cin >> name >> in_flight >> count;) {
    const Call& call = calls.at(name);
    Int items = 0;
    int ended = 0;
    const Done done = [&](Int more) {
      items += more;
      if (++ended + in_flight <= count) call.start(done);
    };
    for (; in_flight == 1 && ended < count; ++ended) items += call.wait();
    for (int i = 0; in_flight > 1 && i < in_flight; ++i) call.start(done);
    while (ended < count) pump.run_once(std::chrono::seconds(1));
    std::cout << items << std::endl;
  }
  client.close();
  return 0;
}
