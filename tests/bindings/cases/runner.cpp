// The runner of the shared cases for C++; runner.py lists the verbs.
#include <atomic>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <map>
#include <set>
#include <sstream>

#include "raftcs.hpp"
#include "raftcs_kv.hpp"
#include "raftcs_msgpack.hpp"
#include "raftcs_queue.hpp"
#include "sql_verbs.hpp"

namespace {

using Words = std::vector<std::string>;
using raftcs::CallOptions;
using raftcs::Event;
using raftcs::Jobs;
using raftcs::Milliseconds;

constexpr size_t kWindow = 1000;
constexpr std::chrono::seconds kPatience{60};
const char* const kOutcomes[] = {"none", "applied", "not_applied", "unknown"};

struct Refused {
  int code;
};
using Kv = raftcs::Kv;

// ---- words

std::string word(std::string_view value) {
  std::string out;
  for (unsigned char each : value) {
    char text[4] = {static_cast<char>(each), 0, 0, 0};
    if (each <= ' ' || each >= 0x7f || each == '-' || each == '%' || each == '=') {
      std::snprintf(text, sizeof text, "%%%02X", each);
    }
    out += text;
  }
  return out.empty() ? "%" : out;
}

std::string value_of(const std::string& text) {
  std::string out;
  for (size_t i = 0; i < text.size() && text != "%"; ++i) {
    if (text[i] != '%') {
      out += text[i];
      continue;
    }
    out += static_cast<char>(std::stoi(text.substr(i + 1, 2), nullptr, 16));
    i += 2;
  }
  return out;
}

std::optional<std::string> maybe(const std::string& text) {
  return text == "-" ? std::nullopt : std::optional(value_of(text));
}
std::string text_of(const Kv::Change& change) {
  const std::string key = " " + word(change.key);
  if (change.kind == RAFTCS_KV_LOST) return "lost" + key;
  return change.value ? "put" + key + " " + word(*change.value) : "del" + key;
}
std::string text_of(const std::optional<Kv::Holder>& holder) {
  if (!holder) return "-";
  return std::to_string(holder->fence) + " " + word(holder->value) + " " +
         std::to_string(holder->waiting);
}
// Returns the number of keys, if they are in order, and the first and the last key.
std::string summary(const Words& keys) {
  for (size_t i = 1; i < keys.size(); ++i)
    if (keys[i - 1] >= keys[i]) return "not in order";
  if (keys.empty()) return "0";
  return std::to_string(keys.size()) + " " + word(keys.front()) + " " + word(keys.back());
}

// ---- events outside calls: pushes and the end of sessions

class Inbox {
 public:
  void put(Event event) {
    std::lock_guard lock(mutex_);
    if (event.kind() == RAFTCS_EVENT_CLOSED) is_closed_ = true;
    if (event.kind() == RAFTCS_EVENT_SERVER_REQUEST || event.kind() == RAFTCS_EVENT_SESSION_LOST) {
      events_.push_back(std::move(event));
    }
    changed_.notify_all();
  }
  // Throws the error of a lost session.
  Event next() {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, kPatience, [this] { return !events_.empty(); });
    Event event = std::move(events_.at(0));
    events_.pop_front();
    event.check();
    return event;
  }
  void wait_closed() {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, kPatience, [this] { return is_closed_; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Event> events_;
  bool is_closed_ = false;
};

// ---- holders of a lock, and waiters

class Callers {
 public:
  using Ask = std::function<std::unique_ptr<raftcs::Lock>()>;

  void ask(const std::string& caller, Ask ask) {
    asking_[caller] = std::async(std::launch::async, std::move(ask));
  }
  std::string turn(const std::string& caller) {
    auto lock = asking_.at(caller).get();
    const std::string fence = std::to_string(lock->fence());
    held_[caller] = std::move(lock);
    return fence;
  }
  bool held(const std::string& caller) const { return held_.at(caller)->held(); }
  std::string wait_lost(const std::string& caller) const {
    while (held(caller)) std::this_thread::sleep_for(Milliseconds{10});
    return "";
  }
  raftcs::Lock& lock(const std::string& caller) const { return *held_.at(caller); }

 private:
  std::map<std::string, std::future<std::unique_ptr<raftcs::Lock>>> asking_;
  std::map<std::string, std::unique_ptr<raftcs::Lock>> held_;
};

// ---- the verbs

class Runner {
 public:
  std::string run(const std::string& verb, const Words& words) {
    auto found = verbs_.find(verb);
    if (found == verbs_.end()) throw std::invalid_argument("no verb " + verb);
    std::string answer = found->second(words);
    return answer.empty() ? "ok" : answer;
  }
  void close(bool keep_session = false) {
    sql_.close();
    if (!client_) return;
    client_->close(keep_session);
    inbox_->wait_closed();
  }

 private:
  static raftcs::Config config_of(const Words& pairs) {
    raftcs::Config config;
    for (const std::string& pair : pairs) {
      size_t at = pair.find('=');
      if (at == std::string::npos) return pair;  // an address alone
      config.set(pair.substr(0, at), pair.substr(at + 1));
    }
    return config;
  }
  // The words are CALLER NAME [MS] for a lock, and CALLER NAME VALUE MS for an election.
  std::string ask(const Words& words, bool is_election) {
    const size_t at = is_election ? 3 : 2;
    const Milliseconds time =
        words.size() > at ? Milliseconds{std::stoll(words[at])} : raftcs::kForever;
    callers_.ask(words[0], [=, pairs = pairs_]() -> std::unique_ptr<raftcs::Lock> {
      const raftcs::Config config = config_of(pairs);
      if (!is_election) return std::make_unique<raftcs::Lock>(config, words[1], time);
      return std::make_unique<raftcs::Election>(config, words[1], words[2], time);
    });
    return "";
  }

  std::string open(const Words& pairs, const std::string& token = "") {
    close();
    const raftcs::Config config = config_of(pairs);
    client_.reset();
    worker_.reset();
    pairs_ = pairs;
    inbox_ = std::make_unique<Inbox>();
    const auto on_event = [this, inbox = inbox_.get()](Event event) {
      if (crashes_ && event.kind() == RAFTCS_EVENT_SERVER_REQUEST) crash_in(event);
      inbox->put(std::move(event));
    };
    client_ = std::make_unique<raftcs::Client>(config, pump_, on_event);
    token.empty() ? client_->open() : client_->resume(token);
    kv_ = std::make_unique<Kv>(*client_);
    return "";
  }

  static CallOptions options(const Words& words) {
    if (words.size() < 3) return {};
    return {Milliseconds{std::stoll(words[2])}};
  }
  static std::string answer(const Event& event) {
    return std::to_string(event.app_code()) + " " + word(event.data());
  }

  std::string range(const Words& words) {
    std::string found;
    size_t left = std::stoul(words[2]);
    Kv::Scan scan = kv_->scan(value_of(words[0]), maybe(words[1]));
    for (auto entry = scan.next(); entry && left > 0; --left, entry = scan.next())
      found += (found.empty() ? "" : " ") + word(entry->key) + "=" + word(entry->value);
    return found;
  }
  std::string scan(const std::string& prefix) {
    Words keys;
    for (const Kv::Entry& entry : kv_->scan_prefix(prefix)) keys.push_back(entry.key);
    return summary(keys);
  }
  std::string transact(const Words& words) {
    std::vector<Kv::Comparison> comparisons;
    std::vector<Kv::Write> writes;
    size_t at = 0;
    for (; words[at] != "do"; at += 3) {
      Kv::Comparison one{words[at], value_of(words[at + 1]), std::nullopt, 0};
      if (one.what == "value")
        one.value = maybe(words[at + 2]);
      else
        one.number = std::stoull(words[at + 2]);
      comparisons.push_back(one);
    }
    for (++at; at < words.size(); at += 2)
      writes.push_back({value_of(words[at]), maybe(words[at + 1])});
    return yes(kv_->transact(comparisons, writes));
  }
  std::string fill(const std::string& prefix, int count) {
    for (int i = 0; i < count;) {
      std::vector<Kv::Write> writes;
      for (; writes.size() < 1000; ++i) {
        char number[16];
        std::snprintf(number, sizeof number, "%05d", i);
        writes.push_back({prefix + number, "x"});
      }
      kv_->transact({}, writes);
    }
    return "";
  }
  // This is the only refusal that is returned as a value (false).
  std::string watch_from(const Words& words, bool is_prefix) {
    if (kv_->watch(value_of(words[0]), is_prefix, std::stoull(words[1]))) return "";
    throw Refused{RAFTCS_KV_CODE_FORGOTTEN};
  }
  std::string follow(const Words& words, bool is_prefix) {
    std::optional<uint64_t> version;
    if (words.size() > 2) version = std::stoull(words[2]);
    watchers_[words[0]] = std::make_unique<raftcs::Watcher>(config_of(pairs_), value_of(words[1]),
                                                            is_prefix, version);
    return "";
  }
  std::string told(const std::string& name, size_t count) {
    Words keys;
    while (keys.size() < count) keys.push_back(watchers_.at(name)->next().value().key);
    return summary(keys);
  }
  std::string change() {
    request_ = std::make_unique<Event>(inbox_->next());
    return text_of(Kv::change(*request_).value());
  }
  std::string crash(const std::string& key) {
    crashes_ = true;
    Kv(*client_).put(key, "1");
    return change();  // which never comes
  }
  [[noreturn]] void crash_in(const Event& push) {
    const Kv::Change change = Kv::change(push).value();
    client_->submit_wait("kv", raftcs::pack("put", change.key, "2"));
    std::cout << text_of(change) << std::endl;
    std::_Exit(0);
  }
  std::string be_worker(const Words& words) {
    close();
    client_.reset();
    worker_ = std::make_unique<raftcs::Worker>(raftcs::Config(), words[0],
                                               static_cast<uint32_t>(std::stoul(words[1])));
    return "";
  }
  std::string job() {
    job_ = worker_->next(kPatience).value();
    return job_.queue + " " + word(job_.payload);
  }
  std::string work(size_t count) {
    std::multiset<std::string> seen;
    auto handle = [&](const raftcs::Job& job) {
      seen.insert(word(job.payload));
      if (job.payload == "bad" && job.attempt == 1) throw std::runtime_error("bad");
      if (job.payload == "bare" && job.attempt == 1) throw std::runtime_error("");
      if (job.payload != "lost") return;
      Jobs(worker_->client()).done(job);
      while (worker_->is_held()) std::this_thread::sleep_for(Milliseconds{10});
    };
    while (seen.size() < count) worker_->work(handle, {1});
    std::string answer;
    for (const std::string& each : seen) answer += each + " ";
    return answer;
  }

  std::string collect(const std::string& key, size_t count) {
    const size_t none = client_->export_session().size();
    const std::string command = raftcs::pack("incr", value_of(key), 1);
    std::deque<std::future<Event>> calls;
    while (calls.size() < count) calls.push_back(client_->submit("kv", command));
    while (!calls.empty()) {
      const Event event = calls.front().get();
      calls.pop_front();
      const size_t named = (client_->export_session().size() - none) / 9;
      if (named != calls.size())
        return std::to_string(named) + " named, " + std::to_string(calls.size()) + " left";
    }
    return "ok";
  }

  std::string named(const std::string& name, const std::string& verb, const Words& words) {
    CallOptions options;
    options.name = name;
    if (verb == "submit")
      return answer(client_->submit(words[0], value_of(words[1]), options).get());
    if (verb == "qput")
      return std::to_string(Jobs(*client_, "queue", options).put(words[0], value_of(words[1])));
    Kv kv(*client_, "kv", options);
    if (verb == "delprefix") return std::to_string(kv.erase_prefix(words[0]));
    return std::to_string(kv.increment(words[0], std::stoll(words[1])));
  }

  std::string many(const std::string& key, size_t count) {
    const std::string command = raftcs::pack("incr", value_of(key), 1);
    std::deque<std::future<Event>> calls;
    std::set<int64_t> seen;
    auto take = [&] {
      Event event = calls.front().get();
      calls.pop_front();
      const auto [number] = raftcs::unpack<int64_t>(event.data());
      if (seen.insert(number).second && seen.size() == count / 2) {
        std::cout << "half" << std::endl;
      }
    };
    for (size_t begun = 0; begun < count;) {
      if (calls.size() == kWindow) take();
      try {
        calls.push_back(client_->submit("kv", command, CallOptions{kPatience}));
        ++begun;
      } catch (const raftcs::Error& error) {
        if (error.status() != RAFTCS_ERR_BUSY) throw;
        take();
      }
    }
    while (!calls.empty()) take();
    return std::to_string(seen.size()) + " " + std::to_string(*seen.rbegin());
  }

  static std::string yes(bool is) { return is ? "yes" : "no"; }
  static std::string hex(const std::string& bytes) {
    std::string out;
    for (char each : bytes) {
      char text[3];
      std::snprintf(text, sizeof text, "%02x", static_cast<unsigned char>(each));
      out += text;
    }
    return out;
  }
  static std::string unhex(const std::string& text) {
    std::string out;
    for (size_t i = 0; i < text.size(); i += 2) {
      out += static_cast<char>(std::stoi(text.substr(i, 2), nullptr, 16));
    }
    return out;
  }

  std::atomic<bool> crashes_{false};
  raftcs::PumpThread pump_;
  std::unique_ptr<Inbox> inbox_;
  std::unique_ptr<raftcs::Client> client_;
  std::unique_ptr<Kv> kv_;
  std::map<std::string, std::unique_ptr<raftcs::Watcher>> watchers_;
  std::unique_ptr<Event> request_;
  std::unique_ptr<raftcs::Worker> worker_;
  raftcs::Job job_;
  SqlVerbs sql_{value_of, word};
  Words pairs_;  // the client's settings
  Callers callers_;

  const std::map<std::string, std::function<std::string(const Words&)>> verbs_{
      {"open", [this](const Words& w) { return open(w); }},
      {"at", [this](const Words& w) { return open(w); }},
      {"worker", [this](const Words& w) { return be_worker(w); }},
      {"resume",
       [this](const Words& w) { return open(Words(w.begin() + 1, w.end()), unhex(w[0])); }},
      {"connected",
       [this](const Words& w) {
         raftcs::Client& client = client_ ? *client_ : worker_->client();
         client.wait_connected(Milliseconds{std::stoll(w[0])});
         return "";
       }},
      {"leader", [this](const Words&) { return std::to_string(client_->info().leader); }},
      {"export", [this](const Words&) { return hex(client_->export_session()); }},
      {"reopen", [this](const Words&) { return client_->open(), ""; }},
      {"ack", [this](const Words&) { return client_->ack(request_->op_id()), ""; }},
      {"close", [this](const Words&) { return close(), ""; }},
      {"leave", [this](const Words&) { return close(true), ""; }},
      {"named", [this](const Words& w) { return named(w[0], w[1], {w.begin() + 2, w.end()}); }},
      {"submit",
       [this](const Words& w) {
         if (worker_) return answer(worker_->client().submit_wait(w[0], value_of(w[1])));
         return answer(client_->submit(w[0], value_of(w[1]), options(w)).get());
       }},
      {"query",
       [this](const Words& w) {
         return answer(client_->query(w[0], value_of(w[1]), options(w)).get());
       }},
      {"request",
       [this](const Words&) {
         request_ = std::make_unique<Event>(inbox_->next());
         return std::to_string(request_->op_id()) + " " + word(request_->data());
       }},
      {"many", [this](const Words& w) { return many(w[0], std::stoul(w[1])); }},
      {"collect", [this](const Words& w) { return collect(w[0], std::stoul(w[1])); }},
      {"put", [this](const Words& w) { return kv_->put(value_of(w[0]), value_of(w[1])), ""; }},
      {"putversion",
       [this](const Words& w) { return std::to_string(kv_->put(value_of(w[0]), value_of(w[1]))); }},
      {"putpassing",
       [this](const Words& w) {
         const Milliseconds ttl{std::stoll(w[3])};
         return kv_->put_passing(value_of(w[0]), value_of(w[1]), w[2] == "yes", ttl), "";
       }},
      {"version", [this](const Words&) { return std::to_string(kv_->version()); }},
      {"get",
       [this](const Words& w) {
         const auto entry = kv_->get(value_of(w[0]));
         return entry ? word(entry->value) : "-";
       }},
      {"getown",
       [this](const Words& w) {
         const auto entry = Kv(*client_, "kv", {.own_writes = true}).get(value_of(w[0]));
         return entry ? word(entry->value) : "-";
       }},
      {"getwithin",
       [this](const Words& w) {
         raftcs::CallOptions bounds;
         bounds.max_age = Milliseconds{std::stoll(w[1])};
         bounds.min_index = std::stoull(w[2]);
         const auto entry = Kv(*client_, "kv", bounds).get(value_of(w[0]));
         return entry ? word(entry->value) : "-";
       }},
      {"del", [this](const Words& w) { return yes(kv_->erase(value_of(w[0]))); }},
      {"delprefix",
       [this](const Words& w) { return std::to_string(kv_->erase_prefix(value_of(w[0]))); }},
      {"cas",
       [this](const Words& w) {
         return yes(kv_->compare_and_set(value_of(w[0]), maybe(w[1]), maybe(w[2])));
       }},
      {"incr",
       [this](const Words& w) {
         return std::to_string(kv_->increment(value_of(w[0]), std::stoll(w[1])));
       }},
      {"append",
       [this](const Words& w) { return kv_->append(value_of(w[0]), value_of(w[1])), ""; }},
      {"transact", [this](const Words& w) { return transact(w); }},
      {"fill", [this](const Words& w) { return fill(w[0], std::stoi(w[1])); }},
      {"range", [this](const Words& w) { return range(w); }},
      {"scan", [this](const Words& w) { return scan(w[0]); }},
      {"holder", [this](const Words& w) { return text_of(kv_->holder(value_of(w[0]))); }},
      {"leads", [this](const Words& w) { return text_of(kv_->leader(value_of(w[0]))); }},
      {"watch", [this](const Words& w) { return kv_->watch(value_of(w[0])), ""; }},
      {"unwatch", [this](const Words& w) { return kv_->unwatch(value_of(w[0])), ""; }},
      {"watchprefix", [this](const Words& w) { return kv_->watch(value_of(w[0]), true), ""; }},
      {"unwatchprefix", [this](const Words& w) { return kv_->unwatch(value_of(w[0]), true), ""; }},
      {"watchfrom", [this](const Words& w) { return watch_from(w, false); }},
      {"watchprefixfrom", [this](const Words& w) { return watch_from(w, true); }},
      {"follow", [this](const Words& w) { return follow(w, false); }},
      {"followall", [this](const Words& w) { return follow(w, true); }},
      {"unfollow", [this](const Words& w) { return watchers_.erase(w[0]), ""; }},
      {"told", [this](const Words& w) { return text_of(watchers_.at(w[0])->next().value()); }},
      {"toldall", [this](const Words& w) { return told(w[0], std::stoul(w[1])); }},
      {"change", [this](const Words&) { return change(); }},
      {"crash", [this](const Words& w) { return crash(w[0]); }},
      {"qcreate", [this](const Words& w) { return Jobs(*client_).create(w[0]), ""; }},
      {"qput", [this](const Words& w) { return Jobs(*client_).put(w[0], value_of(w[1])), ""; }},
      {"job", [this](const Words&) { return job(); }},
      {"work", [this](const Words& w) { return work(std::stoul(w[0])); }},
      {"lock", [this](const Words& w) { return ask(w, false), callers_.turn(w[0]); }},
      {"lead", [this](const Words& w) { return ask(w, true), callers_.turn(w[0]); }},
      {"ask", [this](const Words& w) { return ask(w, false); }},
      {"turn", [this](const Words& w) { return callers_.turn(w[0]); }},
      {"held", [this](const Words& w) { return yes(callers_.held(w[0])); }},
      {"lost", [this](const Words& w) { return callers_.wait_lost(w[0]); }},
      {"proclaim",
       [this](const Words& w) {
         return dynamic_cast<raftcs::Election&>(callers_.lock(w[0])).proclaim(w[1]), "";
       }},
      {"unlock", [this](const Words& w) { return callers_.lock(w[0]).unlock(), ""; }},
      {"resign", [this](const Words& w) { return callers_.lock(w[0]).unlock(), ""; }},
      {"sqlopen", [this](const Words& w) { return sql_.open(client_->handle(), w); }},
      {"sql", [this](const Words& w) { return sql_.run(w); }},
      {"sqlnamed", [this](const Words& w) { return sql_.named(w); }},
      {"sqlfirst", [this](const Words& w) { return sql_.first(w); }},
      {"sqlcount", [this](const Words& w) { return sql_.count(w); }},
      {"sqlid", [this](const Words& w) { return sql_.id(w); }},
      {"sqltogether", [this](const Words& w) { return sql_.together(w); }},
      {"sqlbegin", [this](const Words& w) { return sql_.exec(w, "begin"); }},
      {"sqlcommit", [this](const Words& w) { return sql_.exec(w, "commit"); }},
      {"sqlrollback", [this](const Words& w) { return sql_.exec(w, "rollback"); }},
      {"sqladd", [this](const Words& w) { return sql_.add(w); }},
      {"sqlfollow", [this](const Words& w) { return sql_.follow(w); }},
      {"sqltold", [this](const Words& w) { return sql_.told(w); }},
      {"sqltoldall", [this](const Words& w) { return sql_.told_all(w); }},
      {"sqlunfollow", [this](const Words& w) { return sql_.unfollow(w); }},
      {"done", [this](const Words&) { return Jobs(worker_->client()).done(job_), ""; }},
      {"fail",
       [this](const Words& w) { return Jobs(worker_->client()).fail(job_, value_of(w[0])), ""; }},
  };
};

std::string answer_to(Runner& runner, const std::string& line) {
  std::istringstream input(line);
  std::string verb;
  input >> verb;
  Words words;
  for (std::string word; input >> word;) words.push_back(word);
  try {
    return runner.run(verb, words);
  } catch (const Refused& refused) {
    return "refused " + std::to_string(refused.code);
  } catch (const raftcs::KvError& refused) {
    return "refused " + std::to_string(refused.code());
  } catch (const raftcs::QueueError& refused) {
    return "refused " + std::to_string(refused.code());
  } catch (const SqlRefused& refused) {
    if (refused.code > 0) return "refused " + std::to_string(refused.code);
    return std::string("error ") + raftcs_status_name(refused.code) + " " +
           kOutcomes[refused.outcome];
  } catch (const raftcs::Error& error) {
    std::cerr << error.what() << '\n';
    return std::string("error ") + raftcs_status_name(error.status()) + " " +
           kOutcomes[static_cast<int>(error.outcome())];
  }
}

}  // namespace

int main() {
  Runner runner;
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << answer_to(runner, line) << std::endl;
  }
  runner.close();
}
