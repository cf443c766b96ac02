// Table services on whole nodes in virtual time, with the real evaluator and runtime.
//
// Each call appends a row with the state that it has read and a random new state. Methods fail,
// crash, hang and change version; nodes are killed and cut off; clients resend and give up. The
// oracle: each accepted call has read exactly the state that the accepted call before it wrote.
// RAFTCS_TABLE_SEEDS sets the number of seeds.
#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <set>

#include "base/check.hpp"
#include "support/node_harness.hpp"
#include "tables/runtime.hpp"
#include "wire/command_name.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using tables::BatchResult;
using tables::In;
using tables::Out;

std::string integer(int64_t value) {
  std::string packed;
  return Out(&packed).integer(value), packed;
}

struct Link {
  int64_t op, read, wrote;  // op 0: a timer or a hook
};

// One version of the service's code. A worker's loss is simulated: its results are discarded.
class ChainCode final : public tables::Code, public std::enable_shared_from_this<ChainCode> {
 public:
  ChainCode(Prng& random, const double& trouble, bool is_second)
      : random_(random),
        trouble_(trouble),
        tables_{is_second ? "log: int -> {link: list[int], extra: int = 7}"
                          : "log: int -> {link: list[int]}",
                nullptr} {
    definition = tables::parse_definition(tables::definition_text(service_)).value();
    label = is_second ? "second" : "first";
  }

  Result<std::unique_ptr<tables::Worker>> start_worker() override {
    if (random_.chance(trouble_)) return Status(RAFTCS_ERR_PLUGIN_LOAD, "no process");
    return std::unique_ptr<tables::Worker>(std::make_unique<SimWorker>(shared_from_this()));
  }

 private:
  struct SimWorker final : tables::Worker {
    explicit SimWorker(std::shared_ptr<ChainCode> of)
        : code(std::move(of)), runtime("org.test.chain", code->service_) {}
    BatchResult run(const tables::Batch& batch, const tables::Pinned& applied) override {
      size_t running = 0;
      code->loss_ = BatchResult::Loss::none;
      auto results = runtime.run(batch, applied->tree(), [&](size_t i) {
        if (i > 0 && (code->loss_ != BatchResult::Loss::none || code->random_.chance(0.1)))
          return false;
        return running = i, true;
      });
      if (code->loss_ == BatchResult::Loss::none) return {std::move(results)};
      return {{}, code->loss_, "lost", running};
    }
    std::shared_ptr<ChainCode> code;
    tables::Runtime runtime;
  };

  static std::string_view link_at(raftcs_txn_t* txn, int64_t place) {
    const std::string key = integer(place);
    raftcs_packed_t row{};
    if (txn->get(txn, 0, key.data(), key.size(), &row) != RAFTCS_OK) return {};
    In in({static_cast<const char*>(row.data), row.len});
    return in.map(), in.text(), in.value();
  }
  static int64_t state(raftcs_txn_t* txn, uint64_t* count) {
    txn->count(txn, 0, count);
    In link(link_at(txn, static_cast<int64_t>(*count) - 1));
    link.array(), link.values(2);
    return link->read_int("", 0, INT64_MAX);
  }
  static raftcs_status_t append(raftcs_txn_t* txn, int64_t op) {
    ChainCode& code = *static_cast<ChainCode*>(txn->context);
    Prng& random = code.random_;
    uint64_t count = 0;
    const int64_t read = state(txn, &count), wrote = static_cast<int64_t>(random.next() >> 1);
    const std::string key = integer(static_cast<int64_t>(count)), result = integer(wrote);
    std::string row;
    Out(&row).map(1).text("link").array(3).integer(op).integer(read).integer(wrote);
    if (op == 0 || !random.chance(0.1)) {
      txn->put(txn, 0, key.data(), key.size(), row.data(), row.size());
      if (op != 0) txn->reply(txn, result.data(), result.size());
    } else {
      const std::string text = std::to_string(read);
      txn->refuse(txn, 1, text.data(), text.size());
    }
    if (op != 0 && random.chance(0.1)) txn->set_timer(txn, "t", 1, RAFTCS_TIMER_AFTER, 20);
    if (op != 0 && random.chance(0.1)) txn->push(txn, txn->session, result.data(), result.size());
    if (random.chance(code.trouble_))
      code.loss_ = random.chance(0.7) ? BatchResult::Loss::crash : BatchResult::Loss::timeout;
    if (random.chance(2 * code.trouble_)) throw std::runtime_error("thrown");
    return RAFTCS_OK;
  }
  static raftcs_status_t step(raftcs_txn_t* txn) {
    return append(txn, raftcs_unpack_int(txn->arguments[0]));
  }
  static raftcs_status_t task(raftcs_txn_t* txn) { return append(txn, 0); }
  static raftcs_status_t peek(raftcs_txn_t* txn) {
    uint64_t count = 0;
    const std::string result = integer(state(txn, &count));
    return txn->reply(txn, result.data(), result.size());
  }
  static raftcs_status_t dump(raftcs_txn_t* txn) {
    uint64_t count = 0;
    txn->count(txn, 0, &count);
    std::string all;
    Out out(&all);
    out.array(count);
    for (uint64_t i = 0; i < count; ++i) out.raw(link_at(txn, static_cast<int64_t>(i)));
    return txn->reply(txn, all.data(), all.size());
  }

  static constexpr raftcs_table_method_t kMethods[] = {{"command step(op: int) -> int", &step},
                                                       {"query peek() -> int", &peek},
                                                       {"query dump() -> list[list[int]]", &dump},
                                                       {"timer", &task},
                                                       {"session_end", &task},
                                                       {nullptr, nullptr}};
  Prng& random_;
  const double& trouble_;
  const char* const tables_[2];
  const raftcs_table_service_t service_{sizeof service_, 0, tables_, kMethods, this, nullptr, 0};
  BatchResult::Loss loss_ = BatchResult::Loss::none;
};

const raftcs_sm_type_t kChainType = [] {
  raftcs_sm_type_t type{};
  type.struct_size = sizeof type;
  type.flags = RAFTCS_SM_TABLES;
  type.id = "org.test.chain";
  type.apply_version_min = type.apply_version_max = 1;
  return type;
}();

struct Tally {
  uint64_t applied = 0, failed = 0, refused = 0, pushes = 0, tasks = 0;
};

class Simulation {
 public:
  Simulation(uint64_t seed, Tally& tally) : random_(seed), tally_(tally) {}

  void run() {
    for (int ms = 0; ms < 2500; ms += 2) {
      cause_faults();
      advance(true);
    }
    trouble_ = 0;
    for (uint64_t id = 1; id <= 3; ++id) {
      cluster_.isolate(id, false), cluster_.hold_apply(id, false);
      if (!cluster_.up(id)) cluster_.start(id);
    }
    const auto is_done = [](const User& user) { return user.pending.empty(); };
    for (int ms = 0; ms < 20'000 && !std::all_of(users_.begin(), users_.end(), is_done); ms += 2)
      advance(false);
    ASSERT_TRUE(std::all_of(users_.begin(), users_.end(), is_done));
    check(read_log());
  }

 private:
  struct Lane {
    tables::WorkerSlot slot;
    std::deque<server::RunTables> jobs;
    std::optional<server::TablesRan> done;
    Mono done_at;
  };
  struct Host {
    ServiceNum service;
    Lane lanes[2];
  };
  struct Sent {
    int64_t op;
    std::string service;
  };
  struct User {
    uint64_t secret = 0, node = 0, next_id = 1;
    Uuid session;
    std::optional<TestClient> link;
    Mono resend_at;
    std::map<uint64_t, Sent> pending;
    std::map<uint64_t, Index> applied_at;  // of the commands without an idempotency key
  };

  void deploy(uint64_t id) {
    const auto code = std::make_shared<ChainCode>(random_, trouble_, random_.chance(0.5));
    cluster_.node(id).table_done({hosts_[id].service, server::CodeLoaded{code}}, cluster_.now());
  }

  void run_workers(uint64_t id) {
    Host& host = hosts_[id];
    for (server::TableJob& job : cluster_.take_table_jobs(id)) {
      host.service = job.service;
      if (auto* run = std::get_if<server::RunTables>(&job.what))
        host.lanes[static_cast<int>(run->job.role)].jobs.push_back(std::move(*run));
      else
        deploy(id);
    }
    for (Lane& lane : host.lanes) {
      if (lane.done && cluster_.now() >= lane.done_at)
        cluster_.node(id).table_done({host.service, *std::exchange(lane.done, {})}, cluster_.now());
      for (; !lane.done && !lane.jobs.empty(); lane.jobs.pop_front()) {
        const server::RunTables& run = lane.jobs.front();
        if (auto result = lane.slot.run(run.job))
          lane.done = {run.epoch, run.job.role, std::move(*result)};
        lane.done_at = cluster_.now() + (random_.chance(0.02) ? 100 * kMs : 0);
      }
    }
  }

  void cause_faults() {
    const uint64_t id = random_.between(1, 3);
    const bool leads = cluster_.up(id) && cluster_.node(id).serving();
    if (!cluster_.up(id)) {
      if (random_.chance(0.05)) cluster_.start(id);
    } else if (random_.chance(leads ? 0.003 : 0.001)) {
      cluster_.kill(id);
      hosts_.erase(id);
    } else if (random_.chance(0.02) && hosts_[id].service) {
      deploy(id);
    } else if (random_.chance(0.05)) {
      cluster_.isolate(id, random_.chance(0.06));
      cluster_.hold_apply(id, random_.chance(0.2));
    } else if (leads && random_.chance(0.005)) {
      cluster_.node(id).admin(1 << 30, "transfer", "{}", cluster_.now());
    }
  }

  void send(User& user, uint64_t id) {
    const Sent& sent = user.pending.at(id);
    std::string call;
    Out(&call).array(2).text("step").integer(sent.op);
    const sim::LedgerOp other{1, static_cast<uint32_t>(user.secret), id};
    user.link->send(wire::Request{
        1, RequestId(id), RequestId(user.pending.begin()->first), sent.service,
        sent.service == "ledger" ? Bytes::copy(&other, sizeof other) : Bytes::copy(call)});
  }

  // Two sessions may send the same call under the same idempotency key.
  void submit(User& user) {
    const bool repeats = !keyed_.empty() && random_.chance(0.1);
    const int64_t op = repeats ? *keyed_.rbegin() : ++ops_;
    if (!repeats && random_.chance(0.2)) keyed_.insert(op);
    user.pending[user.next_id] = {op, keyed_.contains(op)
                                          ? wire::join_name("chain", 0, std::to_string(op))
                                      : random_.chance(0.15) ? "ledger"
                                                             : "chain"};
    send(user, user.next_id++);
  }

  void receive(User& user) {
    for (wire::ServerMessage& message : cluster_.take(user.link->conn())) {
      if (const auto* created = std::get_if<wire::SessionCreated>(&message)) {
        user.session = created->session;
      } else if (const auto* response = std::get_if<wire::Response>(&message)) {
        answered(user, *response);
      } else if (const auto* error = std::get_if<wire::RequestError>(&message)) {
        if (error->status != RAFTCS_ERR_PLUGIN_FAILED) continue;
        if (const auto sent = user.pending.extract(error->id.value); sent && ++tally_.failed)
          not_applied_.insert(sent.mapped().op);
      } else if (const auto* query = std::get_if<wire::QueryResponse>(&message)) {
        if (query->status == RAFTCS_OK) seen_.insert(number_in(query->result));
      } else if (const auto* push = std::get_if<wire::Push>(&message); push && ++tally_.pushes) {
        seen_.insert(number_in(push->payload));
      }
    }
  }

  static int64_t number_in(const Bytes& value) {
    return In(value.view())->read_int("", 0, INT64_MAX);
  }

  void answered(User& user, const wire::Response& response) {
    const auto sent = user.pending.extract(response.id.value);
    if (!sent) return;
    const int64_t op = sent.mapped().op;
    if (!keyed_.contains(op)) user.applied_at[response.id.value] = response.index;
    if (sent.mapped().service == "ledger") return;
    if (response.app_code != 0) {
      ++tally_.refused;
      refused_.insert(op);
      seen_.insert(std::stoll(response.result.str()));
      return;
    }
    const int64_t result = number_in(response.result);
    EXPECT_EQ(results_.emplace(op, result).first->second, result) << "op " << op;
  }

  void retire(User& user) {
    Index previous;
    for (const auto& [id, index] : user.applied_at)
      EXPECT_LE(std::exchange(previous, index), index) << "request " << id << " was reordered";
    user.link.reset();
    user.pending.clear(), user.applied_at.clear();
    user.session = {}, user.secret = ++secrets_, user.node = 0, user.next_id = 1;
  }

  void act(User& user, uint64_t leader, bool is_active) {
    if (user.link) receive(user);
    if (user.secret == 0) retire(user);
    if (leader == 0) return;
    if (user.node != leader || cluster_.now() >= user.resend_at || random_.chance(0.003)) {
      user.node = leader;
      user.link.emplace(cluster_, leader);
      user.resend_at = cluster_.now() + 300 * kMs;
      if (user.session.is_zero()) return user.link->ask_create(1, user.secret, 60'000);
      user.link->send(wire::ContinueSession{
          1, cluster_.next_nonce(), user.session, TestClient::proof_of(user.secret), {}, {}});
      for (const auto& [id, sent] : user.pending) send(user, id);
    }
    if (!is_active || user.session.is_zero()) return;
    if (user.pending.size() < 12 && random_.chance(0.15))
      for (uint64_t n = random_.between(1, 3); n > 0; --n) submit(user);
    if (random_.chance(0.05))
      user.link->send(
          wire::Query{0, 1, "chain", Bytes::copy("\x91\xa4peek"), wire::Consistency::stale});
    if (random_.chance(0.004)) {  // with commands in flight
      user.link->send(wire::CloseSession{1});
      retire(user);
    }
  }

  uint64_t leader() {
    for (uint64_t id = 1; id <= 3; ++id)
      if (cluster_.up(id) && cluster_.node(id).serving() &&
          cluster_.node(id).raft().has_quorum_contact(cluster_.now()))
        return id;
    return 0;
  }

  void advance(bool is_active) {
    for (uint64_t id = 1; id <= 3; ++id)
      if (cluster_.up(id)) run_workers(id);
    const uint64_t serving = leader();
    for (User& user : users_) act(user, serving, is_active);
    cluster_.run(2 * kMs);
  }

  std::vector<Link> read_log() {
    std::optional<wire::QueryResponse> reply;
    for (int attempt = 0; attempt < 50 && (!reply || reply->status != RAFTCS_OK); ++attempt) {
      TestClient reader(cluster_, random_.between(1, 3));
      reader.send(wire::Query{0, 1, "chain",
                              Bytes::copy("\x91\xa4"
                                          "dump")});
      for (int n = 0; n < 200 && !(reply = reader.last<wire::QueryResponse>()); ++n) advance(false);
    }
    In in(reply.value().result.view());
    std::vector<Link> log(in.array());
    const auto next = [&in] { return in->read_int("", 0, INT64_MAX); };
    for (Link& link : log) in.array(), link = {next(), next(), next()};
    return log;
  }

  void check(const std::vector<Link>& log) {
    for (User& user : users_) retire(user);
    std::map<int64_t, int64_t> written;
    std::set<int64_t> states{0};
    int64_t state = 0;
    for (const Link& link : log) {
      ASSERT_EQ(link.read, std::exchange(state, link.wrote)) << "op " << link.op;
      states.insert(state);
      if (link.op == 0 && ++tally_.tasks) continue;
      ASSERT_TRUE(written.emplace(link.op, state).second) << "op " << link.op << " ran twice";
      ASSERT_FALSE(refused_.contains(link.op)) << "op " << link.op;
      ASSERT_TRUE(keyed_.contains(link.op) || !not_applied_.contains(link.op)) << "op " << link.op;
      ++tally_.applied;
    }
    for (const auto& [op, result] : results_) ASSERT_EQ(written[op], result) << "op " << op;
    for (const int64_t value : seen_) ASSERT_TRUE(states.contains(value)) << "never committed";
    for (uint64_t id = 1; id <= 3; ++id)
      ASSERT_NE(cluster_.node(id).info().health.code(), RAFTCS_ERR_CORRUPT);
  }

  Prng random_;
  Tally& tally_;
  double trouble_ = 0.01;
  NodeHarness cluster_{3,
                       [](server::Options& options) {
                         options.heartbeat_ns = 20 * kMs;
                         options.election_timeout_ns = 100 * kMs;
                         options.snapshot_entries = 150;
                         options.trailing_entries = 10;
                       },
                       {&kChainType}};
  std::map<uint64_t, Host> hosts_;
  std::array<User, 3> users_;
  int64_t ops_ = 0;
  uint64_t secrets_ = 0;
  std::map<int64_t, int64_t> results_;
  std::set<int64_t> keyed_, refused_, not_applied_, seen_;
};

TEST(TableSimulation, EachAcceptedCallHasReadTheCommittedStateBeforeIt) {
  const char* wanted = std::getenv("RAFTCS_TABLE_SEEDS");
  const unsigned long failed_checks = check_failures();
  Tally tally;
  for (uint64_t seed = 1; seed <= (wanted != nullptr ? std::stoull(wanted) : 8); ++seed) {
    Simulation(seed, tally).run();
    ASSERT_EQ(check_failures(), failed_checks) << first_check_failure() << ", seed " << seed;
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
  EXPECT_GT(tally.applied, 1000u);
  for (const uint64_t count : {tally.failed, tally.refused, tally.pushes, tally.tasks})
    EXPECT_GT(count, 20u);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
