// table_repair.cpp: see table_repair.hpp.
#include "cli/table/table_repair.hpp"

#include <cstdio>
#include <memory>

#include "cli/table/table_client.hpp"
#include "tools/common/json_input.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/value_input.hpp"

namespace tools {
namespace {

struct TableRepair {
  std::string service, table, key;
  std::optional<std::string> fields;  // nothing: the row is deleted
  bool is_dry_run = false;
};

// A record has only the given fields, so that the node keeps the others.
std::string packed_fields(const ValueType& declared, Json& value, const std::string& path,
                          ValueInput& input) {
  const ValueType& type = without_optional(declared);
  const bool is_record = type.kind == ValueType::Kind::record && type.format != "tuple";
  const std::string name = path.empty() ? "the row" : path;
  if (is_record && !value.is_object() && (!value.is_null() || &type == &declared))
    throw WrongArguments(name + " must be a JSON object with the fields to change");
  if (!is_record || value.is_null()) {
    input.convert(declared, value, name);
    return encode_value(declared, value, name);
  }
  std::string packed;
  append_count(packed, true, value.size());
  for (auto& [given, item] : value.get_ref<Json::object_t&>()) {
    const std::string item_path = path.empty() ? given : std::string(path).append(".") + given;
    const ValueType* field = find_field(type.parts, given);
    if (field == nullptr)
      throw WrongArguments(
          join({"there is no field '", item_path, "'; ", name, " is ", type.text}, ""));
    packed += packed_text(field->name) + packed_fields(*field, item, item_path, input);
  }
  return packed;
}

std::string packed_row_fields(const StoredTable& table, const std::string& text) {
  try {
    Json fields = read_json(text, kTypedJsonDepthMax);
    ValueInput input({.source = ValueSource::json_argument});
    std::string packed = packed_fields(table.row, fields, {}, input);
    for (const std::string& warning : input.warnings())
      std::fprintf(stderr, "raftcs: %s\n", escape_controls(warning).c_str());
    return packed;
  } catch (const BadJson& bad) {
    throw Failure(kUsage, "the row was not changed: " + value_excerpt(text) + " " + bad.what() +
                              ". A string needs double quotes");
  } catch (const WrongArguments& wrong) {
    throw Failure(kUsage, std::string("the row was not changed: ") + wrong.what());
  }
}

int repair_table_row(const Context& context, const TableRepair& repair) {
  TableClient client(context, repair.service);
  const TableListing listing = client.list();
  const StoredTable& table = listing.at(repair.table);
  std::vector<std::string> arguments{packed_text(table.name),
                                     packed_key(table.key, repair.key, false),
                                     msgpack_of_json(repair.is_dry_run)};
  if (repair.fields) arguments.push_back(packed_row_fields(table, *repair.fields));
  const Json before = client.command(repair.fields ? "set" : "delete", arguments);
  write_out(escape_controls(json_text(table.row, before)) + "\n",
            repair.is_dry_run ? After::kAsking : After::kDoing);
  const char* done = repair.fields ? "changed" : "deleted";
  if (repair.is_dry_run)
    std::fprintf(stderr, "this row can be %s; nothing was changed\n", done);
  else
    std::fprintf(stderr, "%s the row, which is printed as it was before\n", done);
  return kDone;
}

}  // namespace

void add_table_repair_commands(CLI::App& table, Context& context) {
  const auto repair = std::make_shared<TableRepair>();
  const auto add = [&](const char* name, const char* about) {
    CLI::App* command = table.add_subcommand(name, about);
    command->add_option("SERVICE", repair->service, "name of the service")->required();
    command->add_option("TABLE", repair->table, "name of the table")->required();
    command->add_option("KEY", repair->key, "the key as JSON; a string needs no quotes")
        ->required();
    command->add_flag("--dry-run", repair->is_dry_run, "check the change without making it");
    command->callback([&context, repair] {
      context.action = [&context, repair] { return repair_table_row(context, *repair); };
    });
    return command;
  };
  add("set", "change some fields of a row, and print the row from before")
      ->add_option("FIELDS", repair->fields, "a JSON object, or the value if the row has no fields")
      ->required();
  add("delete", "delete a row, and print it");
}

}  // namespace tools
