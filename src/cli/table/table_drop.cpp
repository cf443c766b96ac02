// table_drop.cpp: see table_drop.hpp.
#include "cli/table/table_drop.hpp"

#include <unistd.h>

#include <cstdio>
#include <memory>

#include "cli/table/table_client.hpp"
#include "tools/common/msgpack.hpp"

namespace tools {

namespace {

struct TableDrop {
  std::string service, table, field;
  bool has_field = false;  // an empty variable in a script must not drop the whole table
  bool is_dry_run = false, is_confirmed = false, is_index = false;

  std::string label(const Json& rows) const {
    return (has_field ? "field " + field + " of table " : "table ") + table + " (" + cell_of(rows) +
           (rows == 1 ? " row)" : " rows)");
  }
};

// Returns the number of the table's rows.
Json send_drop(TableClient& client, const TableDrop& drop, bool is_dry_run) {
  return client.command(
      "drop",
      {packed_text(drop.table), drop.has_field ? packed_text(drop.field) : msgpack_of_json(nullptr),
       msgpack_of_json(is_dry_run)});
}

int report_drop(const Context& context, const TableDrop& drop, const Json& rows,
                const std::string& sentence) {
  if (context.json())
    print_json({{"table", drop.table},
                {"field", drop.has_field ? Json(drop.field) : Json()},
                {"rows", rows},
                {"dropped", !drop.is_dry_run}},
               drop.is_dry_run ? After::kAsking : After::kDoing);
  else
    std::fprintf(stderr, "%s\n", sentence.c_str());
  return kDone;
}

// It asks for no confirmation, because an index can be built again from its table.
int run_index_drop(const Context& context, TableClient& client, const TableDrop& drop) {
  if (drop.has_field) throw Failure(kUsage, drop.table + " is an index; --field is for tables");
  client.command("drop_index", {packed_text(drop.table), msgpack_of_json(drop.is_dry_run)});
  if (context.json())
    print_json({{"index", drop.table}, {"dropped", !drop.is_dry_run}},
               drop.is_dry_run ? After::kAsking : After::kDoing);
  else
    std::fprintf(stderr, "index %s %s dropped. Code that declares it must then build it again\n",
                 drop.table.c_str(), drop.is_dry_run ? "can be" : "was");
  return kDone;
}

int run_table_drop(const Context& context, const TableDrop& drop) {
  TableClient client(context, drop.service);
  const TableListing listing = client.list();
  if (listing.index_meant_by(drop.table, drop.is_index) != nullptr)
    return run_index_drop(context, client, drop);
  listing.at(drop.table);
  Json rows = send_drop(client, drop, true);
  const std::string effect = "dropping " + drop.label(rows) +
                             " deletes its data permanently, and ends the rollback to code that "
                             "declares it";
  if (drop.is_dry_run) return report_drop(context, drop, rows, effect);
  if (!drop.is_confirmed) {
    if (isatty(STDIN_FILENO) == 0) throw Failure(kUsage, effect + ". Pass --yes to drop it");
    if (!is_wanted(effect + ". Drop it?")) throw Failure(kFailed, "nothing was changed");
    context.restart_timeout();
  }
  rows = send_drop(client, drop, false);
  return report_drop(context, drop, rows,
                     drop.label(rows) +
                         " was dropped, which ends the rollback to code that declares "
                         "it. Its name is free, and its memory is being freed");
}

}  // namespace

void add_table_drop_command(CLI::App& table, Context& context) {
  CLI::App* command =
      table.add_subcommand("drop", "delete a table, field or index that the active code lacks");
  const auto drop = std::make_shared<TableDrop>();
  command->add_option("SERVICE", drop->service, "name of the service")->required();
  command->add_option("TABLE", drop->table, "name of the table or index")->required();
  const CLI::Option* field =
      command->add_option("--field", drop->field, "drop only this field, such as address.zip")
          ->type_name("PATH");
  command->add_flag("--index", drop->is_index, "drop the index, if a table has the same name");
  command->add_flag("--dry-run", drop->is_dry_run, "show the effect without making the change");
  command->add_flag("--yes", drop->is_confirmed, "do not ask for confirmation");
  command->callback([&context, drop, field] {
    drop->has_field = field->count() != 0;
    context.action = [&context, drop] { return run_table_drop(context, *drop); };
  });
}

}  // namespace tools
