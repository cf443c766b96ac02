// services.cpp: opening instances and wording what went wrong with them.
#include "base/statuses.hpp"
#include "rsm/services.hpp"

#include <algorithm>
#include <cstddef>

#include "rsm/service_hosts.hpp"

namespace raftcs::rsm {
namespace {

bool all_of(const std::string& s, bool upper) {
  return std::all_of(s.begin(), s.end(), [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '.' || c == '-' || c == '_' ||
           (upper && c >= 'A' && c <= 'Z');
  });
}

// A function that gives a value in the place of a status. Whether it failed is asked afterwards,
// where the type knows how to say it.
template <class V>
raftcs_status_t value_of(const Service& s, V (*function)(void*), V* value, std::string* what) {
  return guarded(what, [&]() -> raftcs_status_t {
    *value = function(s.sm);
    if (s.type->extension == nullptr) return RAFTCS_OK;
    const void* status = s.type->extension(s.sm, RAFTCS_SM_STATUS_EXTENSION);
    return status == nullptr ? RAFTCS_OK : *static_cast<const raftcs_status_t*>(status);
  });
}

const void* concurrent_extension(const Service& s, const char* id) {
  if ((s.type->flags & RAFTCS_SM_CONCURRENT_QUERY) == 0 || s.type->extension == nullptr)
    return nullptr;
  const void* found = nullptr;
  std::string ignored;
  (void)guarded(&ignored, [&] {
    found = s.type->extension(s.sm, id);
    return RAFTCS_OK;
  });
  return found;
}

}  // namespace

Service::~Service() {
  if (sm == nullptr) return;
  std::string what;  // nobody is left to tell
  (void)guarded(&what, [&] {
    type->destroy(sm);
    return RAFTCS_OK;
  });
}

raftcs_status_t Service::next_timer(LogTime* at, std::string* what) const {
  *at = LogTime::never();
  const auto ask = function_of(*type, &raftcs_sm_type_t::next_timer_ns);
  if (ask == nullptr) return RAFTCS_OK;
  int64_t ns = INT64_MAX;
  const raftcs_status_t status = value_of(*this, ask, &ns, what);
  *at = LogTime{std::max<int64_t>(ns, 0)};
  return status;
}

raftcs_status_t Service::digest(uint64_t* value, std::string* what) const {
  return call("digest", Index(), what, [&] { return value_of(*this, type->digest, value, what); });
}

uint64_t Service::digest_kind() const {
  constexpr size_t kNeeded = offsetof(raftcs_sm_type_t, digest_kind) + sizeof type->digest_kind;
  return type->struct_size >= kNeeded ? type->digest_kind : 0;
}

std::shared_ptr<Beside> Service::beside() const {
  const void* const found = concurrent_extension(*this, kBesideExtension);
  return found == nullptr ? nullptr : *static_cast<const std::shared_ptr<Beside>*>(found);
}

Readable* Service::readable() const {
  return static_cast<Readable*>(const_cast<void*>(concurrent_extension(*this, kReadableExtension)));
}

uint32_t Service::call_timeout_ms() const {
  constexpr size_t kNeeded =
      offsetof(raftcs_sm_type_t, call_timeout_ms) + sizeof type->call_timeout_ms;
  return type->struct_size >= kNeeded ? type->call_timeout_ms : 0;
}

raftcs_status_t Service::leap(Index from, Index to, std::string* what) const {
  if (type->extension == nullptr) return RAFTCS_ERR_UNSUPPORTED;
  return call("leap", from, what, [&]() -> raftcs_status_t {
    const void* found = type->extension(sm, RAFTCS_SM_LEAP_EXTENSION);
    if (found == nullptr) return RAFTCS_ERR_UNSUPPORTED;
    raftcs_leap_t leap{};
    leap.struct_size = sizeof leap;
    leap.apply_version = apply_version;
    leap.index = to.value;
    return static_cast<const raftcs_leap_functions_t*>(found)->leap(sm, &leap);
  });
}

Status Service::set_level(uint32_t in_force, Index entry) {
  level = in_force;
  if (type == nullptr || (type->flags & RAFTCS_SM_ON_DISK) == 0 || type->extension == nullptr)
    return Status::ok();
  std::string what;
  const raftcs_status_t status = guarded(&what, [&]() -> raftcs_status_t {
    const auto* set = static_cast<const SetLevel*>(type->extension(sm, kLevelExtension));
    return set == nullptr ? RAFTCS_OK : (*set)(in_force);
  });
  return status == RAFTCS_OK ? Status::ok()
                             : failure("the change of the feature level", entry, status, what);
}

Status Service::failure(const char* function, Index index, raftcs_status_t status,
                        const std::string& what) const {
  std::string text = "service '" + name + "' (" + type_id + ") failed in " + function;
  if (index) text += " at entry " + to_string(index);
  text += ": " + status_in_words(status);
  if (!what.empty()) text += ", " + what;
  return Status(RAFTCS_ERR_PLUGIN_FAILED, std::move(text));
}

bool is_service_name(const std::string& name) {
  return !name.empty() && name.size() <= kNameBytesMax && all_of(name, true);
}
bool is_type_id(const std::string& id) {
  return !id.empty() && id.size() <= kNameBytesMax && all_of(id, false);
}

Status lacks_version(const raftcs_sm_type_t& type, const std::string& name, uint32_t version) {
  return Status(RAFTCS_ERR_PLUGIN_LOAD, "service '" + name + "' runs behaviour version " +
                                            std::to_string(version) + " of '" + type.id +
                                            "', but the plugin on this node offers " +
                                            std::to_string(type.apply_version_min) + " to " +
                                            std::to_string(type.apply_version_max) +
                                            "; rename a file that offers it over the old one, "
                                            "or correct the program that embeds this node");
}

Status check_format(const raftcs_sm_type_t& type, const std::string& name, uint32_t format) {
  if (format >= type.snapshot_version_read_min && format <= type.snapshot_version_write)
    return Status::ok();
  return Status(RAFTCS_ERR_VERSION_MISMATCH,
                "service '" + name + "' was saved in format " + std::to_string(format) + " of '" +
                    type.id + "', but the plugin on this node reads " +
                    std::to_string(type.snapshot_version_read_min) + " to " +
                    std::to_string(type.snapshot_version_write));
}

Result<std::shared_ptr<Service>> open_service(TypeSource& types, const std::string& name,
                                              const std::string& type_id, uint32_t apply_version,
                                              Index entry) {
  const raftcs_sm_type_t* type = types.find_for(type_id, {apply_version, 0});
  if (type == nullptr) {
    const std::string why = types.why_none(type_id);
    return Status(RAFTCS_ERR_PLUGIN_LOAD,
                  "service '" + name + "' needs state machine type '" + type_id + "', which " +
                      (why.empty() ? "no plugin in this node's plugins directory offers"
                                   : "cannot run here: " + why));
  }
  if ((type->flags & RAFTCS_SM_TABLES) != 0)
    return Status(RAFTCS_ERR_PLUGIN_LOAD,
                  "service '" + name + "' is deterministic, but this node's code for '" + type_id +
                      "' declares tables. A service keeps its kind: restore the old code, and give "
                      "the new code another type id");
  if (!TypeNeeds{apply_version}.are_met_by(*type)) return lacks_version(*type, name, apply_version);
  auto service = std::make_shared<Service>();
  service->name = name;
  service->type_id = type_id;
  service->apply_version = apply_version;
  service->type = type;
  service->calls = types.calls();
  raftcs_sm_args_t args{};
  args.struct_size = sizeof args;
  args.apply_version = apply_version;
  args.service = service->name.c_str();
  std::string what;
  void* sm = nullptr;
  const raftcs_host_t* const host = host_for(types.host(), name);
  const raftcs_status_t status =
      service->call("create", entry, &what, [&] { return type->create(host, &args, &sm); });
  if (status != RAFTCS_OK) return service->failure("create", entry, status, what);
  if (sm == nullptr) return service->failure("create", entry, status, "it returned no instance");
  service->sm = sm;
  return service;
}

}  // namespace raftcs::rsm
