// service_home.cpp: see service_home.hpp.
#include "server/lanes/service_home.hpp"

#include <charconv>
#include <utility>

#include "storage/identity_file.hpp"

namespace raftcs::server {
namespace {

// "2 1.1.0 (SQLite 3.40.1)", among the state files: the highest behaviour version, and the version.
constexpr char kNoteName[] = "library";
constexpr size_t kNoteBytesMax = 4096;

plugin::Edition read_note(sys::FileSystem& fs, const std::string& path) {
  const auto there = fs.exists(path);
  if (!there || !*there) return {};
  const auto bytes = storage::read_small_file(fs, path, kNoteBytesMax);
  if (!bytes) return {};
  const std::string text = bytes->str();
  plugin::Edition noted;
  const char* const end = text.data() + text.size();
  const auto number = std::from_chars(text.data(), end, noted.apply_version_max);
  if (number.ec == std::errc() && number.ptr != end) noted.version.assign(number.ptr + 1, end);
  return noted;
}

}  // namespace

void ServiceHome::begins(plugin::Edition leaders, bool has_state) {
  leaders_ = std::move(leaders);
  noted_ = has_state ? read_note(*home_.fs, home_.where.path(kNoteName)) : plugin::Edition();
}

Status ServiceHome::note_library() {
  const bool known =
      noted_.version == runs_.version && noted_.apply_version_max == runs_.apply_version_max;
  if (known || library_of(runs_, runs_.apply_version_max).empty()) return Status::ok();
  const std::string text = std::to_string(runs_.apply_version_max) + " " + runs_.version;
  RCS_TRY(storage::replace_file(*home_.fs, home_.where.path(kNoteName), Bytes::copy(text)));
  noted_ = runs_;
  return Status::ok();
}

const raftcs_sm_type_t* ServiceHome::find_for(const std::string& type_id,
                                              const rsm::TypeNeeds& needs) {
  const raftcs_sm_type_t* type = types_.find_for(type_id, needs);
  if (may_run(type_id, type, needs.apply_version)) return type;
  // A file that took the place of this one may have the right library.
  type = types_.find_for(type_id, {needs.apply_version, needs.snapshot_version, type});
  return may_run(type_id, type, needs.apply_version) ? type : nullptr;
}

bool ServiceHome::may_run(const std::string& type_id, const raftcs_sm_type_t* type,
                          uint32_t apply_version) {
  other_library_.clear();
  if (type == nullptr) return true;
  const rsm::TypeOrigin origin = types_.origin(type_id);
  runs_ = {origin.version, type->apply_version_max};
  const std::string_view own = library_of(runs_, apply_version);
  const std::string_view leaders = library_of(leaders_, apply_version);
  const std::string_view noted = library_of(noted_, apply_version);
  if (plugin::are_unlike(own, leaders))
    other_library_ = "the leader runs it with " + std::string(leaders);
  else if (plugin::are_unlike(own, noted))
    other_library_ = "its state here was made with " + std::string(noted);
  if (other_library_.empty()) return true;
  other_library_ = origin.file + " has " + std::string(own) + ", and " + other_library_ +
                   ", so the members could come to different results";
  return false;
}

}  // namespace raftcs::server
