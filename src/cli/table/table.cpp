// table.cpp: the commands `raftcs table`, which read and write a service's tables without its code.
#include <cstdio>
#include <memory>
#include <utility>

#include "cli/process/interrupt.hpp"
#include "cli/table/index_builds.hpp"
#include "cli/table/table_client.hpp"
#include "cli/table/table_drop.hpp"
#include "cli/table/table_feed.hpp"
#include "cli/table/table_quota.hpp"
#include "cli/table/table_repair.hpp"
#include "cli/table/table_transfer.hpp"
#include "tools/common/json_input.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/value_input.hpp"

namespace tools {

namespace {

struct TableLookup {
  std::string service, table, key;
  std::optional<std::string> prefix, from, until;
  uint64_t limit = UINT64_MAX;
  bool is_reverse = false, is_index = false;
};

std::string packed_index_values(const std::vector<ValueType>& types, Json values) {
  if (values.size() > types.size())
    throw WrongArguments("there are more values than the index's fields and the row's key");
  std::string packed;
  append_count(packed, false, values.size());
  for (size_t i = 0; i < values.size(); ++i) {
    Json& value = values[i];
    ValueType type = value.is_null() ? types[i] : without_optional(types[i]);
    if (i + 1 == values.size() && value.is_array() && value.size() < type.parts.size())
      type.parts.resize(value.size());
    const std::string name = "value " + std::to_string(i + 1);
    ValueInput().convert(type, value, name);
    packed += encode_value(type, value, name);
  }
  return packed;
}

// A word is a value of the first field, or an array of leading fields and the row's key.
std::string packed_index_value(const Json& index, const StoredTable& table,
                               const std::string& word) {
  std::vector<ValueType> types;
  for (const Json& type : index.at("types")) types.push_back(parse_stored_type(type));
  types.push_back(table.key);
  if (word.starts_with('[')) {
    try {
      return packed_index_values(types, read_json(word));
    } catch (const BadJson& bad) {
      throw Failure(kUsage, "the value " + word + " " + bad.what());
    } catch (const WrongArguments& wrong) {
      throw Failure(kUsage, wrong.what());
    }
  }
  if (word == "null" && types[0].kind == ValueType::Kind::optional)
    return msgpack_of_json(Json::array({nullptr}));
  return packed_key(without_optional(types[0]), word, true);
}

// The types are left out, because they are in an internal form.
Json indexes_of_table(const Json& indexes, const std::string& table) {
  Json found = Json::array();
  for (Json index : indexes) {
    index.erase("types");
    if (index.at("table") == table) found.push_back(std::move(index));
  }
  return found;
}

void print_indexes(const std::string& service, const Json& indexes) {
  Json rows = Json::array();
  for (const Json& index : indexes)
    rows.push_back({{"index", index.at("name")},
                    {"table", index.at("table")},
                    {"fields", join(index.at("fields").get<std::vector<std::string>>(), ", ")},
                    {"unique", index.at("unique")},
                    {"state", index.at("state")},
                    {"code", index.at("declared_by")}});
  if (!rows.empty()) write_out("\n" + table_of(rows, {}));
  std::fputs(describe_index_builds(service, indexes, "raftcs: ").c_str(), stderr);
}

int list_tables(const Context& context, const TableLookup& lookup) {
  const TableListing listing = TableClient(context, lookup.service).list();
  Json all = Json::array();
  for (const StoredTable& table : listing.tables)
    all.push_back({{"table", table.name},
                   {"rows", table.rows},
                   {"key", table.key.text},
                   {"row", text_with_defaults(table.row)}});
  const Json indexes = indexes_in(listing.document);
  if (context.json()) {
    for (Json& table : all)
      if (Json own = indexes_of_table(indexes, table.value("table", "")); !own.empty())
        table["indexes"] = std::move(own);
    print_json(all);
  } else {
    write_out(table_of(all, {"table", "rows", "key", "row"}));
    print_indexes(lookup.service, indexes);
  }
  if (listing.document.value("sweeping", false))
    std::fputs("raftcs: the memory of dropped data or a discarded index is still being freed\n",
               stderr);
  return kDone;
}

int get_table_row(const Context& context, const TableLookup& lookup) {
  TableClient client(context, lookup.service);
  const TableListing listing = client.list();
  const StoredTable& table = listing.at(lookup.table);
  const Json row =
      client.query("get", {packed_text(table.name), packed_key(table.key, lookup.key, false)});
  write_out(escape_controls(json_text(table.row, row)) + "\n");
  return kDone;
}

TableRange scan_range(const TableLookup& lookup, const StoredTable& table, const Json* index) {
  const auto packed = [&](const std::string& word) {
    return index != nullptr ? packed_index_value(*index, table, word)
                            : packed_key(table.key, word, true);
  };
  TableRange range{.is_reverse = lookup.is_reverse, .index = index != nullptr ? lookup.table : ""};
  if (lookup.prefix) range.prefix = packed(*lookup.prefix);
  if (lookup.from) range.start = packed(*lookup.from);
  if (lookup.until) range.stop = packed(*lookup.until);
  return range;
}

void print_scan(const Context& context, const TableLookup& lookup, TableClient& client,
                uint64_t holder) {
  const TableListing state = client.list(holder);
  const Json* index = state.index_meant_by(lookup.table, lookup.is_index);
  if (index != nullptr && index->at("state") != "ready")
    throw Failure(kFailed, describe_index_state(lookup.service, *index));
  if (index != nullptr && index->at("types").empty())
    throw Failure(kFailed, "index " + lookup.table + " can be scanned once its code is active");
  const StoredTable& table = state.at(index != nullptr ? index->value("table", "") : lookup.table);
  const TableRange range = scan_range(lookup, table, index);
  uint64_t count = 0;
  for (std::optional<std::string> after = ""; after && count < lookup.limit;) {
    TablePage page = client.read(holder, state, table, range, *after, lookup.limit - count);
    std::string text;
    for (const auto& [key, row] : page.rows) {
      if (context.json()) {
        text.append(count == 0 ? "[" : ",\n").append("{\"key\":").append(key);
        text.append(",\"row\":").append(row).append("}");
      } else {
        text.append(key).append("\t").append(row).append("\n");
      }
      ++count;
    }
    write_out(text);
    after = std::move(page.after);
  }
  if (context.json()) write_out(count == 0 ? "[]\n" : "]\n");
}

int scan_table(const Context& context, const TableLookup& lookup) {
  TableClient client(context, lookup.service);
  catch_interrupts(true);
  const uint64_t holder = new_holder();
  try {
    print_scan(context, lookup, client, holder);
  } catch (const Failure& failure) {
    if (failure.exit_code() != kUnavailable) client.release(holder);
    throw;
  }
  client.release(holder);
  return kDone;
}

CLI::App* add_lookup(CLI::App& parent, Context& context, const char* name, const char* about,
                     const std::shared_ptr<TableLookup>& lookup,
                     int (*run)(const Context&, const TableLookup&)) {
  CLI::App* command = parent.add_subcommand(name, about);
  command->add_option("SERVICE", lookup->service, "name of the service")->required();
  if (run != list_tables)
    command->add_option("TABLE", lookup->table, "name of the table")->required();
  command->callback([&context, lookup, run] {
    context.action = [&context, lookup, run] { return run(context, *lookup); };
  });
  return command;
}

CLI::App* add_transfer(CLI::App& parent, Context& context, const char* name, const char* about,
                       const std::shared_ptr<TableTransfer>& transfer,
                       int (*run)(const Context&, const TableTransfer&)) {
  CLI::App* command = parent.add_subcommand(name, about);
  command->add_option("SERVICE", transfer->service, "name of the service")->required();
  command->add_option("TABLE", transfer->table, "name of the table; default: all");
  command->add_option("FILE", transfer->file, "name of the file; default: a standard stream");
  command->add_flag("--restart", transfer->restart, "do not resume an interrupted run");
  command->callback([&context, transfer, run] {
    // No table has these characters in its name.
    if (transfer->file.empty() && transfer->table.find_first_of("./-") != std::string::npos)
      std::swap(transfer->table, transfer->file);
    if (transfer->file == "-") transfer->file.clear();
    transfer->format.csv.file_name = transfer->file;
    context.action = [&context, transfer, run] { return run(context, *transfer); };
  });
  return command;
}

void add_import_format(CLI::App& command, ImportFormat& format) {
  const auto add_names = [&](const char* option, std::vector<std::string>& names,
                             const char* about) {
    return command.add_option(option, names, about)
        ->delimiter(',')
        ->allow_extra_args(false)
        ->type_name("NAME,NAME");
  };
  CLI::Option* key = add_names("--key-fields", format.key_fields,
                               "read CSV or flat JSON, with these columns as the key");
  add_names("--ignore-fields", format.ignored_fields, "leave out these columns")->needs(key);
  add_csv_options(command, format.csv, key);
  command
      .add_option("--duration-unit", format.duration_unit,
                  "unit of durations that are numbers: s, ms, us or ns")
      ->type_name("UNIT");
  command.add_flag("--assume-utc", format.assumes_utc, "read times without a time zone as UTC");
}

}  // namespace

void add_table_commands(CLI::App& app, Context& context) {
  CLI::App& table = *app.add_subcommand(
      "table", "read, follow, copy, import and repair the tables of a table service");
  table.require_subcommand(1);
  const auto lookup = std::make_shared<TableLookup>();
  add_lookup(table, context, "list", "list the tables with their sizes, types and indexes", lookup,
             list_tables);
  add_lookup(table, context, "get", "print one row as JSON", lookup, get_table_row)
      ->add_option("KEY", lookup->key, "the key as JSON; a string needs no quotes")
      ->required();
  CLI::App* scan =
      add_lookup(table, context, "scan", "print keys and rows in key order", lookup, scan_table);
  scan->footer(
      "TABLE may be an index. A KEY is then a value of its first field, or an array of\n"
      "values of its leading fields, and --prefix selects equal ones.");
  scan->add_flag("--index", lookup->is_index, "scan the index, if a table has the same name");
  scan->add_option("--prefix", lookup->prefix,
                   "the start of a string, or first elements of a tuple")
      ->type_name("KEY");
  scan->add_option("--from", lookup->from, "the lowest key")->type_name("KEY");
  scan->add_option("--until", lookup->until, "stop before this key")->type_name("KEY");
  add_number(scan, "--limit", lookup->limit, "print at most this many rows");
  scan->add_flag("--reverse", lookup->is_reverse, "start with the highest key");
  const auto transfer = std::make_shared<TableTransfer>();
  add_transfer(table, context, "export", "write one consistent state as JSON Lines", transfer,
               export_tables);
  CLI::App* import =
      add_transfer(table, context, "import", "check and store the rows of a CSV or JSON Lines file",
                   transfer, import_tables);
  import->add_flag("--dry-run", transfer->is_dry_run, "only check the rows and print warnings");
  import
      ->add_flag("--skip-deleted", transfer->skips_deleted,
                 "resume although rows of the interrupted run were deleted")
      ->excludes("--restart");
  add_number(import, "--advance-index", transfer->used_index,
             "continue ctx.index above this number instead of making it jump");
  add_import_format(*import, transfer->format);
  add_table_repair_commands(table, context);
  add_table_feed_commands(table, context);
  add_table_drop_command(table, context);
  add_table_quota_command(table, context);
}

}  // namespace tools
