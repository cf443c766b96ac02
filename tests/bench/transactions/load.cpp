// The load generator of all systems. It keeps a model of the data, and checks each reply against
// it.
//
// usage: load raftcs|postgres|tarantool PORT
// It reads commands from its input, one a line, and answers each with a line of NAME=NUMBER or
// "failed: WHY":
//
//   fill accounts|stock|district
//   run METHOD IN_FLIGHT SECONDS DRAIN_SECONDS   starts calls for so long, and then waits for the
//   rest audit bank|district PORT...                  compares these members with the model METHOD
//   calls a method without arguments that returns a number
#include <iostream>
#include <numeric>
#include <random>
#include <sstream>

#include "clients.hpp"

namespace {

constexpr Int kAccounts = 100'000, kOpeningCents = 1'000'000, kPage = 100, kAccountTextBytes = 40;
constexpr Int kDistricts = 80, kCustomers = 100, kItems = 10'000, kLines = 10;

double now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

class Model {
 public:
  Model() : idle_districts_(kDistricts) {
    std::iota(idle_districts_.begin(), idle_districts_.end(), 0);
  }

  Call next(const std::string& method) {
    if (method == "total") return {method};
    if (method == "balance" || method.ends_with("page"))
      return {method, false, {below(kAccounts - kPage)}};
    if (method == "transfer") {
      const Int source = below(kAccounts), target = (source + 1 + below(kAccounts - 1)) % kAccounts;
      return {method, true, {transfers_++, source, target, 1 + below(100)}};
    }
    std::swap(idle_districts_[below(idle_districts_.size())], idle_districts_.back());
    const Int district = idle_districts_.back();
    idle_districts_.pop_back();
    Call call{method,
              true,
              {district / 10, district % 10, below(kCustomers)},
              {Ints(kLines), Ints(kLines)}};
    for (Int n = 0; n < kLines; ++n) {
      call.lists[0][n] = n * (kItems / kLines) + below(kItems / kLines);  // distinct and ascending
      call.lists[1][n] = 1 + below(10);
    }
    return call;
  }

  // Applies an acknowledged call. False: its reply is wrong.
  bool accept(const Call& call, const Reply& reply) {
    const Ints &given = call.numbers, &got = reply.numbers;
    if (call.method == "transfer")
      return cents_[given[1]] -= given[3], cents_[given[2]] += given[3], true;
    if (call.method == "total") return got == Ints{kAccounts * kOpeningCents};
    if (call.method == "balance") return got == Ints{cents_[given[0]]};
    if (call.method.ends_with("page")) {
      bool is_right = got.size() == 4 * kPage && reply.text_bytes == kAccountTextBytes * kPage;
      for (Int n = 0; is_right && n < kPage; ++n)
        is_right = got[4 * n] == given[0] + n && got[4 * n + 3] == cents_[given[0] + n];
      return is_right;
    }
    Int amount = 0;
    for (Int n = 0; n < kLines; ++n) amount += (100 + call.lists[0][n]) * call.lists[1][n];
    ++orders_, amount_ += amount;
    idle_districts_.push_back(given[0] * 10 + given[1]);
    return got == Ints{amount * (100 - given[2] % 50) * (100 + given[0] + given[1]) / 10000};
  }

  Ints bank_sums() const {
    Int weighted = 0, moved = 0;
    for (Int id = 0; id < kAccounts; ++id)
      weighted += id * cents_[id], moved += id * (cents_[id] - kOpeningCents);
    return {kAccounts * kOpeningCents, weighted, transfers_, moved};
  }
  Ints district_sums() const {
    return {orders_, kLines * orders_, orders_, amount_, amount_, kLines * orders_};
  }

  // Calls that together cover the tables, so that none of them takes long.
  std::vector<Call> parts(const std::string& verb, const std::string& what) const {
    std::vector<Call> calls;
    const auto add = [&](Int a, Int b) {
      calls.push_back({verb + "_" + what, verb == "fill", {a, b}});
    };
    if (what == "accounts" || what == "bank")
      for (Int first = 0; first < std::max(kAccounts, transfers_); first += 2000)
        add(first, first + 2000);
    else
      for (Int district = 0; district < kDistricts; ++district) add(district / 10, district % 10);
    return calls;
  }

 private:
  Int below(Int limit) { return random_() % limit; }

  std::mt19937_64 random_;
  Ints cents_ = Ints(kAccounts, kOpeningCents), idle_districts_;
  Int transfers_ = 0, orders_ = 0, amount_ = 0;
};

std::unique_ptr<Client> open(const std::string& system, int port, bool is_pinned) {
  if (system == "postgres") return std::make_unique<PostgresClient>(port);
  if (system == "tarantool") return std::make_unique<TarantoolClient>(port);
  return std::make_unique<RaftcsClient>(port, is_pinned);
}

// Makes the calls one by one, and adds their replies up.
Ints sum_of(Client& client, const std::vector<Call>& calls) {
  Ints sums;
  bool is_waiting = false;
  client.on_reply = [&](int, const Reply& reply) {
    sums.resize(reply.numbers.size());
    for (size_t n = 0; n < sums.size(); ++n) sums[n] += reply.numbers[n];
    is_waiting = false;
  };
  for (const Call& call : calls)
    for (is_waiting = true, client.send(0, call); is_waiting;) client.poll();
  return sums;
}

void run(Client& client, Model& model, std::istream& words) {
  std::string method;
  int in_flight = 0;
  double seconds = 0, drain_seconds = 0;
  words >> method >> in_flight >> seconds >> drain_seconds;
  std::vector<Call> calls(in_flight);
  std::vector<double> sent(in_flight), took;
  const double begin = now();
  double last = begin;
  const auto start = [&](int slot) {
    calls[slot] = model.next(method);
    sent[slot] = now();
    client.send(slot, calls[slot]);
  };
  client.on_reply = [&](int slot, const Reply& reply) {
    last = now();
    took.push_back(last - sent[slot]);
    require(model.accept(calls[slot], reply), "WRONG REPLY");
    last < begin + seconds ? start(slot) : void(--in_flight);
  };
  for (int slot = 0; slot < in_flight; ++slot) start(slot);
  while (in_flight > 0 && last < begin + seconds + drain_seconds) client.poll();
  std::sort(took.begin(), took.end());
  std::cout << "ops=" << took.size() << " seconds=" << last - begin
            << " p50=" << took[took.size() / 2] << " p99=" << took[took.size() * 99 / 100]
            << " unfinished=" << in_flight;
}

void audit(const std::string& system, const Model& model, std::istream& words) {
  std::string what;
  words >> what;
  const Ints right = what == "bank" ? model.bank_sums() : model.district_sums();
  std::vector<std::future<void>> members;
  for (int port = 0; words >> port;)
    members.push_back(std::async(std::launch::async, [&, port] {
      const auto client = open(system, port, true);
      const double end = now() + 10;  // a follower may still be applying the log
      while (sum_of(*client, model.parts("audit", what)) != right)
        require(now() < end, "WRONG STATE");
    }));
  for (auto& member : members) member.get();
  std::cout << "members=" << members.size();
}

}  // namespace

int main(int count, char** arguments) try {
  require(count == 3, "usage: load raftcs|postgres|tarantool PORT");
  const auto client = open(arguments[1], std::stoi(arguments[2]), false);
  Model model;
  for (std::string line, verb, what; std::getline(std::cin, line); std::cout << std::endl) {
    std::istringstream words(line);
    words >> verb;
    if (verb == "run") {
      run(*client, model, words);
    } else if (verb == "audit") {
      audit(arguments[1], model, words);
    } else if (verb == "fill" && words >> what) {
      sum_of(*client, model.parts(verb, what));
      std::cout << "filled=1";
    } else {
      const Int value = sum_of(*client, {{verb}}).at(0);
      std::cout << verb << "=" << value;
    }
  }
} catch (const std::exception& error) {
  std::cout << "failed: " << error.what() << std::endl;
  return 1;
}
