#include "server/core/admin_arguments.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "rsm/legacy.hpp"
#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

namespace admin_schema {

using nlohmann::json;

struct Shape;

struct Type {
  const char* expected;
  bool (*matches)(const json& value);
  const Shape* items = nullptr;  // of a list
};

struct Field {
  std::string_view name;
  const Type* type;
};

enum class OtherNames { refused, ignored };

struct Shape {
  std::string_view name;
  std::array<Field, 8> fields{};  // unused places have no type
  OtherNames others = OtherNames::refused;
};

constexpr Type kString{"a string", [](const json& value) { return value.is_string(); }};
constexpr Type kBool{"true or false", [](const json& value) { return value.is_boolean(); }};
constexpr Type kNumber{"an integer of 0 or more",
                       [](const json& value) { return value.is_number_unsigned(); }};
constexpr Type kNumberOrNull{"an integer of 0 or more, or null", [](const json& value) {
                               return value.is_number_unsigned() || value.is_null();
                             }};
constexpr Type kObject{"an object", [](const json& value) { return value.is_object(); }};

constexpr Shape kChange{"an item of 'changes'",
                        {{{"do", &kString},
                          {"id", &kNumber},
                          {"with", &kNumber},
                          {"peer_address", &kString},
                          {"client_address", &kString},
                          {"incarnation", &kString},
                          {"priority", &kNumber},
                          {"witness", &kBool}}}};

bool is_list_of_objects(const json& value) {
  return value.is_array() &&
         std::all_of(value.begin(), value.end(), [](const json& item) { return item.is_object(); });
}
constexpr Type kChanges{"a list of objects", is_list_of_objects, &kChange};

constexpr Field kName{"name", &kString}, kType{"type", &kString}, kId{"id", &kNumber},
    kIndex{"index", &kNumber}, kOffset{"offset", &kNumber}, kDryRun{"dry_run", &kBool},
    kForce{"force", &kBool}, kOff{"off", &kBool}, kMembers{"members", &kBool},
    kTimeout{"timeout_ms", &kNumber}, kWallTime{"wall_time_ms", &kNumber},
    kCheckpoint{"checkpoint", &kBool}, kExtended{"extended", &kBool}, kReader{"reader", &kNumber},
    kRaw{"raw", &kBool}, kPlugin{"plugin", &kString}, kAfter{"after", &kNumber};

// A verb without a row takes no arguments. The backup and file verbs ignore other names, because
// the tools of 0.10 pass the arguments of one call on to the next.
constexpr Shape kVerbs[] = {
    {"sessions", {{kAfter, {"limit", &kNumber}}}},
    {"usage", {{kName}}},
    {"services", {{kMembers}}},
    {"snapshot", {{kCheckpoint}}},
    {"backup", {{kWallTime, {"libraries", &kBool}, kExtended, kReader, kRaw}}, OtherNames::ignored},
    {"backup_read",
     {{kIndex, kOffset, {"release", &kBool}, {"attach", &kBool}, kExtended, kReader, kRaw}},
     OtherNames::ignored},
    {"service_files", {{kName, kIndex, kCheckpoint, kReader, kRaw}}, OtherNames::ignored},
    {"service_files_read",
     {{kName, kIndex, kOffset, {"size", &kNumber}, kReader, kRaw}},
     OtherNames::ignored},
    {"log_read", {{kAfter, kWallTime, kOffset}}},
    {"drain", {{{"on", &kBool}}}},
    {"reseed", {{kId, {"permit", &kObject}, kOff}}},
    {"reseed_plan", {{kId, kDryRun, kOff}}},
    {"transfer", {{{"to", &kNumber}, kTimeout}}},
    {"leader_lease", {{{"duration_ms", &kNumber}}}},
    {"member_change", {{{"changes", &kChanges}, {"wait", &kBool}, kForce, kDryRun, kTimeout}}},
    {"service_import", {{kName, kType, kId, {"head", &kNumber}, {"next_session", &kNumber}}}},
    {"service_create", {{kName, kType}}},
    {"service_skip", {{kName, kIndex, kDryRun, {"hold", &kBool}}}},
    {"service_refuse", {{kName, kIndex, kForce}}},
    {"service_drop", {{kName, kDryRun}}},
    {"service_rename", {{kName, {"to", &kString}}}},
    {"service_set", {{kName, {"replies", &kString}}}},
    {"service_keys", {{kName}}},
    {"service_keys_set", {{kName, {"keep_ms", &kNumberOrNull}}}},
    {"service_status", {{kName}}},
    {"engine_replicas", {{kType}}},
    {"engine_change", {{kName, kPlugin, kDryRun}}},
    {rsm::legacy::kEngineChangeVerb, {{kName, kPlugin, kDryRun}}},
    {"table_quota", {{kMembers}}},
    {"table_quota_set", {{{"mode", &kString}, {"bytes", &kNumber}, {"share", &kString}}}},
    {"deployments", {{kName, {"check", &kBool}}}},
    {"deployment_accept", {{kName, {"digest", &kString}}}},
    {"level_raise", {{kDryRun}}},
    {"service_upgrade", {{kName, {"version", &kNumber}, kDryRun}}},
};

Status unknown_name(const Shape& shape, const std::string& name) {
  constexpr size_t kShownBytesMax = 64;
  std::string known;
  for (const Field& field : shape.fields)
    if (field.type != nullptr) known.append(known.empty() ? "" : ", ").append(field.name);
  return {RAFTCS_ERR_INVALID_ARGUMENT, std::string(shape.name) + " has no argument " +
                                           text_of(name.substr(0, kShownBytesMax)) + "; it takes " +
                                           (known.empty() ? "none" : known)};
}

Status check(const Shape& shape, const json& object) {
  for (const auto& [name, value] : object.get_ref<const json::object_t&>()) {
    const auto field = std::ranges::find(shape.fields, name, &Field::name);
    if (field == shape.fields.end() || field->type == nullptr) {
      if (shape.others == OtherNames::ignored) continue;
      return unknown_name(shape, name);
    }
    if (!field->type->matches(value))
      return {RAFTCS_ERR_INVALID_ARGUMENT, "the argument \"" + name + "\" of " +
                                               std::string(shape.name) + " must be " +
                                               field->type->expected};
    if (field->type->items == nullptr) continue;
    for (const json& item : value) RCS_TRY(check(*field->type->items, item));
  }
  return Status::ok();
}

}  // namespace admin_schema
}  // namespace

Status check_admin_arguments(std::string_view verb, const nlohmann::json& args) {
  using admin_schema::Shape;
  const Shape* row = std::ranges::find(admin_schema::kVerbs, verb, &Shape::name);
  return admin_schema::check(row == std::end(admin_schema::kVerbs) ? Shape{verb} : *row, args);
}

}  // namespace raftcs::server
