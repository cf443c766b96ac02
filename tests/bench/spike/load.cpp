// load.cpp: the open-loop load of run.py. Calls arrive at random times, whatever became of others.
//
//   load ENDPOINTS|HTTP_PORT SERVICE work|look CALL_MS CLIENTS ATTEMPTS (SECONDS PER_SECOND)...
//
// For each tenth of a second, prints how many attempts begun in it succeeded, failed as not
// applied, and timed out.
#include <arpa/inet.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <iostream>
#include <map>
#include <raftcs.hpp>
#include <random>
#include <span>

namespace {

using Clock = std::chrono::steady_clock;
enum Ending : uint8_t { kDone, kNotApplied, kUnknown };
using Ended = std::function<void(Ending)>;

struct Method {
  std::string service, name;
  int call_ms;
};

class Direct {
 public:
  Direct(const std::string& endpoints, Method method, size_t clients) : method_(std::move(method)) {
    clients_.reserve(clients);
    while (clients_.size() < clients)
      clients_.emplace_back(raftcs::Config(endpoints), pump_).open();
  }
  void poll() { pump_.run_once(std::chrono::milliseconds(1)); }
  void call(const Ended& ended) {
    const std::string payload = "\x92\xa4" + method_.name + static_cast<char>(method_.call_ms);
    const auto done = [ended](const raftcs::Event& event) {
      if (event.app_code() != 0) throw std::runtime_error(std::string(event.data()));
      const bool is_unknown =
          event.outcome() == raftcs::Outcome::kUnknown || event.status() == RAFTCS_ERR_TIMED_OUT;
      ended(event.ok() ? kDone : is_unknown ? kUnknown : kNotApplied);
    };
    raftcs::Client& client = clients_[turn_++ % clients_.size()];
    try {
      if (method_.name == "look")
        client.query(method_.service, payload, done, {std::chrono::seconds(1)});
      else
        client.submit(method_.service, payload, done, {std::chrono::seconds(1)});
    } catch (const raftcs::Error&) {  // too many are outstanding
      ended(kNotApplied);
    }
  }

 private:
  const Method method_;
  raftcs::Pump pump_;
  std::vector<raftcs::Client> clients_;
  size_t turn_ = 0;
};

// As a proxy would, it refuses the calls for which it has no connection.
class Http {
 public:
  Http(uint16_t port, const Method& method) : port_(port) {
    const std::string body = "{\"ms\":" + std::to_string(method.call_ms) + "}";
    request_ =
        "POST /v1/services/" + method.service + "/" + method.name +
        " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: " +
        std::to_string(body.size()) + "\r\n\r\n" + body;
  }
  void poll() {
    std::array<epoll_event, 256> events{};
    const int count = epoll_wait(epoll_, events.data(), events.size(), 1);
    for (int i = 0; i < count; ++i) receive(events.at(static_cast<size_t>(i)).data.fd);
  }
  void call(const Ended& ended) {
    if (busy_.size() >= kConnectionsMax) return ended(kNotApplied);
    if (idle_.empty()) idle_.push_back(open());
    if (write(idle_.back(), request_.data(), request_.size()) != std::ssize(request_))
      throw std::runtime_error("cannot send a request");
    busy_[idle_.back()] = ended;
    idle_.pop_back();
  }

 private:
  static constexpr size_t kConnectionsMax = 4000;

  int open() const {
    const sockaddr_in to{AF_INET, htons(port_), {htonl(INADDR_LOOPBACK)}, {}};
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    epoll_event event{EPOLLIN, {.fd = fd}};
    if (connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0 ||
        epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) != 0)
      throw std::runtime_error("cannot connect to the gateway");
    return fd;
  }
  void receive(int fd) {
    std::array<char, 4096> bytes{};
    const ssize_t size = read(fd, bytes.data(), bytes.size() - 1);
    const std::string_view answer(bytes.data());
    if (const auto call = busy_.extract(fd)) {
      const bool is_refused =
          answer.starts_with("HTTP/1.1 503") && answer.find("TIMED_OUT") == answer.npos;
      call.mapped()(answer.starts_with("HTTP/1.1 200") ? kDone
                    : is_refused                       ? kNotApplied
                                                       : kUnknown);
    }
    if (size > 0) return idle_.push_back(fd);
    std::erase(idle_, fd);
    close(fd);
  }

  const uint16_t port_;
  const int epoll_ = epoll_create1(0);
  std::string request_;
  std::vector<int> idle_;
  std::map<int, Ended> busy_;
};

template <class Transport>
void run(Transport&& transport, int attempts, std::span<const std::string> phases) {
  std::mt19937 random(1);
  std::multimap<double, int> due;  // the number of the attempt
  double end = 0;
  for (; phases.size() >= 2; phases = phases.subspan(2)) {
    std::exponential_distribution gap(std::stod(phases[1]));
    double at = end;
    for (end += std::stod(phases[0]); (at += gap(random)) < end;)
      due.emplace_hint(due.end(), at, 1);
  }
  const auto now = [start = Clock::now()] {
    return std::chrono::duration<double>(Clock::now() - start).count();
  };
  std::map<int, std::array<int, 3>> counts;
  for (size_t open = 0; open > 0 || !due.empty(); transport.poll()) {
    for (const double at = now(); !due.empty() && due.begin()->first <= at;) {
      ++open;
      transport.call([&, at, attempt = due.extract(due.begin()).mapped()](Ending ending) {
        --open;
        ++counts[static_cast<int>(at * 10)][ending];
        if (ending != kDone && attempt < attempts)
          due.emplace(now() + std::uniform_real_distribution(0.05, 0.2)(random), attempt + 1);
      });
    }
  }
  for (const auto& [tenth, each] : counts)
    std::cout << tenth << ' ' << each[0] << ' ' << each[1] << ' ' << each[2] << '\n';
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words(argv + 1, argv + argc);
  const Method method{words.at(1), words.at(2), std::stoi(words.at(3))};
  const int attempts = std::stoi(words.at(5));
  const auto phases = std::span(words).subspan(6);
  if (words[0].find(':') == std::string::npos)
    run(Http(static_cast<uint16_t>(std::stoi(words[0])), method), attempts, phases);
  else
    run(Direct(words[0], method, std::stoul(words[4])), attempts, phases);
}
