// kv_bulk.cpp: `raftcs kv load`, `dump`, `verify` and `count`: many operations in one session.
//
// The format is TSV (common/pairs.hpp). When a key comes twice, the last line wins, in the load as
// in the comparison: one session's commands are applied in the order they were submitted.
#include <cstdio>
#include <fstream>
#include <unordered_map>
#include <utility>

#include "tools/common/pairs.hpp"
#include "tools/common/text.hpp"
#include "cli/context.hpp"
#include "cli/process/interrupt.hpp"
#include "cli/kv/kv_range.hpp"
#include "cli/pipeline.hpp"
#include "raftcs_kv.hpp"
#include "raftcs_msgpack.hpp"

namespace tools {

namespace {

using raftcs::pack;

constexpr size_t kOutputPartBytes = 1u << 20;

struct BulkOptions {
  Freshness fresh;
  std::string service = "kv";
  uint32_t window = 512;
  uint32_t rate = 0;
  std::string mark;
  bool no_verify = false;
  std::string key;
  uint64_t times = 1'000;
};

using Pairs = std::vector<std::pair<std::string, std::string>>;

Pairs read_pairs() {
  PairLines read = read_pair_lines(read_in());
  for (const std::string& note : read.notes) std::fprintf(stderr, "raftcs: %s\n", note.c_str());
  return std::move(read.pairs);
}

// How a number of operations ended.
struct Tally {
  uint64_t done = 0, failed = 0, unknown = 0, unavailable = 0;
  std::string first_error;

  // `what` names the operation where they are not all of one key.
  void add(const raftcs::Event& reply, const std::string& what = {}) {
    if (reply.ok() && reply.app_code() == 0) {
      ++done;
      return;
    }
    const int code =
        reply.ok() ? int{kFailed} : exit_code_of(reply.status(), reply.outcome());
    ++(code == kUnknown ? unknown : code == kUnavailable ? unavailable : failed);
    if (first_error.empty()) {
      first_error = what + (reply.ok() ? raftcs::KvError::sentence(reply.app_code())
                                     : describe(reply.status(), reply.text()));
    }
  }
  uint64_t all() const { return done + failed + unknown + unavailable; }
  int exit_code() const {
    if (unknown > 0) return kUnknown;
    if (failed > 0) return kFailed;
    return unavailable > 0 ? kUnavailable : kDone;
  }
};

struct Comparison {
  uint64_t checked = 0, missing = 0, different = 0;
  Tally unread;
  std::vector<std::string> examples;
  bool good() const { return missing == 0 && different == 0 && unread.all() == 0; }
};

std::string make_mark(const std::string& path) {
  std::ofstream out(path, std::ios::app);  // what is there stays
  return out ? std::string() : "cannot create " + path;
}

Comparison compare(Session& session, const BulkOptions& bulk, const Pairs& pairs) {
  std::unordered_map<std::string_view, std::string_view> last;
  for (const auto& [key, value] : pairs) last[key] = value;
  std::vector<std::pair<std::string_view, std::string_view>> wanted(last.begin(), last.end());
  Comparison result;
  Progress progress("comparing", wanted.size());
  const auto on_reply = [&](uint64_t tag, const raftcs::Event& reply) {
    const auto& [key, value] = wanted[tag];
    const bool is_missing = reply.app_code() == RAFTCS_KV_CODE_NOT_FOUND;
    const bool is_read = reply.ok() && reply.app_code() == 0;
    const bool match = is_read && std::get<0>(raftcs::unpack<std::string>(reply.data())) == value;
    if (!is_read && !is_missing)
      result.unread.add(reply);
    else if (!match)
      ++(is_missing ? result.missing : result.different);
    if (!match && result.examples.size() < 5) result.examples.push_back(tsv_escape(key));
    progress.update(++result.checked);
  };
  Pipeline pipeline(session, bulk.service, bulk.window, 0, on_reply);
  for (size_t i = 0; i < wanted.size(); ++i) pipeline.query(i, pack("get", wanted[i].first));
  pipeline.finish();
  return result;
}

int report(const Context& context, const Comparison& result, After after) {
  uint64_t unread = result.unread.all();
  if (context.json()) {
    print_json({{"checked", result.checked},
                {"missing", result.missing},
                {"different", result.different},
                {"unread", unread}},
               after);
  } else {
    write_out("compared " + std::to_string(result.checked) + " keys: " +
                  std::to_string(result.missing) + " missing, " + std::to_string(result.different) +
                  " different, " + std::to_string(unread) + " unread\n",
              after);
  }
  if (result.good()) return kDone;
  std::string text =
      "the cluster does not hold the input, for example: " + join(result.examples, ", ");
  if (!result.unread.first_error.empty()) text += " (" + result.unread.first_error + ")";
  throw Failure(kFailed, text);
}

// A value may have grown beyond what one command may have. In parts, others would see each part.
void refuse_too_large(Session& session, const std::string& service, const Pairs& pairs) {
  constexpr size_t kSurelyTakenBytes = 4'096;
  size_t bytes_max = kSurelyTakenBytes;
  const std::string* largest = nullptr;
  for (const auto& [key, value] : pairs) {
    const size_t bytes = pack("put", key, value).size();
    if (bytes <= bytes_max) continue;
    bytes_max = bytes;
    largest = &key;
  }
  if (largest == nullptr) return;
  // A query may be as large as a command, and what is no query changes nothing.
  const raftcs::Event reply = session.query(service, std::string(bytes_max, '\0'));
  if (reply.status() != RAFTCS_ERR_TOO_LARGE) return;
  throw Failure(kFailed, "kv load: nothing was stored, because the value of key \"" +
                             tsv_escape(*largest) + "\" does not fit in one command. Raise " +
                             "limits.payload_bytes on all servers to at least " +
                             std::to_string(bytes_max));
}

int run_load(const Context& context, const BulkOptions& bulk) {
  Pairs pairs = read_pairs();
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open();
  refuse_too_large(session, bulk.service, pairs);
  Tally tally;
  Progress progress("loading", pairs.size());
  std::string mark_error;
  const auto on_reply = [&](uint64_t tag, const raftcs::Event& reply) {
    tally.add(reply, "key \"" + tsv_escape(pairs[tag].first) + "\": ");
    progress.update(tally.all());
    if (!bulk.mark.empty() && tally.all() == (pairs.size() + 1) / 2) {
      mark_error = make_mark(bulk.mark);
    }
  };
  Pipeline pipeline(session, bulk.service, bulk.window, bulk.rate, on_reply);
  int64_t begin = mono_ms();
  for (size_t i = 0; i < pairs.size(); ++i)
    pipeline.submit(i, pack("put", pairs[i].first, pairs[i].second));
  pipeline.finish();
  progress.finish();
  double seconds = static_cast<double>(mono_ms() - begin) / 1000.0;
  if (context.json()) {
    print_json({{"count", pairs.size()},
                {"done", tally.done},
                {"failed", tally.failed},
                {"unknown", tally.unknown},
                {"unavailable", tally.unavailable},
                {"seconds", seconds},
                {"longest_stall_ms", pipeline.longest_stall_ms()}},
               After::kDoing);
  } else {
    char time[32];
    std::snprintf(time, sizeof time, "%.2f", seconds);
    write_out("loaded " + std::to_string(tally.done) + " of " + std::to_string(pairs.size()) +
                  " in " + time + " s, longest stall " +
                  std::to_string(pipeline.longest_stall_ms()) + " ms\n",
              After::kDoing);
  }
  if (tally.exit_code() != kDone) {
    throw Failure(tally.exit_code(), "kv load: " + std::to_string(tally.failed) + " failed, " +
                                         std::to_string(tally.unknown) + " unknown, " +
                                         std::to_string(tally.unavailable) +
                                         " not sent; the first: " + tally.first_error);
  }
  if (!mark_error.empty()) throw Failure(kFailed, mark_error);
  return bulk.no_verify ? kDone : report(context, compare(session, bulk, pairs), After::kDoing);
}

int run_verify(const Context& context, const BulkOptions& bulk) {
  Pairs pairs = read_pairs();
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open();
  return report(context, compare(session, bulk, pairs), After::kAsking);
}

int run_dump(const Context& context, const BulkOptions& bulk) {
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open_for(bulk.fresh);
  KvRange everything;
  everything.fresh = bulk.fresh;
  everything.service = bulk.service;
  const KvListing listing = read_range(session, everything);
  std::string out;
  for (const auto& [key, entry] : listing.entries) {
    out += pair_line(key, entry.value);
    if (out.size() >= kOutputPartBytes) write_out(std::exchange(out, {}));
  }
  write_out(out);
  std::fprintf(stderr, "raftcs: %zu keys\n", listing.entries.size());
  return kDone;
}

// Adds 1 many times and says how many of them are known to have happened: with the number at the
// end the proof that nothing happened twice and nothing was lost. An interrupt ends the adding, not
// the waiting for answers.
int run_count(const Context& context, const BulkOptions& bulk) {
  catch_interrupts(true);
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open();
  Tally tally;
  Progress progress("counting", bulk.times);
  const auto on_reply = [&](uint64_t, const raftcs::Event& reply) {
    tally.add(reply);
    progress.update(tally.all());
  };
  Pipeline pipeline(session, bulk.service, bulk.window, bulk.rate, on_reply);
  uint64_t sent = 0;
  for (; !interrupted() && (bulk.times == 0 || sent < bulk.times); ++sent) {
    pipeline.submit(sent, pack("incr", bulk.key, 1));
  }
  pipeline.finish();
  progress.finish();
  if (context.json()) {
    print_json({{"done", tally.done},
                {"failed", tally.failed},
                {"unknown", tally.unknown},
                {"unavailable", tally.unavailable},
                {"longest_stall_ms", pipeline.longest_stall_ms()}},
               After::kDoing);
  } else {
    write_out("added " + std::to_string(tally.done) + " times, " + std::to_string(tally.unknown) +
                  " unknown, longest stall " + std::to_string(pipeline.longest_stall_ms()) +
                  " ms\n",
              After::kDoing);
  }
  if (tally.exit_code() != kDone) {
    throw Failure(tally.exit_code(),
                  "kv count: first failure: " + tally.first_error);
  }
  if (sent < bulk.times) throw Failure(kFailed, "kv count: interrupted before the last increment");
  return kDone;
}

using Run = int (*)(const Context&, const BulkOptions&);

CLI::App* add(CLI::App& kv, Context& context, const char* name, const char* text, Run run,
              const std::shared_ptr<BulkOptions>& bulk) {
  CLI::App* command = kv.add_subcommand(name, text);
  command->add_option("-s,--service", bulk->service, "name of the kv service");
  add_number(command, "--window", bulk->window, "operations in flight")
      ->check(CLI::Range(1, 10'000));
  command->callback([&context, run, bulk] {
    context.action = [&context, run, bulk] { return run(context, *bulk); };
  });
  return command;
}

}  // namespace

void add_kv_bulk_commands(CLI::App& kv, Context& context) {
  auto bulk = std::make_shared<BulkOptions>();
  CLI::App* load =
      add(kv, context, "load", "store KEY<TAB>VALUE lines from standard input, then verify them",
          run_load, bulk);
  add_number(load, "--rate", bulk->rate, "maximum commands per second; 0: no limit");
  load->add_option("--mark", bulk->mark, "file to create when half of the replies have arrived")
      ->type_name("FILE");
  load->add_flag("--verify-none", bulk->no_verify, "do not read back and compare");
  add(kv, context, "verify", "compare the store with KEY<TAB>VALUE lines from standard input",
      run_verify, std::make_shared<BulkOptions>());
  auto counting = std::make_shared<BulkOptions>();
  CLI::App* count =
      add(kv, context, "count", "add 1 to a number many times in one session", run_count, counting);
  count->add_option("KEY", counting->key)->required();
  add_number(count, "--times", counting->times, "number of increments; 0: until interrupted")
      ->check(CLI::Range(0, 100'000'000));
  add_number(count, "--rate", counting->rate, "maximum commands per second; 0: no limit");
  auto dumping = std::make_shared<BulkOptions>();
  add_freshness(add(kv, context, "dump", "print all keys as TSV", run_dump, dumping),
                &dumping->fresh);
}

}  // namespace tools
