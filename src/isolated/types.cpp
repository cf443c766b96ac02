// types.cpp: raftcs_sm_type_t over Instance.
#include "isolated/types.hpp"

#include <cstring>
#include <utility>

#include "isolated/journaled_instance.hpp"
#include "plugin/create_slots.hpp"
#include "rsm/services.hpp"

namespace raftcs::isolated {

struct Types::Type {
  Launch launch;
  Bounds bounds;
  Instance::About about;
  std::string subscriptions, retry_prefix;
  raftcs_sm_type_t type{};
  raftcs_status_t create(const raftcs_host_t* host, const raftcs_sm_args_t* args,
                         void** out) const {
    std::unique_ptr<Instance> made;
    if (rsm::Supervision* const supervision = rsm::supervision_of(host))
      made = std::make_unique<Instance>(launch, about, host, *args, *supervision);
    else
      made = std::make_unique<JournaledInstance>(launch, bounds, about, host, *args);
    const raftcs_status_t status = made->create();
    if (status == RAFTCS_OK) *out = made.release();
    return status;
  }
};

namespace {

constexpr size_t kTypesMax = 256;  // per process, at any one time
constexpr uint32_t kPassedFlags = RAFTCS_SM_HAS_DIGEST | RAFTCS_SM_BEGIN_HIGHEST |
                                  RAFTCS_SM_EARLY_REPLIES | RAFTCS_SM_OWN_SESSIONS |
                                  RAFTCS_SM_STATUS_QUERY | RAFTCS_SM_TYPED | RAFTCS_SM_TIME_OF_DAY;
constexpr uint32_t kDiskFlags = RAFTCS_SM_ON_DISK | RAFTCS_SM_OWN_DIRECTORY;

Instance& instance(void* sm) { return *static_cast<Instance*>(sm); }

wire::ProgramSessionEvent event_of(const raftcs_session_event_t& event) {
  wire::ProgramSessionEvent e;
  e.apply_version = event.apply_version;
  e.time_ns = event.cluster_time_ns;
  e.session = event.session;
  e.connected = event.connected != 0 ? 1 : 0;
  for (uint32_t i = 0; i < event.capability_count; ++i)
    e.capabilities.emplace_back(event.capability_names[i], event.capability_values[i]);
  e.end_reason = event.end_reason;
  e.index = event.index;
  for (uint32_t i = 0; i < event.undelivered_count; ++i)
    e.undelivered.emplace_back(static_cast<const char*>(event.undelivered[i]),
                               event.undelivered_len[i]);
  return e;
}

template <class Message>
raftcs_status_t session_hook(void* sm, const raftcs_session_event_t* event,
                             const raftcs_sink_t* sink) {
  Message message;
  static_cast<wire::ProgramSessionEvent&>(message) = event_of(*event);
  return instance(sm).change(message, sink);
}

raftcs_status_t apply(void* sm, const raftcs_apply_batch_t* batch, const raftcs_sink_t* sink) {
  wire::ProgramApply message{batch->apply_version, batch->cluster_time_ns, {}, batch->unix_time_ms};
  message.commands.reserve(batch->count);
  const auto* at = reinterpret_cast<const uint8_t*>(batch->commands);
  for (uint32_t i = 0; i < batch->count; ++i, at += batch->entry_stride) {
    const auto& command = *reinterpret_cast<const raftcs_command_t*>(at);
    message.commands.push_back(
        {command.index, command.session, {static_cast<const char*>(command.data), command.len}});
  }
  if (!message.commands.empty())
    instance(sm).covers(message.commands.back().index, batch->apply_version);
  return instance(sm).change(message, sink);
}

raftcs_status_t query(void* sm, const raftcs_query_t* query, const raftcs_sink_t* sink) {
  return instance(sm).query(wire::ProgramQuery{query->apply_version,
                                               query->cluster_time_ns,
                                               query->session,
                                               {static_cast<const char*>(query->data), query->len},
                                               0,
                                               query->unix_time_ms},
                            sink);
}

raftcs_status_t timer(void* sm, const raftcs_timer_t* timer, const raftcs_sink_t* sink) {
  return instance(sm).change(wire::ProgramTimer{timer->apply_version, timer->cluster_time_ns,
                                                timer->index, timer->unix_time_ms},
                             sink);
}

raftcs_status_t snapshot_begin(void* sm, void** out) {
  TakenSnapshot taken;
  const raftcs_status_t status = instance(sm).snapshot(&taken);
  if (status == RAFTCS_OK) *out = new TakenSnapshot(std::move(taken));
  return status;
}

raftcs_status_t snapshot_write(void* sm, void* snapshot, const raftcs_writer_t* writer) {
  return instance(sm).write(*static_cast<TakenSnapshot*>(snapshot), writer);
}

raftcs_status_t leap(void* sm, const raftcs_leap_t* to) {
  return instance(sm).change(wire::ProgramLeap{to->apply_version, to->index}, nullptr);
}

const void* extension(void* sm, const char* id) {
  static constexpr rsm::QueryBatchFn kBatch = [](void* of, std::span<const raftcs_query_t> batch) {
    return instance(of).query_batch(batch);
  };
  if (std::strcmp(id, rsm::kQueryBatchExtension) == 0) return &kBatch;
  if (std::strcmp(id, rsm::kLevelExtension) == 0) return instance(sm).level_setter();
  if (std::strcmp(id, rsm::kBesideExtension) == 0) return instance(sm).beside();
  return std::strcmp(id, RAFTCS_SM_STATUS_EXTENSION) == 0 ? instance(sm).value_status() : nullptr;
}
const void* leaping_extension(void* sm, const char* id) {
  static constexpr raftcs_leap_functions_t functions = {sizeof functions, 0, &leap};
  return std::strcmp(id, RAFTCS_SM_LEAP_EXTENSION) == 0 ? &functions : extension(sm, id);
}

}  // namespace

Types::Types() = default;

Types::~Types() {
  for (const auto& type : all_) plugin::CreateSlots<Type, kTypesMax>::give_back(type.get());
}

Result<const raftcs_sm_type_t*> Types::add(const Launch& launch, const Bounds& bounds,
                                           const wire::ProgramType& told) {
  auto made = std::make_unique<Type>();
  if ((told.flags & RAFTCS_SM_TABLES) != 0) {  // only a stand-in: workers load the file themselves
    made->about.type = told.id;
    made->type.struct_size = sizeof made->type;
    made->type.flags = RAFTCS_SM_TABLES;
    made->type.id = made->about.type.c_str();
    made->type.apply_version_min = made->type.apply_version_max = 1;
    return &all_.emplace_back(std::move(made))->type;
  }
  made->launch = launch;
  if (told.call_timeout_ms != 0)
    made->launch.call_timeout_ns =
        std::min(launch.timeout_ns, told.call_timeout_ms * DurationNs{kNsPerMs});
  made->bounds = bounds;
  made->about.type = told.id;
  made->about.snapshot_version = told.snapshot_version_write;
  made->about.saves = (told.calls & wire::kHasSave) != 0;
  made->about.has_streams = (told.calls & wire::kHasStreams) != 0;
  made->about.has_queries =
      (told.calls & (wire::kHasQueries | wire::kHasBeside)) == wire::kHasQueries;
  made->about.has_files = (told.flags & kDiskFlags) != 0;
  made->about.kind = files::kind_of_type(told.flags);
  auto* const create = plugin::CreateSlots<Type, kTypesMax>::take(made.get());
  if (create == nullptr)
    return Status(RAFTCS_ERR_PLUGIN_LOAD, "this process already has the maximum of " +
                                              std::to_string(kTypesMax) + " out-of-process types");
  raftcs_sm_type_t& t = made->type;
  t.struct_size = sizeof t;
  // A snapshot is either complete when snapshot_begin returns, or arrives on a separate channel.
  t.flags = (told.flags & (kPassedFlags | kDiskFlags)) | RAFTCS_SM_CONCURRENT_SNAPSHOT;
  if ((told.calls & wire::kHasBeside) != 0) t.flags |= RAFTCS_SM_CONCURRENT_QUERY;
  t.id = made->about.type.c_str();
  t.snapshot_version_write = told.snapshot_version_write;
  t.snapshot_version_read_min = told.snapshot_version_read_min;
  t.apply_version_min = told.apply_version_min;
  t.apply_version_max = told.apply_version_max;
  t.digest_kind = told.digest_kind;
  made->subscriptions = told.subscriptions;
  t.subscriptions = made->subscriptions.c_str();
  made->retry_prefix = told.retry_prefix;
  t.retry_code = told.retry_code;
  t.retry_prefix_len = static_cast<uint32_t>(made->retry_prefix.size());
  t.retry_prefix = made->retry_prefix.data();
  t.create = create;
  t.destroy = [](void* sm) { delete static_cast<Instance*>(sm); };
  t.apply = &apply;
  t.query = &query;
  if ((told.calls & wire::kHasSessionStarted) != 0)
    t.session_started = &session_hook<wire::ProgramSessionStarted>;
  if ((told.calls & wire::kHasSessionEnded) != 0)
    t.session_ended = &session_hook<wire::ProgramSessionEnded>;
  if ((told.calls & wire::kHasSessionPresence) != 0)
    t.session_presence = &session_hook<wire::ProgramSessionPresence>;
  t.snapshot_begin = &snapshot_begin;
  t.snapshot_write = &snapshot_write;
  t.snapshot_end = [](void*, void* snapshot) { delete static_cast<TakenSnapshot*>(snapshot); };
  t.restore = [](void* sm, const raftcs_snapshot_info_t* info, const raftcs_reader_t* reader) {
    return instance(sm).restore(*info, reader);
  };
  if ((told.flags & RAFTCS_SM_HAS_DIGEST) != 0)
    t.digest = [](void* sm) { return instance(sm).digest(); };
  t.extension = (told.calls & wire::kHasLeap) != 0 ? &leaping_extension : &extension;
  if ((told.calls & wire::kHasTimer) != 0) {
    t.next_timer_ns = [](void* sm) { return instance(sm).next_timer_ns(); };
    t.timer = &timer;
  }
  all_.push_back(std::move(made));
  return &all_.back()->type;
}

}  // namespace raftcs::isolated
