// sim_feed.cpp: see sim_feed.hpp.
#include "sim/sim_feed.hpp"

#include "sim/sim_world.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::sim {
namespace {

constexpr uint64_t kFeedHolder = 77;
constexpr DurationNs kFeedPollNs = 60 * kNsPerMs, kFeedPatienceNs = 2 * kNsPerSecond;

std::map<std::string_view, std::string_view> fields_of_map(tables::In* in) {
  std::map<std::string_view, std::string_view> fields;
  for (uint32_t left = in->map(); left > 0; --left) {
    const std::string_view name = in->text();
    fields[name] = in->value();
  }
  return fields;
}

uint64_t packed_natural(std::string_view packed) {
  return tables::In(packed)->read_uint("", UINT64_MAX);
}

}  // namespace

// The repair rewrites a row as it is, so the other oracles still know the state.
Bytes SimFeed::draw_command() {
  Prng& random = world_.random;
  const std::optional<ServiceNum> followed = service();
  std::string call(tables::kToolMark);
  tables::Out out(&call);
  if (followed && oracle_.has_feed(*followed) && random.chance(0.6))
    out.array(5).text("set").text("slots").natural(random.below(4)).boolean(false).map(0);
  else if (cluster_.p_.quota_bytes > 0)
    out.array(2).text("feed").natural(random.chance(0.1) ? 0 : 1024 * random.between(4, 7));
  else
    out.array(2).text("feed").natural(random.chance(0.1) ? 0 : 4096 << 2 * random.below(4));
  return Bytes::adopt(std::move(call));
}

std::optional<ServiceNum> SimFeed::service() const {
  for (const auto& [num, name] : cluster_.model_.table_services())
    if (name == chain_name(0)) return num;
  return std::nullopt;
}

bool SimFeed::is_waiting() const {
  if (!call_) return false;
  const SimClient& client = cluster_.clients_[call_->client];
  return client.engine != nullptr && client.life == call_->life;
}

void SimFeed::step() {
  if (is_stopped_) return;
  if (!is_waiting()) ask();
  // A long pause lets a small feed drop what the copy lacks.
  cluster_.after((world_.random.chance(0.03) ? 20 : 1) * kFeedPollNs, [this] { step(); });
}

void SimFeed::ask() {
  const auto c = static_cast<uint32_t>(world_.random.below(cluster_.clients_.size()));
  const SimClient& client = cluster_.clients_[c];
  if (client.engine == nullptr || client.paused_until > cluster_.now_) return;
  for (const WorkSession& s : client.sessions) {
    if (s.closing) continue;
    client::Engine::Call call;
    call.kind = client::Engine::Call::Kind::query;
    call.session = s.handle;
    call.op_id = ++cluster_.next_op_;
    call.service = chain_name(0);
    call.payload = Bytes::adopt(next_query());
    call.deadline = cluster_.time_of(c) + kFeedPatienceNs;
    call_ = Call{call.op_id, c, client.life, s.handle};
    operations_.insert(call.op_id);
    client.engine->call(std::move(call), cluster_.time_of(c));
    return cluster_.drive_client(c);
  }
}

std::string SimFeed::next_query() const {
  std::string call(tables::kToolMark);
  tables::Out out(&call);
  if (phase_ == Phase::following) {
    out.array(4).text("changes").text(position_).natural(0).raw(tables::kNil);
  } else if (phase_ == Phase::listing || phase_ == Phase::releasing) {
    out.array(2).text(phase_ == Phase::listing ? "list" : "release").natural(kFeedHolder);
  } else {
    out.array(10).text("read").natural(kFeedHolder).natural(number_);
    out.text(phase_ == Phase::reading_last ? "last" : "slots");
    out.raw(tables::kNil).raw(tables::kNil).raw(tables::kNil).boolean(false).bytes("").natural(9);
  }
  return call;
}

bool SimFeed::take(const client::Event& e) {
  if (operations_.erase(e.op_id) == 0) return false;
  if (!call_ || call_->op_id != e.op_id) return true;
  call_.reset();
  if (e.status != RAFTCS_OK) return true;
  tables::In reply(e.data.view());
  const bool is_gone = e.app_code == -RAFTCS_ERR_EVICTED;
  if (e.app_code != 0 && phase_ == Phase::following) {
    const uint64_t feed_id = std::stoull(position_, nullptr, 16);
    if (!is_gone) cluster_.fail("the change feed refused a position that it has given");
    if (!oracle_.may_be_gone(service().value_or(ServiceNum()), feed_id, number_))
      cluster_.fail("the change feed had room for all changes after the gone position " +
                    position_);
    cluster_.hit("a position in a change feed was gone");
  }
  if (e.app_code != 0)
    phase_ = Phase::listing;
  else if (phase_ == Phase::listing)
    listed(&reply);
  else if (phase_ == Phase::releasing)
    phase_ = Phase::following;
  else if (phase_ == Phase::following)
    read_changes(&reply);
  else
    read_rows(&reply);
  return true;
}

void SimFeed::listed(tables::In* reply) {
  const auto listing = fields_of_map(reply);
  if (listing.at("feed") == tables::kNil) return;
  tables::In feed(listing.at("feed"));
  position_ = tables::In(fields_of_map(&feed).at("position")).text();
  number_ = packed_natural(listing.at("state"));
  copy_ = {};
  phase_ = Phase::reading_last;
}

void SimFeed::read_rows(tables::In* reply) {
  const bool is_last = phase_ == Phase::reading_last;
  reply->array();
  for (uint32_t left = reply->array(); left > 0; --left) {
    reply->array();
    const std::string_view key = reply->value();
    set_row(is_last ? "last" : "slots", key, reply->value());
  }
  phase_ = is_last ? Phase::reading_slots : Phase::releasing;
  if (!is_last) check_copy();
}

// The simulator's transactions are too small to be split over pages.
void SimFeed::read_changes(tables::In* reply) {
  const auto page = fields_of_map(reply);
  std::vector<TableOracle::RowChange> received;
  tables::In changes(page.at("changes"));
  for (uint32_t left = changes.array(); left > 0; --left) {
    changes.array();
    const uint64_t number = changes->read_uint("", UINT64_MAX);
    received.emplace_back(number, changes.text());
    const std::string_view table = changes.text(), key = changes.value();
    set_row(table, key, changes.value());
  }
  position_ = tables::In(page.at("position")).text();
  const uint64_t before = std::exchange(number_, std::stoull(position_.substr(17)));
  if (!received.empty()) cluster_.hit("a change feed delivered changes");
  if (received != oracle_.changes_between(service().value_or(ServiceNum()), before, number_))
    cluster_.fail("the change feed has other changes than the transactions from " +
                  std::to_string(before + 1) + " to " + std::to_string(number_));
  check_copy();
}

void SimFeed::set_row(std::string_view table, std::string_view key, std::string_view row) {
  const ChainRun* run = world_.marked_in(row);
  const uint64_t mark = run != nullptr ? run->number : 0;
  if (table == "last") copy_.last = mark;
  if (table == "slots") copy_.slots.at(packed_natural(key)) = mark;
}

void SimFeed::check_copy() {
  if (copy_ != oracle_.state_after(service().value_or(ServiceNum()), number_))
    cluster_.fail("a followed copy is not the state after transaction " + std::to_string(number_));
}

std::string SimFeed::unfinished() {
  const std::optional<ServiceNum> followed = service();
  if (is_stopped_ || !followed || !oracle_.has_feed(*followed)) return {};
  const bool is_current =
      phase_ == Phase::following && oracle_.changes_between(*followed, number_, UINT64_MAX).empty();
  return is_current ? "" : " the followed copy lacks changes;";
}

void SimFeed::stop() {
  is_stopped_ = true;
  if (!call_ || !is_waiting()) return;
  const Call call = *call_;
  cluster_.clients_[call.client].engine->cancel(call.handle, call.op_id,
                                                cluster_.time_of(call.client));
  cluster_.drive_client(call.client);
}

}  // namespace raftcs::sim
