// table_feed.cpp: see table_feed.hpp.
#include "cli/table/table_feed.hpp"

#include <cstdio>
#include <memory>
#include <utility>

#include "cli/process/interrupt.hpp"
#include "cli/table/byte_sizes.hpp"
#include "cli/table/feed_reader.hpp"
#include "cli/table/sqlite_copy.hpp"
#include "tools/common/payload.hpp"

namespace tools {
namespace {

constexpr int kPositionGone = 5;  // an exit code

struct FeedOptions {
  std::string service, table;
  std::optional<std::string> keep, from;
  bool turns_off = false;
};

std::string describe_feed(const Json& feed) {
  if (feed.is_null()) return "feed: off\n";
  return "feed: on\nkeep: " + byte_size_text(feed.at("keep_bytes").get<uint64_t>()) +
         "\nused: " + byte_size_text(feed.at("used_bytes").get<uint64_t>()) +
         "\noldest position: " + cell_of(feed.at("oldest")) +
         "\nnewest position: " + cell_of(feed.at("position")) + "\n";
}

int run_table_feed(const Context& context, const FeedOptions& options) {
  const std::optional<uint64_t> bytes = options.keep ? parse_byte_size(*options.keep) : 0;
  if (!bytes)
    throw Failure(kUsage, "--keep needs a whole number of KiB, MiB or GiB such as 64MiB, not '" +
                              *options.keep + "'. To end the feed, use --off");
  TableClient client(context, options.service);
  const bool changes = options.keep || options.turns_off;
  const Json feed = changes ? client.command("feed", {packed_number(*bytes)})
                            : client.list().document.value("feed", Json());
  const After after = changes ? After::kDoing : After::kAsking;
  if (!context.json()) return write_out(describe_feed(feed), after), kDone;
  Json document = {{"enabled", !feed.is_null()}};
  if (!feed.is_null()) document.update(feed);
  print_json(document, after);
  return kDone;
}

// A line is complete once it is known whether another change of its transaction follows.
class ChangeLines {
 public:
  explicit ChangeLines(const FeedOptions& options) : version_(options.from.value_or("")) {}

  std::string add(const ChangePage& page, const TableListing& listing) {
    std::string lines;
    for (const Json& change : page.changes) {
      const auto number = change.at(0).get<uint64_t>();
      finish(page.next, number != held_number_, &lines);
      const StoredTable& table = listing.at(change.at(2).get<std::string>());
      held_number_ = number;
      held_.append("{\"change\":").append(change.at(1).dump());
      held_.append(",\"table\":").append(change.at(2).dump());
      held_.append(",\"key\":").append(json_text(table.key, change.at(3)));
      held_.append(",\"row\":").append(json_text(table.row, change.at(4)));
    }
    if (held_number_ <= page.next.number()) finish(page.next, true, &lines);
    return lines + position_line(page.next);
  }

  // Such a line looks like the end of a transaction, so none may appear inside one.
  std::string position_line(const FeedPlace& reached) {
    if (reached.part != 0 || reached.position == version_) return {};
    version_ = reached.position;
    return R"({"change":"position","table":null,"key":null,"row":null,"version":")" + version_ +
           R"(","last":")" + version_ + "\"}\n";
  }

 private:
  // A reader that resumes from the `version` of any line misses nothing.
  void finish(const FeedPlace& feed, bool is_last, std::string* lines) {
    if (held_.empty()) return;
    version_ = feed.position_of(is_last ? held_number_ : held_number_ - 1);
    lines->append(escape_controls(held_)).append(R"(,"version":")").append(version_);
    lines->append(R"(","last":")").append(feed.position_of(held_number_)).append("\"}\n");
    held_.clear();
  }

  std::string version_;  // the latest position that the reader has
  std::string held_;
  uint64_t held_number_ = 0;
};

void print_table_changes(LastingClient& client, const FeedOptions& options, TableListing listing) {
  // The node judges a position, so that it is gone also if the feed is off.
  const bool has_position = options.from && listing.document.contains("feed");
  FeedPlace place{has_position ? *options.from
                               : cell_of(required_feed(listing, options.service).at("position"))};
  if (!options.from && !options.table.empty()) listing.at(options.table);
  if (!options.from) std::fprintf(stderr, "following from %s\n", place.position.c_str());
  ChangeLines lines(options);
  write_out(lines.position_line(place));
  const auto step = [&](TableClient& tables) {
    const ChangePage page = read_change_page(tables, place, options.table);
    if (listing.document.value("schema", Json()) != page.schema) {
      listing = tables.list();  // the page is read again, because the schema may change again
      std::fputs("raftcs: a deployment has changed the tables; see 'raftcs table list'\n", stderr);
      return;
    }
    write_out(lines.add(page, listing));
    place = page.next;
    if (!page.has_more) pause_between_polls();
  };
  while (!interrupted()) client.attempt(step);
}

int follow_table_feed(const Context& context, const FeedOptions& options) {
  LastingClient client(context, options.service);
  bool has_position = options.from.has_value();
  try {
    TableListing listing = client.await_listing();
    has_position = true;
    print_table_changes(client, options, std::move(listing));
  } catch (const TableRefusal& refusal) {
    if (refusal.status != RAFTCS_ERR_EVICTED) throw;
    throw Failure(kPositionGone, describe(refusal.status, refusal.what()));
  } catch (const NoSuchService& missing) {
    if (!has_position) throw;
    throw Failure(kPositionGone, std::string("the position is gone: ") + missing.what());
  }
  return kDone;
}

}  // namespace

void add_table_feed_commands(CLI::App& table, Context& context) {
  const auto options = std::make_shared<FeedOptions>();
  const auto add = [&](const char* name, const char* about,
                       int (*run)(const Context&, const FeedOptions&)) {
    CLI::App* command = table.add_subcommand(name, about);
    command->add_option("SERVICE", options->service, "name of the service")->required();
    command->callback([&context, options, run] {
      context.action = [&context, options, run] { return run(context, *options); };
    });
    return command;
  };
  CLI::App* feed = add("feed", "show, enable, resize or end the change feed", run_table_feed);
  feed->add_option("--keep", options->keep, "keep this much of the latest changes, such as 64MiB")
      ->type_name("SIZE");
  feed->add_flag("--off", options->turns_off, "end the feed, and discard its changes")
      ->excludes("--keep");
  CLI::App* follow = add("follow", "print each committed change as JSON Lines", follow_table_feed);
  follow->add_option("TABLE", options->table, "name of the table; default: all");
  follow->add_option("--from", options->from, "print the changes after it; default: from now on")
      ->type_name("POSITION");
  follow->add_flag("--positions")->description("print position lines, which is the default");
  follow->footer(
      "A position line shows that the feed has advanced without a matching change.\n"
      "The exit code is 5 if the position is gone.");

  const auto wanted = std::make_shared<TableCopy>();
  CLI::App* copy = table.add_subcommand("copy", "write one consistent state to an SQLite file");
  copy->add_option("SERVICE", wanted->service, "name of the service")->required();
  copy->add_option("FILE", wanted->file, "a new file, or an earlier copy")->required();
  copy->add_flag("--follow", wanted->follows, "keep the file current; needs the change feed");
  copy->add_option("--tables", wanted->tables, "take only these tables; the file remembers them")
      ->allow_extra_args(false)
      ->type_name("TABLE,TABLE");
  copy->add_option("--ignore-fields", wanted->ignored_fields,
                   "leave out these fields; the file remembers them")
      ->allow_extra_args(false)
      ->type_name("TABLE.FIELD,TABLE.FIELD");
  copy->add_option("--add-fields", wanted->added_fields,
                   "also take these, which are newer than the file's selection")
      ->allow_extra_args(false)
      ->type_name("TABLE.FIELD,TABLE");
  copy->callback([&context, wanted] {
    context.action = [&context, wanted] { return copy_tables(context, *wanted); };
  });
}

}  // namespace tools
