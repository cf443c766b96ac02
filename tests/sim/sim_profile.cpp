// sim_profile.cpp: what a seed runs.
//
// All fields of a profile are in one table, so that each can be printed, set from the command
// line and switched off when a failing seed is made smaller.
#include <algorithm>
#include <charconv>
#include <sstream>
#include <variant>

#include "sim/sim_cluster.hpp"
#include "sim/sim_priorities.hpp"

namespace raftcs::sim {
namespace {

using Numbers = std::set<uint64_t>;
using Member = std::variant<uint32_t Profile::*, uint64_t Profile::*, int64_t Profile::*,
                            double Profile::*, bool Profile::*, Numbers Profile::*>;
struct Field {
  const char* name;
  Member member;
};

constexpr Field kFields[] = {
    {"nodes", &Profile::nodes},
    {"witness", &Profile::witness},
    {"clients", &Profile::clients},
    {"sessions", &Profile::sessions},
    {"ops", &Profile::ops},
    {"window", &Profile::window},
    {"fault_phase_ns", &Profile::fault_phase_ns},
    {"delay_mean_ns", &Profile::delay_mean_ns},
    {"disk_mean_ns", &Profile::disk_mean_ns},
    {"fault_gap_ms", &Profile::fault_gap_ms},
    {"loss", &Profile::loss},
    {"duplicate", &Profile::duplicate},
    {"reorder", &Profile::reorder},
    {"crashes", &Profile::crashes},
    {"torn_writes", &Profile::torn_writes},
    {"partitions", &Profile::partitions},
    {"pauses", &Profile::pauses},
    {"skewed_clocks", &Profile::skewed_clocks},
    {"client_cuts", &Profile::client_cuts},
    {"transfers", &Profile::transfers},
    {"leases", &Profile::leases},
    {"stops", &Profile::stops},
    {"drains", &Profile::drains},
    {"asked_snapshots", &Profile::asked_snapshots},
    {"clock_jumps", &Profile::clock_jumps},
    {"disk_errors", &Profile::disk_errors},
    {"disk_full", &Profile::disk_full},
    {"bad_starts", &Profile::bad_starts},
    {"plugin_faults", &Profile::plugin_faults},
    {"upgrades", &Profile::upgrades},
    {"services", &Profile::services},
    {"ordered_metadata", &Profile::ordered_metadata},
    {"slow_disks", &Profile::slow_disks},
    {"corruption", &Profile::corruption},
    {"foreigners", &Profile::foreigners},
    {"holds", &Profile::holds},
    {"vote_storms", &Profile::vote_storms},
    {"leader_hops", &Profile::leader_hops},
    {"stale_queues", &Profile::stale_queues},
    {"power_cuts", &Profile::power_cuts},
    {"wipes", &Profile::wipes},
    {"early_wipe", &Profile::early_wipe},
    {"readmits", &Profile::readmits},
    {"rollbacks", &Profile::rollbacks},
    {"empty_disks", &Profile::empty_disks},
    {"copies", &Profile::copies},
    {"bit_rot", &Profile::bit_rot},
    {"live_rot", &Profile::live_rot},
    {"client_deaths", &Profile::client_deaths},
    {"silent_deaths", &Profile::silent_deaths},
    {"closes", &Profile::closes},
    {"takeovers", &Profile::takeovers},
    {"client_pauses", &Profile::client_pauses},
    {"client_skew", &Profile::client_skew},
    {"frail", &Profile::frail},
    {"hostile", &Profile::hostile},
    {"frail_timeout_ms", &Profile::frail_timeout_ms},
    {"churn", &Profile::churn},
    {"spares", &Profile::spares},
    {"late_witness", &Profile::late_witness},
    {"batch_bytes", &Profile::batch_bytes},
    {"batch_commands", &Profile::batch_commands},
    {"append_bytes", &Profile::append_bytes},
    {"requests_max", &Profile::requests_max},
    {"election_ms", &Profile::election_ms},
    {"spare_ms", &Profile::spare_ms},
    {"appends_max", &Profile::appends_max},
    {"append_entries", &Profile::append_entries},
    {"disk_reserve", &Profile::disk_reserve},
    {"chunk_bytes", &Profile::chunk_bytes},
    {"trailing_entries", &Profile::trailing_entries},
    {"absent_bytes", &Profile::absent_bytes},
    {"snapshot_entries", &Profile::snapshot_entries},
    {"segment_bytes", &Profile::segment_bytes},
    {"skip", &Profile::skip},
    {"planted", &Profile::planted},
    {"payloads", &Profile::payloads},
    {"stale_queries", &Profile::stale_queries},
    {"own_writes", &Profile::own_writes},
    {"nearest_reads", &Profile::nearest_reads},
    {"bounded_reads", &Profile::bounded_reads},
    {"client_islands", &Profile::client_islands},
    {"walls", &Profile::walls},
    {"payload_max", &Profile::payload_max},
    {"uneven_limits", &Profile::uneven_limits},
    {"reply_bytes", &Profile::reply_bytes},
    {"push_bytes", &Profile::push_bytes},
    {"inflight_bytes", &Profile::inflight_bytes},
    {"snapshot_log_bytes", &Profile::snapshot_log_bytes},
    {"ballast_bytes", &Profile::ballast_bytes},
    {"result_bytes", &Profile::result_bytes},
    {"piece_bytes", &Profile::piece_bytes},
    {"pushes_max", &Profile::pushes_max},
    {"quiet_work", &Profile::quiet_work},
    {"replicas", &Profile::replicas},
    {"replica_faults", &Profile::replica_faults},
    {"corrupt_files", &Profile::corrupt_files},
    {"scrubbing", &Profile::scrubbing},
    {"engines", &Profile::engines},
    {"direct_reads", &Profile::direct_reads},
    {"time_of_day", &Profile::time_of_day},
    {"link_bytes_per_second", &Profile::link_bytes_per_second},
    {"priorities", &Profile::priorities},
    {"slow_starts", &Profile::slow_starts},
    {"tables", &Profile::tables},
    {"hooks", &Profile::hooks},
    {"method_faults", &Profile::method_faults},
    {"worker_faults", &Profile::worker_faults},
    {"code_changes", &Profile::code_changes},
    {"field_drops", &Profile::field_drops},
    {"feed", &Profile::feed},
    {"imports", &Profile::imports},
    {"indexes", &Profile::indexes},
    {"tiny_limits", &Profile::tiny_limits},
    {"pressure", &Profile::pressure},
    {"quota_bytes", &Profile::quota_bytes},
};

constexpr uint64_t kNumbersMax = 100'000;

template <class T>
bool read(const std::string& text, T* value) {
  double number = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number < 0) return false;
  *value = static_cast<T>(number);
  return true;
}

// "1-4,7"; "0" is none.
bool read(const std::string& text, Numbers* value) {
  Numbers numbers;
  const char* at = text.data();
  const char* const end = at + text.size();
  auto number = [&](uint64_t* out) {
    auto [after, error] = std::from_chars(at, end, *out);
    at = after;
    return error == std::errc() && *out <= kNumbersMax;
  };
  for (;; ++at) {
    uint64_t first = 0;
    if (!number(&first)) return false;
    uint64_t last = first;
    if (at != end && *at == '-' && (++at, !number(&last))) return false;
    if (last < first) return false;
    for (; first <= last; ++first) numbers.insert(first);
    if (at == end) break;
    if (*at != ',') return false;
  }
  numbers.erase(0);
  *value = std::move(numbers);
  return true;
}

template <class T>
void write(std::ostream& out, const T& value) {
  out << value;
}

void write(std::ostream& out, const Numbers& value) {
  if (value.empty()) out << 0;
  for (auto it = value.begin(); it != value.end();) {
    const uint64_t first = *it;
    uint64_t last = first;
    while (++it != value.end() && *it == last + 1) ++last;
    out << (first == *value.begin() ? "" : ",") << first;
    if (last > first) out << "-" << last;
  }
}

// Logarithmic: as often between 30 and 60 as between 480 and 960.
uint64_t draw_gap_ms(Prng* r, uint64_t octaves) {
  const uint64_t low = uint64_t{30} << r->below(octaves);
  return r->between(low, 2 * low);
}

// What goes wrong in a calm seed: one thing, and often.
constexpr bool Profile::*kAlone[] = {
    &Profile::crashes,       &Profile::torn_writes,     &Profile::partitions,
    &Profile::pauses,        &Profile::skewed_clocks,   &Profile::client_cuts,
    &Profile::transfers,     &Profile::reorder,         &Profile::disk_errors,
    &Profile::disk_full,     &Profile::slow_disks,      &Profile::corruption,
    &Profile::foreigners,    &Profile::holds,           &Profile::vote_storms,
    &Profile::leader_hops,   &Profile::power_cuts,      &Profile::client_deaths,
    &Profile::silent_deaths, &Profile::closes,          &Profile::takeovers,
    &Profile::client_pauses, &Profile::client_skew,     &Profile::frail,
    &Profile::hostile,       &Profile::stops,           &Profile::drains,
    &Profile::clock_jumps,   &Profile::asked_snapshots, &Profile::churn,
    &Profile::client_islands,
};

void only_one(Profile* p, Prng* r) {
  p->fault_gap_ms = draw_gap_ms(r, 4);
  const uint64_t kind = r->below(std::size(kAlone) + 2);
  if (kind == std::size(kAlone))
    p->loss = 0.01 * static_cast<double>(r->between(5, 40));
  else if (kind > std::size(kAlone))
    p->duplicate = 0.01 * static_cast<double>(r->between(5, 30));
  else
    p->*kAlone[kind] = true;
  if (p->churn) p->spares = static_cast<uint32_t>(r->between(1, 3));
}

}  // namespace

bool set_field(Profile* profile, const std::string& name, const std::string& value) {
  for (const Field& field : kFields) {
    if (name != field.name) continue;
    return std::visit([&](auto member) { return read(value, &(profile->*member)); }, field.member);
  }
  for (const BoundField& field : bound_fields()) {
    uint64_t number = 0;
    if (name != field.name) continue;
    if (!read(value, &number)) return false;
    field.set(profile, number);
    return true;
  }
  return false;
}

std::vector<std::pair<std::string, std::string>> fields_of(const Profile& profile) {
  std::vector<std::pair<std::string, std::string>> fields;
  for (const Field& field : kFields) {
    std::ostringstream s;
    std::visit([&](auto member) { write(s, profile.*member); }, field.member);
    fields.emplace_back(field.name, s.str());
  }
  for (const BoundField& field : bound_fields())
    fields.emplace_back(field.name, std::to_string(field.get(profile)));
  return fields;
}

bool is_bound(const std::string& name) {
  return std::any_of(bound_fields().begin(), bound_fields().end(),
                     [&](const BoundField& field) { return name == field.name; });
}

std::string Profile::describe() const {
  std::ostringstream s;
  s << "seed " << seed << ":";
  const Profile usual;
  for (const BoundField& field : bound_fields())
    if (const uint64_t value = field.get(*this); value != field.get(usual))
      s << " " << field.name << "=" << value;
  for (const auto& [name, value] : fields_of(*this)) {
    if (value == "0" || is_bound(name)) continue;
    s << " " << name;
    if (value != "1") s << "=" << value;
  }
  return s.str();
}

namespace {

// Who is asked, and how new it has to be; of numbers of its own too.
void draw_reads(Profile* p) {
  Prng r(p->seed * 7877 + 31);
  p->nearest_reads = r.chance(0.5);
  p->bounded_reads = r.chance(0.4);
}

// How large things are and how low the limits, of numbers of its own: without payloads the rest of
// a seed is as it was.
void draw_loads(Profile* p) {
  Prng r(p->seed * 6151 + 29);
  p->stale_queries = r.chance(0.3);
  p->payloads = r.chance(0.4);
  if (!p->payloads) return;
  // What snapshots hold of large replies and pushes must get across within the bounds.
  if (p->chunk_bytes < 4 << 10) p->chunk_bytes = r.between(4, 32) << 10;
  if (r.chance(0.3)) p->payload_max = r.between(1500, 4000);
  p->uneven_limits = p->payload_max > 0 && r.chance(0.4);
  if (r.chance(0.3)) p->reply_bytes = r.between(1000, 6000);
  if (r.chance(0.3)) p->push_bytes = r.between(1000, 6000);
  if (r.chance(0.3)) p->inflight_bytes = r.between(4, 64) << 10;
  if (r.chance(0.3)) p->snapshot_log_bytes = r.between(20, 200) << 10;
  if (!r.chance(0.3)) return;
  p->ballast_bytes = r.between(100, 600) << 10;
  p->chunk_bytes = p->ballast_bytes / r.between(12, 40);
  p->snapshot_entries = r.between(20, 80);
}

// Of numbers of their own too.
void draw_plugin_faults(Profile* p, bool calm) {
  Prng r(p->seed * 4099 + 11);
  p->plugin_faults = r.chance(calm ? 0.05 : 0.3);
  if (r.chance(0.3)) p->piece_bytes = r.between(1, 64);
}

// Likewise.
void draw_upgrades(Profile* p) {
  Prng r(p->seed * 5023 + 19);
  p->upgrades = r.chance(0.25);
}

// Likewise.
void draw_services(Profile* p) {
  Prng r(p->seed * 6673 + 23);
  p->services = r.chance(0.3);
}

// Likewise. Saves of state files then meet refusals, copies and snapshots of the leader.
void draw_frequent_saves(Profile* p) {
  Prng r(p->seed * 7213 + 29);
  if (p->services && r.chance(0.5)) p->bounds.changed_bytes = r.between(1, 4'000);
}

// Of numbers of their own too. Few entries in a message, but more than come while it is on its way:
// what is written or applied at once is more then.
void draw_message_sizes(Profile* p) {
  Prng r(p->seed * 3571 + 7);
  if (r.chance(0.5)) p->append_entries = static_cast<uint32_t>(r.between(6, 30));
}

// Likewise. Of three, so that two are a majority without the one that has everything.
void draw_early_wipe(Profile* p) {
  Prng r(p->seed * 2857 + 3);
  p->early_wipe = p->wipes && p->nodes == 3 && r.chance(0.75);
  p->readmits = p->wipes && (p->early_wipe || r.chance(0.5));
}

// Likewise. Beside it are two or four with the data, and disks are lost when the leader says that
// they may be (sim_witness.cpp). Nor rots one under a running node: that is found later.
void draw_witness(Profile* p, bool calm) {
  Prng r(p->seed * 8867 + 37);
  p->late_witness = p->spares > 0 && Prng(p->seed * 8867 + 41).chance(0.5);
  if ((p->nodes != 3 && p->nodes != 5) || !r.chance(0.4)) return;
  p->witness = static_cast<uint32_t>(r.between(1, p->nodes));
  p->live_rot = p->early_wipe = false;
  if (!calm && !p->churn && !p->bit_rot) p->wipes = r.chance(p->nodes == 5 ? 0.8 : 0.5);
}

// From none to longer than a heartbeat takes to come.
void draw_spare_interval(Profile* p) {
  Prng r(p->seed * 7741 + 43);
  if (r.chance(0.5)) p->spare_ms = r.chance(0.4) ? 0 : static_cast<uint32_t>(r.between(1, 100));
}

void draw_absent_bytes(Profile* p) {
  Prng r(p->seed * 6151 + 59);
  if (r.chance(0.25)) p->absent_bytes = uint64_t{1} << r.between(8, 22);
}

// Changes no other field, so tables=0 gives the same seed without table services.
void draw_tables(Profile* p) {
  Prng r(p->seed * 9377 + 53);
  if (!r.chance(0.35)) return;
  p->tables = r.chance(0.4) ? 2 : 1;
  p->pressure = static_cast<uint32_t>(r.between(1, static_cast<uint64_t>(Pressure::pushes)));
  const auto pressure = static_cast<Pressure>(p->pressure);
  p->hooks = r.chance(0.7) || pressure == Pressure::hooks;
  p->method_faults = r.chance(0.6);
  p->worker_faults = r.chance(0.3);
  p->code_changes = r.chance(0.4);
  p->tiny_limits = r.chance(0.25) || pressure >= Pressure::replies;
  if (r.chance(0.2)) p->quota_bytes = static_cast<uint32_t>(512 * r.between(3, 8));
  p->field_drops = p->code_changes && r.chance(0.5);
  p->imports = p->tables > 1 && r.chance(0.3);
  if (p->imports) p->pressure = 0;  // its scripts need both services open
  p->indexes = r.chance(p->code_changes ? 0.8 : 0.4);
  if (p->pressure != 0 && !p->tiny_limits && r.chance(0.15)) {
    p->pressure = static_cast<uint32_t>(Pressure::spike);
    // Less than the minimum of limits.inflight_bytes admits too few calls to keep a worker busy.
    if (p->inflight_bytes > 0) p->inflight_bytes = 64 << 10;
    // A budget of a few bytes lets the worker idle during each commit (seed 1316720115).
    p->bounds.proposal_budget_bytes_min = server::Bounds().proposal_budget_bytes_min;
  }
  if (p->pressure != 0 && !p->hooks && !p->code_changes && r.chance(0.5))
    p->pressure = static_cast<uint32_t>(Pressure::access);
  p->feed = p->quota_bytes == 0 ? r.chance(0.4) : Prng(p->seed * 9377 + 102).chance(0.4);
  // The smallest feed then competes with the rows, and a larger one seldom fits.
  if (p->feed && p->quota_bytes > 0) p->quota_bytes += 4096;
}

// Few faults of other kinds, so that services get enough work for checkpoints and merges.
Profile replica_profile(uint64_t seed) {
  Prng r(seed * 9109 + 47);
  Profile p;
  p.seed = seed;
  p.replicas = p.asked_snapshots = true;
  p.corrupt_files = seed % 4 < 2;
  p.replica_faults = seed % 4 == 1 || seed % 4 == 2;
  p.nodes = r.chance(0.7) ? 3 : seed % 4 == 2 ? 1 : 5;
  p.clients = 1;
  p.ops = 400;
  p.delay_mean_ns = 10 * kNsPerMs;
  p.fault_phase_ns = static_cast<DurationNs>(r.between(6, 10)) * kNsPerSecond;
  p.fault_gap_ms = r.between(100, 400);
  p.crashes = r.chance(0.3);
  p.partitions = p.nodes > 1 && r.chance(0.3);
  p.transfers = r.chance(0.3);
  p.closes = p.replica_faults && r.chance(0.3);
  p.scrubbing = p.corrupt_files && r.chance(0.3);
  p.stale_queries = r.chance(0.5);
  p.snapshot_entries = r.between(20, 120);
  p.bounds.apart_work_bytes = r.between(100, 1'500);
  if (seed % 4 != 3) return p;
  p.link_bytes_per_second = 3'000'000 / 8;
  p.ballast_bytes = r.between(600, 1'200) << 10;
  p.snapshot_entries = 200;
  p.asked_snapshots = false;
  return p;
}

}  // namespace

rsm::Limits limits_of(const Profile& profile) {
  rsm::Limits limits;
  if (profile.reply_bytes > 0) limits.reply_bytes_max = profile.reply_bytes;
  if (profile.push_bytes > 0) limits.push_bytes_max = profile.push_bytes;
  limits.pushes_max = static_cast<uint32_t>(profile.pushes_max);
  if (profile.seed % 8 == 5) limits.names_max = 12;
  if (profile.tables > 0 && profile.tiny_limits) {
    limits.reply_bytes_max = kTinyReplyBytes;
    limits.pushes_max = 3;
    limits.names_max = 12;
  }
  return limits;
}

namespace {

// Swarm: each fault class is on or off by the seed, so that rare combinations get their turn.
Profile swarm_profile(uint64_t seed) {
  Prng r(seed * 7919 + 17);
  Profile p;
  p.seed = seed;
  // Ten seeds in a row have each size as often as it is here, so that no campaign goes without
  // the even ones and the large one. Where a row begins is drawn, lest it align with seed % 4.
  constexpr uint32_t kSizes[] = {1, 2, 3, 4, 3, 5, 3, 7, 5, 3};
  p.nodes = kSizes[(seed + Prng(seed / 10 + 3).below(10)) % 10];
  r.below(10);
  p.clients = static_cast<uint32_t>(r.between(1, 3));
  p.sessions = static_cast<uint32_t>(r.between(1, 3));
  p.ops = static_cast<uint32_t>(r.between(60, 500));
  p.window = static_cast<uint32_t>(r.between(1, 8));
  bool calm = r.chance(0.25);
  auto on = [&](double chance) { return !calm && r.chance(chance); };
  p.crashes = on(0.5);
  p.torn_writes = on(0.5);
  p.partitions = on(0.5);
  p.pauses = on(0.4);
  p.skewed_clocks = on(0.5);
  p.client_cuts = on(0.5);
  p.transfers = on(0.4);
  p.loss = on(0.4) ? 0.01 * static_cast<double>(r.between(1, 40)) : 0;
  p.duplicate = on(0.4) ? 0.01 * static_cast<double>(r.between(1, 30)) : 0;
  p.reorder = on(0.4);
  p.snapshot_entries = r.chance(0.6) ? r.between(5, 60) : 100'000;
  p.segment_bytes = r.between(4, 64) << 10;
  p.delay_mean_ns = static_cast<DurationNs>(r.between(1, 30)) * kNsPerMs;
  p.disk_mean_ns = static_cast<DurationNs>(r.between(1, 20)) * kNsPerMs;
  p.fault_phase_ns = static_cast<DurationNs>(r.between(5, 30)) * kNsPerSecond;
  p.disk_errors = on(0.3);
  p.disk_full = on(0.3);
  p.slow_disks = on(0.3);
  p.corruption = on(0.3);
  p.foreigners = on(0.3);
  p.holds = on(0.3);
  p.stale_queues = on(0.3);
  p.power_cuts = on(0.2);
  p.wipes = on(0.2) && p.nodes >= 3;
  p.client_deaths = on(0.3);
  p.silent_deaths = on(0.3);
  p.closes = on(0.3);
  if (r.chance(0.3)) p.batch_bytes = r.between(64, 1024);
  if (r.chance(0.3)) p.append_bytes = r.between(64, 1024);
  if (r.chance(0.3)) p.requests_max = static_cast<uint32_t>(r.between(1, 4));
  p.takeovers = on(0.3);
  p.client_pauses = on(0.3);
  p.client_skew = on(0.3);
  p.frail = on(0.4);
  p.frail_timeout_ms = r.between(1, 8) * 500;
  p.hostile = on(0.4);
  p.churn = on(0.3);
  if (p.churn) p.spares = static_cast<uint32_t>(r.between(1, 3));
  if (p.churn) p.wipes = false;  // a member without its disk would have to be admitted again
  p.vote_storms = on(0.3);
  p.leader_hops = on(0.3);
  // As short as the links and disks of this seed allow elections to end.
  const auto slow = static_cast<uint32_t>((p.delay_mean_ns + p.disk_mean_ns) / kNsPerMs);
  if (r.chance(0.4)) p.election_ms = std::max(150u, std::min(500u, 10 * slow));
  if (r.chance(0.3)) p.appends_max = static_cast<uint32_t>(r.between(1, 3));
  if (r.chance(0.4)) p.chunk_bytes = r.between(100, 4000);
  if (r.chance(0.4)) p.trailing_entries = r.below(4);
  // Many short entries: tails that never were committed get long.
  if (p.leader_hops && r.chance(0.5)) p.batch_bytes = r.between(16, 100);
  // The others must find a majority without it, of voters that are all there in the end.
  p.bit_rot = on(0.3) && p.nodes >= 3 && p.nodes % 2 == 1 && !p.wipes && !p.churn;
  p.live_rot = p.bit_rot && r.chance(0.5);
  p.stops = on(0.3);
  p.drains = on(0.3);
  p.asked_snapshots = on(0.3);
  p.clock_jumps = on(0.2);
  p.bad_starts = on(0.4);
  p.ordered_metadata = r.chance(0.3);
  p.fault_gap_ms = draw_gap_ms(&r, 6);
  p.client_islands = on(0.3);
  if (calm) only_one(&p, &r);
  draw_loads(&p);
  draw_reads(&p);
  if (r.chance(0.3)) p.result_bytes = r.between(1, 300);
  draw_plugin_faults(&p, calm);
  draw_upgrades(&p);
  draw_services(&p);
  draw_message_sizes(&p);
  if (p.disk_full && seed % 2 == 0) p.disk_reserve = 64 << 10;
  draw_early_wipe(&p);
  draw_witness(&p, calm);
  draw_bounds(&p);
  draw_frequent_saves(&p);
  draw_spare_interval(&p);
  draw_absent_bytes(&p);
  draw_tables(&p);
  // Whom a client reaches must be there in the end, and what it passes on stay in order.
  p.walls = seed % 4 == 1 && p.nodes > 1 && !p.churn && !p.wipes && !p.early_wipe && !p.reorder;
  return p;
}

// Half of these seeds have the faults of replicas, and the others all ordinary ones.
Profile engine_profile(uint64_t seed) {
  Prng r(seed * 9551 + 59);
  Profile p = seed % 8 < 4 ? replica_profile(seed) : swarm_profile(seed);
  p.engines = true;
  p.services = !p.replicas;
  p.tables = p.pressure = 0;
  p.bounds.apart_work_bytes = r.between(100, 3'000);
  if (r.chance(0.7)) p.bounds.directory_window_bytes = r.between(4'000, 100'000);
  if (r.chance(0.5)) p.lane_bounds.mark_every = r.between(1, 60);
  if (p.replicas && r.chance(0.3)) p.loss = 0.01 * static_cast<double>(r.between(1, 10));
  if (p.replicas && r.chance(0.3)) p.duplicate = 0.01 * static_cast<double>(r.between(1, 30));
  if (p.replicas) p.reorder = r.chance(0.3);
  if (p.replicas) p.torn_writes = r.chance(0.3);
  if (r.chance(0.5)) p.bounds.backlog_memory_bytes = r.between(1, 2'000);
  return p;
}

Profile read_profile(uint64_t seed) {
  Profile p = engine_profile(seed);
  p.direct_reads = true;
  p.leases = seed % 3 == 0;
  p.time_of_day = seed % 3 == 1;
  if (p.leases || p.time_of_day) p.clock_jumps = p.skewed_clocks = false;
  return p;
}

// Lower seeds go without, so that the recorded ones and those of the mutants stay as they are.
void mix_features(Profile* p) {
  Prng r(p->seed * 9551 + 61);
  const bool has_exact_clocks = !p->clock_jumps && !p->skewed_clocks;
  p->engines = p->services && p->tables == 0 && r.chance(0.5);
  p->leases = has_exact_clocks && r.chance(0.2);
  p->direct_reads = p->engines && r.chance(0.5);
  p->time_of_day = p->direct_reads && has_exact_clocks && !p->leases && r.chance(0.5);
  if (r.chance(0.2)) draw_priorities(p);
  // The other faults of disks would make the losses overlap.
  if (p->nodes == 1 || p->wipes || p->bit_rot) return;
  p->copies = r.chance(0.2);
  p->rollbacks = !p->churn && !p->services && r.chance(0.4);
  p->empty_disks = !p->churn && !p->services && !p->rollbacks && r.chance(0.3);
}

}  // namespace

Profile profile_of(uint64_t seed) {
  constexpr uint64_t kRange = 1'000'000;
  if (seed >= kFirstReplicaSeed && seed < kFirstReplicaSeed + kRange) return replica_profile(seed);
  if (seed >= kFirstEngineSeed && seed < kFirstEngineSeed + kRange) return engine_profile(seed);
  if (seed >= kFirstReadSeed && seed < kFirstReadSeed + kRange) return read_profile(seed);
  Profile p = swarm_profile(seed);
  if (seed >= kFirstLeaseSeed && seed < kFirstLeaseSeed + kRange) {
    p.leases = true;
    p.clock_jumps = p.skewed_clocks = false;
    return p;
  }
  if (seed >= kFirstPrioritySeed && seed < kFirstPrioritySeed + kRange) draw_priorities(&p);
  if (seed >= kFirstOwnWritesSeed && seed < kFirstOwnWritesSeed + kRange)
    p.own_writes = p.stale_queries = p.nearest_reads = true;
  if (seed >= kFirstMixedSeed) mix_features(&p);
  return p;
}

}  // namespace raftcs::sim
