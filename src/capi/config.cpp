// config.cpp: settings through the C API, and from settings to options.
#include "capi/config.hpp"

#include <algorithm>
#include <cstdlib>
#include <memory>

#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "config/key_files.hpp"
#include "wire/codec.hpp"

namespace raftcs::capi {
namespace {

static_assert(config::kClientNameBytesMax == wire::Limits{}.text_bytes_max);
static_assert(config::kCapabilitiesMax == wire::Limits{}.capabilities_max);
static_assert(config::kCapabilityBytesMax == wire::kCapabilityBytesMax);

Status invalid(std::string text) { return {RAFTCS_ERR_INVALID_ARGUMENT, std::move(text)}; }

uint64_t u64(const config::Config& values, const char* name) {
  return static_cast<uint64_t>(values.integer(name));
}
uint32_t u32(const config::Config& values, const char* name) {
  return static_cast<uint32_t>(values.integer(name));
}
DurationNs ms(const config::Config& values, const char* name) {
  return values.integer(name) * kNsPerMs;
}

// `low` may not be over `high`; both are numbers.
Status check_order(const config::Config& values, const char* low, const char* high) {
  if (values.integer(low) <= values.integer(high)) return {};
  return invalid(std::string(low) + " (" + values.text(low) + ") is over " + high + " (" +
                 values.text(high) + ")");
}

void read_limits(const config::Config& v, server::Options* o) {
  o->spare_interval_ns = ms(v, "raft.spare_interval_ms");
  o->append_bytes_max = u64(v, "raft.append_bytes");
  o->batch_bytes_max = u64(v, "batch.bytes");
  o->batch_commands_max = u32(v, "batch.commands");
  o->uncommitted_bytes_max = u64(v, "limits.uncommitted_bytes");
  o->segment_bytes = u64(v, "log.segment_bytes");
  o->direct_io = v.boolean("log.direct_io");
  o->disk_reserve_bytes = u64(v, "log.disk_reserve_bytes");
  o->heal_damage = v.text("storage.on_damage") == "heal";
  o->scrub_bytes_per_second = u64(v, "storage.scrub_mib_per_s") << 20;
  o->scrub_period_ns = ms(v, "storage.scrub_period_ms");
  o->accepted_loss = v.text("storage.accept_loss");
  o->reseed = v.boolean("storage.reseed");
  o->snapshot_entries = u64(v, "snapshot.entries");
  o->snapshot_log_bytes = u64(v, "snapshot.log_bytes");
  o->snapshot_entries_grow = !v.is_set("snapshot.entries");
  o->snapshot_log_bytes_grow = !v.is_set("snapshot.log_bytes");
  o->snapshot_work_ns = ms(v, "snapshot.work_ms");
  o->trailing_entries = u64(v, "snapshot.trailing_entries");
  if (v.is_set("snapshot.absent_bytes")) o->absent_bytes = u64(v, "snapshot.absent_bytes");
  o->payload_bytes_max = u64(v, "limits.payload_bytes");
  o->name_keep_ms = u64(v, "limits.name_keep_ms");
  o->frame_bytes_max = u64(v, "limits.frame_bytes");
  o->sessions_max = u32(v, "limits.sessions");
  o->requests_per_session_max = u32(v, "limits.requests_per_session");
  o->inflight_bytes_max = u64(v, "limits.inflight_bytes");
  o->queue_delay_ns = ms(v, "limits.queue_delay_ms");
  o->commands_per_second_max = u32(v, "limits.commands_per_second");
  o->queries_per_second_max = u32(v, "limits.queries_per_second");
  o->sessions_per_second_max = u32(v, "limits.sessions_per_second");
  o->session_timeout_ms_min = u64(v, "session.timeout_min_ms");
  o->session_timeout_ms_max = u64(v, "session.timeout_max_ms");
}

// Requires: the other options are read.
Status read_import(const config::Config& v, server::Options* o) {
  server::Import& import = o->import;
  import = {v.text("server.import"), v.text("server.import_service"), v.text("server.import_type"),
            v.text("server.import_into")};
  if (import.into.ends_with('/')) import.into.pop_back();
  if (import.source.empty()) {
    for (const char* name : {"server.import_service", "server.import_type", "server.import_into"})
      if (!v.text(name).empty()) return invalid(std::string(name) + " requires server.import");
    return {};
  }
  if (import.service.empty() || import.type.empty())
    return invalid("server.import requires server.import_service and server.import_type");
  if (!o->join.empty() || !o->cluster.empty() || !o->restore.empty() || o->witness)
    return invalid(
        "server.import creates a single-node cluster that others join: remove server.cluster, "
        "server.join, server.restore and server.witness");
  if (!o->first_services.empty())
    return invalid(
        "server.import creates no other services: remove server.auto_services, and use 'raftcs "
        "service create'");
  return {};
}

class ConfiguredServerKeys final : public net::ServerKeyFiles {
 public:
  ConfiguredServerKeys(std::string setting, config::KeyList list)
      : setting_(std::move(setting)), list_(std::move(list)) {}
  const std::string& names() const override { return setting_; }
  std::vector<CurveKey> keys() const override { return list_.keys(); }
  void read_again() override { list_.read_again(); }

 private:
  const std::string setting_;
  config::KeyList list_;
};

// The variable serves programs that cannot be rebuilt.
Result<server::SecurityFiles> security_files(const config::Config& v) {
  config::Config environment;
  if (const char* text = std::getenv("RAFTCS_SECURITY_OPEN"); text != nullptr && *text != '\0')
    RCS_TRY(environment.set("security.open", text).with_context("RAFTCS_SECURITY_OPEN"));
  const std::string stage = v.text("security.stage");
  server::SecurityFiles files{
      .key = v.text("security.key"),
      .allow = v.text("security.allow"),
      .server_keys = v.text("security.server_keys"),
      .asks = stage != "prepare",
      .allows_keyless = stage != "done",
      .is_open = v.boolean("security.open") || environment.boolean("security.open")};
  if (files.is_open && files.is_done())
    return invalid(
        "this node requires keys, so remove security.open and RAFTCS_SECURITY_OPEN. They would "
        "let it start open if it ever lost the key's setting");
  return files;
}

// Null: without keys.
Result<net::CredentialsPtr> client_credentials(const config::Config& v) {
  const std::string key = v.text("security.key");
  const std::string servers = v.text("security.server_keys");
  if (key.empty() && servers.empty()) return net::CredentialsPtr();
  if (key.empty()) return invalid("security.server_keys needs security.key, the client's own");
  if (servers.empty())
    return invalid("security.key needs security.server_keys: the public keys of the servers");
  RCS_ASSIGN(secret, config::read_secret_key(key));
  const auto own = net::key_pair_of(secret);
  if (!own) return own.status().with_context(key);
  RCS_ASSIGN(list, config::KeyList::read(servers));
  auto files = std::make_shared<ConfiguredServerKeys>(servers, std::move(list));
  return std::make_shared<const net::Credentials>(
      net::Credentials{*own, files->keys(), v.text("security.stage") != "done", files});
}

// The name as a capability, so that it is in lists of sessions; cut between two letters.
void name_session(const std::string& name,
                  std::vector<std::pair<std::string, std::string>>* capabilities) {
  std::string value = name.substr(0, std::min(name.find('\0'), wire::kCapabilityBytesMax + 1));
  if (value.size() > wire::kCapabilityBytesMax) {
    size_t end = wire::kCapabilityBytesMax;
    while (end > 0 && (static_cast<unsigned char>(value[end]) & 0xc0) == 0x80) --end;
    value.resize(end);
  }
  const bool named = std::any_of(capabilities->begin(), capabilities->end(), [](const auto& each) {
    return each.first == wire::kNameCapability;
  });
  if (value.empty() || named || capabilities->size() >= config::kCapabilitiesMax) return;
  capabilities->emplace_back(wire::kNameCapability, std::move(value));
  std::sort(capabilities->begin(), capabilities->end());
}

}  // namespace

Result<client::SessionOptions> session_options(const config::Config& v) {
  client::SessionOptions o;
  o.endpoints = config::split_addresses(v.text("client.endpoints"));
  if (o.endpoints.empty()) return invalid("client.endpoints is needed and not set");
  RCS_ASSIGN(credentials, client_credentials(v));
  o.credentials = std::move(credentials);
  Uuid::parse(v.text("client.cluster_id"), &o.cluster);
  o.name = v.text("client.name");
  RCS_ASSIGN(capabilities, config::parse_pairs(v.text("client.capabilities")));
  const bool has_capabilities =
      v.text("client.capabilities") != config::Config().text("client.capabilities");
  o.capabilities = std::move(capabilities);
  name_session(o.name, &o.capabilities);
  o.session_timeout_ms = u64(v, "client.session_timeout_ms");
  o.connect_timeout_ns = ms(v, "client.connect_timeout_ms");
  o.close_timeout_ns = ms(v, "client.close_timeout_ms");
  RCS_TRY(check_order(v, "client.backoff.min_ms", "client.backoff.max_ms"));
  o.backoff_min_ns = ms(v, "client.backoff.min_ms");
  o.backoff_max_ns = ms(v, "client.backoff.max_ms");
  o.outstanding_max = u32(v, "client.request.outstanding_max");
  o.window_max = u32(v, "client.request.window");
  o.reads_nearest = v.text("client.reads") == "nearest";
  o.reads_from = config::full_address(v.text("client.reads_from"));
  // Automatic means: when the caller takes the event (client.cpp), so the engine is told.
  o.manual_ack = true;
  o.renew_on_expiry = v.text("client.expiry").starts_with("renew");
  // A service may give work to a session with capabilities, which its program no longer expects.
  o.renew_if_harmless = v.text("client.expiry") == "auto" && !has_capabilities;
  o.renew_on_new_cluster = v.text("client.expiry") == "renew_any";
  return o;
}

Result<server::Options> server_options(const config::Config& v) {
  server::Options o;
  o.id = NodeId(u64(v, "server.id"));
  if (!o.id) return invalid("server.id is needed and not set");
  o.data_dir = v.text("server.data");
  if (o.data_dir.empty()) return invalid("server.data is needed and not set");
  o.client_listen = config::full_address(v.text("server.client_listen"));
  o.peer_listen = config::full_address(v.text("server.peer_listen"));
  o.client_advertise = config::full_address(v.text("server.client_advertise"));
  o.peer_advertise = config::full_address(v.text("server.peer_advertise"));
  o.http_listen = v.text("server.http_listen");
  o.plugins_dir = v.text("server.plugins");
  o.isolated.files = config::split_list(v.text("plugins.isolated"));
  o.isolated.in_node = config::split_list(v.text("plugins.in_node"));
  o.isolated.timeout_ns = ms(v, "plugins.timeout_ms");
  o.query_timeout_ns = ms(v, "plugins.query_timeout_ms");
  o.files_memory_bytes = u64(v, "plugins.files_memory_bytes");
  o.isolated.blocking_query_ns = ms(v, "plugins.blocking_query_ms");
  o.isolated.memory_bytes = u64(v, "plugins.memory_bytes");
  o.build_id = v.text("plugins.build_id");
  o.protects_deployments = v.boolean("plugins.protect_deployments");
  o.holds_deployments = v.boolean("plugins.hold_deployments");
  o.waits_for_debugger = v.boolean("plugins.wait_for_debugger");
  o.query_workers_max = static_cast<uint32_t>(u64(v, "plugins.query_workers"));
  o.isolated.query_channels = o.query_workers_max;
  o.service_settings = v.services();
  o.cluster_name = v.text("cluster.name");
  RCS_ASSIGN(members, config::parse_cluster(v.text("server.cluster")));
  o.witness = v.boolean("server.witness");
  bool is_member = members.empty();
  for (config::Member& m : members) {
    is_member = is_member || m.id == o.id.value;
    if (m.id == o.id.value && o.witness && !m.witness)
      return invalid("server.cluster does not say that member " + to_string(o.id) +
                     " is a witness: end its addresses with /witness, on all members");
    o.cluster.push_back(
        {NodeId(m.id), std::move(m.peer_address), std::move(m.client_address), m.witness});
  }
  if (!is_member) return invalid("server.cluster does not name server.id " + to_string(o.id));
  o.join = config::split_addresses(v.text("server.join"));
  if (!o.join.empty() && !o.cluster.empty())
    return invalid(
        "server.cluster bootstraps a cluster and server.join joins one: give one of them");
  o.restore = v.text("server.restore");
  if (!o.restore.empty() && (!o.join.empty() || !o.cluster.empty()))
    return invalid(
        "server.restore creates a single-node cluster that others join: remove server.cluster and "
        "server.join");
  if (!o.restore.empty() && o.witness)
    return invalid("a witness keeps no data: restore on a member that does");
  RCS_ASSIGN(restore_until, config::parse_moment(v.text("server.restore_until")));
  o.restore_until = restore_until;
  if (o.restore.empty() && !o.restore_until.is_none())
    return invalid("server.restore_until requires server.restore");
  if (!o.restore.empty() && !v.boolean("server.restore_pauses_timers"))
    return invalid(
        "every restore pauses the timers: remove server.restore_pauses_timers=false, and run "
        "'raftcs timer resume SERVICE' afterwards");
  RCS_ASSIGN(security, security_files(v));
  o.security = std::move(security);
  o.heartbeat_ns = ms(v, "raft.heartbeat_ms");
  o.election_timeout_ns = ms(v, "raft.election_timeout_ms");
  if (o.heartbeat_ns * 2 > o.election_timeout_ns) {
    return invalid("raft.election_timeout_ms must be at least twice raft.heartbeat_ms");
  }
  RCS_TRY(check_order(v, "session.timeout_min_ms", "session.timeout_max_ms"));
  read_limits(v, &o);
  RCS_TRY(check_order(v, "limits.payload_bytes", "limits.frame_bytes"));
  o.auto_services = v.text("server.auto_services") != "false";
  if (o.auto_services && !v.boolean("server.auto_services"))
    o.first_services = config::split_list(v.text("server.auto_services"));
  RCS_TRY(read_import(v, &o));
  return o;
}

}  // namespace raftcs::capi

using raftcs::capi::check_handle;
using raftcs::capi::fail;
using raftcs::capi::guard;

raftcs_status_t raftcs_config_create(raftcs_config_t** out_config) {
  return guard([&]() -> raftcs_status_t {
    if (!out_config) return RAFTCS_ERR_INVALID_ARGUMENT;
    *out_config = new raftcs_config;
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_config_copy(const raftcs_config_t* config, raftcs_config_t** out_copy) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(config)) return bad;
    if (!out_copy) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto copy = std::make_unique<raftcs_config>();
    copy->values = config->values;
    *out_copy = copy.release();
    return RAFTCS_OK;
  });
}

void raftcs_config_destroy(raftcs_config_t* config) {
  if (raftcs::capi::is_handle(config)) delete config;
}

raftcs_status_t raftcs_config_set(raftcs_config_t* config, const char* name, const char* value,
                                  raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(config)) return bad;
    if (!name || !value) return RAFTCS_ERR_INVALID_ARGUMENT;
    return fail(config->values.set(name, value), out_error);
  });
}

raftcs_status_t raftcs_config_get(raftcs_config_t* config, const char* name,
                                  const char** out_value) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(config)) return bad;
    if (!name || !out_value) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto value = config->values.get(name);
    if (!value) return value.status().code();
    config->last_text = std::move(value).value();
    *out_value = config->last_text.c_str();
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_config_load_file(raftcs_config_t* config, const char* path,
                                        raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(config)) return bad;
    if (!path) return RAFTCS_ERR_INVALID_ARGUMENT;
    return fail(config->values.load_file(path), out_error);
  });
}

raftcs_status_t raftcs_setting_at(uint32_t i, raftcs_setting_t* out_setting) {
  auto table = raftcs::config::settings();
  if (!out_setting) return RAFTCS_ERR_INVALID_ARGUMENT;
  if (i >= table.size()) return RAFTCS_ERR_NOT_FOUND;
  const raftcs::config::Setting& s = table[i];
  raftcs_setting_t row{};
  row.name = s.name;
  row.type = raftcs::config::type_name(s.type);
  row.default_value = s.default_value;
  row.range = s.range;
  row.unit = s.unit;
  row.text = s.text;
  return raftcs::capi::write_struct(row, raftcs::capi::kSettingFirst, out_setting);
}
