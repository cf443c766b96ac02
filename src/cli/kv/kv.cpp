// kv.cpp: `raftcs kv`: the reference key-value service, one key at a time.
#include <cstdio>

#include "tools/common/pairs.hpp"
#include "tools/common/text.hpp"
#include "cli/context.hpp"
#include "cli/kv/kv_range.hpp"
#include "raftcs_kv.hpp"
#include "raftcs_msgpack.hpp"

namespace tools {

namespace {

using raftcs::pack;

struct KvOptions {
  std::string service = "kv";
  std::string name;  // of the command
  std::string key;
  std::string value;
  bool value_given = false;
  std::string expected;
  bool expect_absent = false;
  bool remove = false;
  Freshness fresh;
  bool raw = false;
  int64_t delta = 1;
  std::string to;
  bool to_given = false;
  uint64_t limit = 1'000;
};
using KvPtr = std::shared_ptr<KvOptions>;

std::string value_of(const KvOptions& kv) {
  if (kv.value_given) return kv.value;
  return read_in();
}

[[noreturn]] void refuse(const KvOptions& kv, int32_t app_code) {
  const std::string why = app_code == RAFTCS_KV_CODE_COMPARE_FAILED
                              ? "the key does not hold the expected value"
                              : raftcs::KvError::sentence(app_code);
  throw Failure(kFailed, "key \"" + tsv_escape(kv.key) + "\": " + why);
}

// Runs a command. Its answer begins with the key's new version, or with `number` the number it
// made, which is printed.
int run_command(const Context& context, const KvOptions& kv, const std::string& command,
                bool number = false) {
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open();
  raftcs::Event reply = session.submit(kv.service, command, kv.name);
  expect_ok(reply, "kv");
  const bool is_done = reply.app_code() == 0;
  std::string answer;
  if (is_done) answer = std::to_string(std::get<0>(raftcs::unpack<int64_t>(reply.data())));
  if (context.json()) {
    Json document = {{"app_code", reply.app_code()}, {"index", reply.index()}};
    put_bytes(document, "key", kv.key);
    if (is_done) document[number ? "value" : "version"] = answer;
    print_json(document, is_done ? After::kDoing : After::kAsking);
  } else if (is_done && number) {
    write_out(answer + "\n", After::kDoing);
  }
  if (!is_done) refuse(kv, reply.app_code());
  return kDone;
}

int run_get(const Context& context, const KvOptions& kv) {
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open_for(kv.fresh);
  raftcs::Event reply = session.query(kv.service, pack("get", kv.key), kv.fresh);
  expect_ok(reply, "kv get");
  if (reply.app_code() != 0) refuse(kv, reply.app_code());
  const auto [value, version] = raftcs::unpack<std::string, uint64_t>(reply.data());
  if (context.json()) {
    Json document = Json::object();
    put_bytes(document, "key", kv.key);
    put_bytes(document, "value", value);
    document["version"] = version;
    document["index"] = reply.index();
    print_json(document);
  } else {
    write_out(kv.raw ? value : value + "\n");
  }
  return kDone;
}

int run_range(const Context& context, const KvOptions& kv) {
  Session session(context.endpoint_list(), context.timeout_ms);
  session.open_for(kv.fresh);
  KvRange range{kv.service, kv.key, {}, kv.limit, kv.fresh};
  if (kv.to_given) range.to = kv.to;
  const KvListing listing = read_range(session, range);
  std::string out;
  for (const auto& [key, entry] : listing.entries) {
    if (context.json()) {
      Json document = Json::object();
      put_bytes(document, "key", key);
      put_bytes(document, "value", entry.value);
      document["version"] = entry.version;
      out += document.dump() + "\n";
    } else {
      out += pair_line(key, entry.value);
    }
  }
  write_out(out);
  if (listing.has_more) std::fprintf(stderr, "raftcs: there is more; use --limit or kv dump\n");
  return kDone;
}

CLI::App* add(CLI::App& parent, const char* name, const char* text, const KvPtr& kv) {
  CLI::App* command = parent.add_subcommand(name, text);
  command->add_option("-s,--service", kv->service, "name of the kv service");
  return command;
}

void finish(CLI::App* command, Context& context, std::function<int()> action) {
  command->callback([&context, action] { context.action = action; });
}

void add_writes(CLI::App& parent, Context& context) {
  for (const char* name : {"put", "append"}) {
    auto kv = std::make_shared<KvOptions>();
    bool is_put = std::string(name) == "put";
    CLI::App* command = add(parent, name, is_put ? "set a value" : "append to a value", kv);
    add_name(command, &kv->name);
    command->add_option("KEY", kv->key)->required();
    CLI::Option* value = command->add_option("VALUE", kv->value, "default: standard input");
    finish(command, context, [&context, kv, value, name] {
      kv->value_given = value->count() > 0;
      std::string bytes = value_of(*kv);
      return run_command(context, *kv,
                         pack(name, kv->key, bytes));
    });
  }
  auto del = std::make_shared<KvOptions>();
  CLI::App* command = add(parent, "del", "delete a key", del);
  add_name(command, &del->name);
  command->add_option("KEY", del->key)->required();
  finish(command, context,
         [&context, del] { return run_command(context, *del, pack("del", del->key)); });

  auto incr = std::make_shared<KvOptions>();
  command = add(parent, "incr", "increment a number and print the result", incr);
  add_name(command, &incr->name);
  command->add_option("KEY", incr->key)->required();
  add_number(command, "DELTA,--by", incr->delta, "default: 1; --by=-5 subtracts");
  finish(command, context, [&context, incr] {
    return run_command(context, *incr, pack("incr", incr->key, incr->delta), true);
  });
}

void add_cas(CLI::App& parent, Context& context) {
  auto kv = std::make_shared<KvOptions>();
  CLI::App* command =
      add(parent, "cas", "compare and swap: set a key only if it has the expected value", kv);
  add_name(command, &kv->name);
  command->add_option("KEY", kv->key)->required();
  CLI::Option* expected = command->add_option("--expect", kv->expected, "the expected value");
  command->add_flag("--absent", kv->expect_absent, "the key must not exist")->excludes(expected);
  CLI::Option* value = command->add_option("--value", kv->value, "the new value");
  command->add_flag("--remove", kv->remove, "delete the key instead")->excludes(value);
  finish(command, context, [&context, kv, expected, value] {
    if (expected->count() == 0 && !kv->expect_absent) {
      throw Failure(kUsage, "kv cas: specify the expected value: --expect TEXT or --absent");
    }
    if (value->count() == 0 && !kv->remove) {
      throw Failure(kUsage, "kv cas: specify what to write: --value TEXT or --remove");
    }
    using Maybe = std::optional<std::string>;
    return run_command(context, *kv,
                       pack("cas", kv->key, kv->expect_absent ? Maybe() : Maybe(kv->expected),
                               kv->remove ? Maybe() : Maybe(kv->value)));
  });
}

void add_reads(CLI::App& parent, Context& context) {
  auto get = std::make_shared<KvOptions>();
  CLI::App* command = add(parent, "get", "read a value (linearizable)", get);
  command->add_option("KEY", get->key)->required();
  add_freshness(command, &get->fresh);
  command->add_flag("--raw", get->raw, "print only the value, without a newline");
  finish(command, context, [&context, get] { return run_get(context, *get); });

  auto range = std::make_shared<KvOptions>();
  command = add(parent, "range", "list the keys from FROM up to, but excluding, TO", range);
  command->add_option("FROM", range->key, "default: the first key");
  CLI::Option* to = command->add_option("TO", range->to, "default: no upper bound");
  add_number(command, "--limit", range->limit)->check(CLI::Range(1, 1'000'000));
  add_freshness(command, &range->fresh);
  finish(command, context, [&context, range, to] {
    range->to_given = to->count() > 0;
    return run_range(context, *range);
  });
}

}  // namespace

void add_kv_commands(CLI::App& app, Context& context) {
  CLI::App* kv = app.add_subcommand("kv", "use the key-value service");
  kv->require_subcommand(1);
  add_writes(*kv, context);
  add_cas(*kv, context);
  add_reads(*kv, context);
  add_kv_watch_command(*kv, context);
  add_kv_bulk_commands(*kv, context);
}

}  // namespace tools
