// row_origins.cpp: see row_origins.hpp.
#include "tables/rows/row_origins.hpp"

#include <algorithm>
#include <utility>

#include "tables/rows/moved_records.hpp"
#include "tables/rows/similar_tables.hpp"
#include "tables/schema/stored_rows.hpp"

namespace raftcs::tables {
namespace {

constexpr uint64_t kFirstOrigin = RAFTCS_ORIGIN_NONE + 1;
constexpr uint64_t kCopiedBytesMax = 256 << 20;

// Empty if the row is too large to read.
std::string known_part_of(const Table& table, std::string_view stored) {
  std::string seen;
  Out out(&seen);
  if (!from_stored(table.row, stored, &out)) seen.clear();
  return seen;
}

std::string unknown_part_of(const Table& table, std::string_view stored) {
  std::string unknown;
  for_each_partial_record(table.row, table.schema_row, stored,
                          [&unknown](const PartialRecord& record) { unknown += record.unknown; });
  return unknown;
}

std::string stored_for(const Table& from, const Table& to, std::string_view stored) {
  if (&from == &to) return std::string(stored);
  return translate_stored(from.schema_row, to.schema_row, stored);
}

bool has_partial_record_inside(const Type& row) {
  return row.kind != Type::Kind::record ||
         std::ranges::any_of(row.fields, [](const Field& each) { return each.type.has_unknown; });
}

// For messages. Empty if all fields that the code lacks have their defaults.
std::string row_at_risk(const Table& table, std::string_view stored) {
  const std::string field = unknown_field_in(table.row, table.schema_row, stored);
  if (field.empty()) return {};
  return "a row of table '" + table.name + "' with the field '" + field +
         "', which this code lacks";
}

// Whether a row has its unknown fields again after a move to `to` and back.
bool keeps_unknown_fields(const Table& from, const Table& to, std::string_view stored) {
  if (&from == &to) return true;
  const std::string there = stored_for(from, to, stored);
  const std::string back = there.empty() ? there : stored_for(to, from, there);
  return !back.empty() && unknown_part_of(from, back) == unknown_part_of(from, stored);
}

constexpr const char* kOtherTypeAdvice =
    "Fields that the code lacks go only with a whole row to a table of the same type. To keep "
    "them, deploy code that declares them in both tables";

// The name and the value of each field of a canonical record.
std::vector<std::string_view> fields_in(std::string_view record) {
  In in(record);
  std::vector<std::string_view> fields(in.map());
  for (std::string_view& field : fields) {
    const std::string_view rest = in.rest();
    in.text();
    in.value();
    field = rest.substr(0, rest.size() - in.rest().size());
  }
  return fields;
}

// What a changed copy probably keeps of a record: its first field, or else all the others.
struct Likeness {
  std::string first, others;  // empty if a match would say nothing
};

Likeness likeness_of(const Table& table, std::string_view stored) {
  const std::string record = known_part_of(table, stored);
  const std::string_view first = first_field(table.row, record);
  if (first.empty()) return {};
  const auto end = static_cast<size_t>(first.data() + first.size() - record.data());
  // Small numbers, empty values and defaults are too often equal by chance.
  bool is_distinctive = false;
  In others(std::string_view(record).substr(end));
  for (size_t i = 1; i < table.row.fields.size(); ++i) {
    others.text();
    const std::string_view value = others.value();
    is_distinctive |= value.size() > 1 && value != table.row.fields[i].fallback;
  }
  return {record.substr(0, end), is_distinctive ? record.substr(end) : std::string()};
}

}  // namespace

uint64_t RowOrigins::given_out(const Table& table, const store::Row& row) {
  Slot& slot = slot_at(row.key);
  // finish() needs the value that was overwritten, to see whether it has gone to another key.
  if (slot.row == nullptr || (slot.row->is_overwritten && slot.row->stored != row.value))
    slot.row = &seen_.emplace_back(Seen{.table = &table, .key = std::string(row.key)});
  if (!rows_.has_changed(row.key)) {
    slot.row->stored = row.value;
  } else if (slot.row->stored != row.value) {
    slot.row->stored = copies_.emplace_back(row.value);
    copied_bytes_ += row.value.size();
  }
  touched_.try_emplace(std::string(row.key), Touched{&table, slot.row->stored});
  origins_.push_back({slot.row, slot.row->stored});
  return kFirstOrigin + origins_.size() - 1;
}

void RowOrigins::erased(std::string_view key) {
  Slot& slot = slot_at(key);
  if (slot.placement != nullptr) std::exchange(slot.placement, nullptr)->is_open = false;
  if (slot.row != nullptr) slot.row->is_erased = true;
}

Result<std::string> RowOrigins::continued_by(const Table& table, std::string_view key,
                                             std::string_view row, uint64_t origin) {
  if (copied_bytes_ > kCopiedBytesMax)
    return Status(RAFTCS_ERR_TOO_LARGE,
                  "it has changed and read again more than 256 MiB of rows with fields that this "
                  "code lacks. Store each row once, or divide the work among several calls");
  Slot& slot = slot_at(key);
  touched_.try_emplace(std::string(key), Touched{&table});
  may_have_copies_ |= has_partial_record_inside(table.row);
  if (origin >= kFirstOrigin) return follow_origin(table, key, origin);
  const Overlay::Value replaced = rows_.get(key);
  if (slot.placement == nullptr) {
    placements_.push_back(
        {&table, std::string(key), std::string(row), origin, slot.row, replaced.has_value()});
    slot.placement = &placements_.back();
    copied_bytes_ += row.size();
  }
  if (replaced) {
    may_have_copies_ = true;
    if (slot.row != nullptr) slot.row->is_overwritten = true;
    return std::string(*replaced);
  }
  const Seen* before = std::exchange(slot.row, nullptr);
  return std::string(before == nullptr || before->is_claimed ? "" : before->stored);
}

Result<std::string> RowOrigins::follow_origin(const Table& table, std::string_view key,
                                              uint64_t origin) {
  if (origin - kFirstOrigin >= origins_.size())
    return Status(RAFTCS_ERR_INVALID_ARGUMENT, "the origin of a row is not from this call");
  const Origin& from = origins_[origin - kFirstOrigin];
  std::string stored = stored_for(*from.row->table, table, from.stored);
  Slot& slot = slot_at(key);
  if (slot.row == from.row) {
    from.row->is_erased = false;
    return stored;
  }
  from.row->is_claimed = true;
  from.row->moves.emplace_back(&table, key);
  if (slot.row != nullptr) slot.row->is_displaced = true;
  if (slot.placement != nullptr) slot.placement->is_open = false;
  slot = {};
  return stored;
}

RowOrigins::Ending RowOrigins::finish(bool may_guess) {
  Ending ending;
  if (!placements_.empty()) decide_placements(&ending);
  if (!may_guess) return {std::move(ending.corrections), {}};
  if (ending.warning.empty() && may_have_copies_ && !seen_.empty()) warn_of_moved_records(&ending);
  if (ending.warning.empty() && !placements_.empty()) warn_of_copied_rows(&ending);
  if (ending.warning.empty()) warn_of_archived_rows(&ending);
  if (ending.warning.empty() && !placements_.empty()) warn_of_converted_rows(&ending);
  return ending;
}

void RowOrigins::decide_placements(Ending* ending) {
  const Table* with_new_row = nullptr;
  const bool has_moved_a_row = std::ranges::any_of(seen_, &Seen::is_claimed);
  for (Placement& placement : placements_) {
    // An inserted row may have moved on, out of the reach of a correction.
    if (has_moved_a_row && !placement.is_open && !placement.replaces)
      with_new_row = placement.table;
    Seen* before = placement.predecessor;
    if (!placement.is_open || before == nullptr || before->is_claimed ||
        placement.row != known_part_of(*before->table, before->stored))
      continue;
    before->is_claimed = true;
    placement.is_open = false;
  }
  match_equal_rows(ending);
  for (const Placement& placement : placements_) {
    if (!placement.is_open || placement.replaces) continue;
    const Seen* before = placement.predecessor;
    if (before == nullptr || before->is_claimed) with_new_row = placement.table;
    if (before != nullptr) decide_reinsertion(placement, ending);
  }
  if (with_new_row != nullptr) warn_of_lost_rows(*with_new_row, ending);
}

// Equal rows are paired in the order in which they were read and written. A row that replaces
// another, or equals one that was only replaced, may be equal by chance: a transfer can exchange
// two balances. So that gives only a warning.
void RowOrigins::match_equal_rows(Ending* ending) {
  std::multimap<std::string, Seen*> erased_rows;
  std::multimap<std::string, Seen*> overwritten_rows;
  const auto overwritten_elsewhere = [&](const std::string& key, const std::string& row) -> Seen* {
    for (auto [each, end] = overwritten_rows.equal_range(row); each != end; ++each)
      if (each->second->key != key) return each->second;
    return nullptr;
  };
  for (Seen& row : seen_) {
    if (row.is_claimed || !(row.is_erased || row.is_overwritten)) continue;
    std::string known = known_part_of(*row.table, row.stored);
    if (row.is_erased)
      erased_rows.emplace(std::move(known), &row);
    else
      overwritten_rows.emplace(std::move(known), &row);
  }
  for (Placement& placement : placements_) {
    if (!placement.is_open || placement.origin == RAFTCS_ORIGIN_NONE) continue;
    const auto same = erased_rows.lower_bound(placement.row);
    const bool was_erased = same != erased_rows.end() && same->first == placement.row;
    Seen* row = was_erased ? same->second : overwritten_elsewhere(placement.key, placement.row);
    const std::string_view last_written = rows_.get(placement.key).value_or("");
    if (row == nullptr)
      row = overwritten_elsewhere(placement.key, known_part_of(*placement.table, last_written));
    if (row == nullptr) continue;
    if (was_erased && !placement.replaces) {
      erased_rows.erase(same);
      row->is_claimed = true;
      row->moves.emplace_back(placement.table, placement.key);
      placement.is_open = false;
      ending->corrections.push_back(
          {placement.table, placement.key, stored_for(*row->table, *placement.table, row->stored)});
      continue;
    }
    std::string risk = row_at_risk(*row->table, row->stored);
    if (risk.empty()) risk = row_at_risk(*placement.table, last_written);
    if (!risk.empty())
      ending->warning = "it seems to move or replace " + risk +
                        ", by copying values. That field stays at its key. Store the objects that "
                        "you have read, or use swap or rename if the table has them";
  }
}

void RowOrigins::decide_reinsertion(const Placement& placement, Ending* ending) {
  Seen& before = *placement.predecessor;
  const Table& table = *placement.table;
  if (std::exchange(before.is_claimed, true)) {
    ending->corrections.push_back({&table, placement.key, {}});
    return;
  }
  const std::string risk = row_at_risk(table, before.stored);
  if (risk.empty()) return;
  ending->warning = "it reads and deletes " + risk +
                    ", and stores a different one under its key, which inherits the field. To keep "
                    "that field, replace the row without deleting it. To drop it, delete the row "
                    "without reading or scanning it";
}

void RowOrigins::warn_of_lost_rows(const Table& inserted_into, Ending* ending) const {
  for (const Seen& row : seen_) {
    if (!row.is_erased || row.is_claimed) continue;
    const std::string risk = row_at_risk(*row.table, row.stored);
    if (risk.empty()) continue;
    ending->warning =
        "it deletes " + risk + ", and inserts a different row into '" + inserted_into.name +
        "'. If that is the same row, it has lost the field. " +
        (have_same_rows(*row.table, inserted_into) ? "Move a row first, and change it afterwards"
                                                   : kOtherTypeAdvice);
    return;
  }
}

// A row that goes into another type has no origin there, so only the types can tell.
void RowOrigins::warn_of_archived_rows(Ending* ending) const {
  for (const Seen& row : seen_) {
    const bool is_reinserted = row.is_claimed && row.moves.empty();
    if (!(row.is_erased || row.is_displaced) || is_reinserted) continue;
    const auto keeps_fields = [&row](const Table* to) {
      return keeps_unknown_fields(*row.table, *to, row.stored);
    };
    const auto is_intact = [&](const auto& move) {
      return rows_.get(move.second) && keeps_fields(move.first);
    };
    if (std::ranges::any_of(row.moves, is_intact)) continue;
    const auto may_have_lost_fields = [&](const Table* to) {
      return to != row.table && can_take_record(to->row, row.table->row) &&
             !((row.is_claimed || have_same_rows(*row.table, *to)) && keeps_fields(to));
    };
    const auto target = std::ranges::find_if(written_tables_, may_have_lost_fields);
    if (target == written_tables_.end()) continue;
    const std::string risk = row_at_risk(*row.table, row.stored);
    if (risk.empty()) continue;
    ending->warning = "it deletes " + risk + ", and seems to move the row to '" + (*target)->name +
                      "', which does not get that field. " + kOtherTypeAdvice;
    return;
  }
}

// A copy has no origin, so it lacks the unknown fields of its source. A row that replaces another
// counts as a copy only if it has the first field of a different row.
void RowOrigins::warn_of_copied_rows(Ending* ending) const {
  std::map<std::string, const Seen*> sources;
  for (const Seen& row : seen_) {
    if (row_at_risk(*row.table, row.stored).empty()) continue;
    Likeness likeness = likeness_of(*row.table, row.stored);
    sources.emplace(std::move(likeness.first), &row);
    sources.emplace(std::move(likeness.others), &row);
  }
  sources.erase("");
  if (sources.empty()) return;
  for (const Placement& placement : placements_) {
    if (!placement.is_open) continue;
    const std::string_view stored = rows_.get(placement.key).value_or("");
    const Likeness made = likeness_of(*placement.table, stored);
    const Seen* before = placement.predecessor;
    if (before != nullptr && likeness_of(*before->table, before->stored).first == made.first)
      continue;
    auto source = sources.find(made.first);
    if (source == sources.end() && !placement.replaces) source = sources.find(made.others);
    if (source == sources.end()) continue;
    const Seen& original = *source->second;
    if (unknown_part_of(*original.table, original.stored) ==
        unknown_part_of(*placement.table, stored))
      continue;
    ending->warning = "it seems to store a copy of " +
                      row_at_risk(*original.table, original.stored) +
                      ". The copy does not get that field. Store the object that you have read, "
                      "and change it afterwards";
    return;
  }
}

// A later command may delete the source. A record of another table counts as a copy if it has all
// fields of a row that was read, with the value of the first, and lacks its unknown values.
const RowOrigins::Seen* RowOrigins::converted_row(const Table& from, const Table& to) const {
  struct Original {
    const Seen* row;
    std::string unknown;
  };
  std::map<std::string, Original, std::less<>> by_first_field;
  for (const Seen& row : seen_) {
    if (row.table != &from || row_at_risk(from, row.stored).empty()) continue;
    const std::string known = known_part_of(from, row.stored);
    if (const auto fields = fields_in(known); !fields.empty())
      by_first_field.emplace(fields[0], Original{&row, unknown_part_of(from, row.stored)});
  }
  const Seen* found = nullptr;
  const auto check = [&](const PartialRecord& record) {
    if (!can_take_record(record.type, from.row)) return;
    for (const std::string_view field : fields_in(record.known))
      if (const auto source = by_first_field.find(field);
          source != by_first_field.end() && source->second.unknown != record.unknown)
        found = source->second.row;
  };
  for (const Placement& placement : placements_) {
    if (placement.table != &to || !placement.is_open) continue;
    if (const Overlay::Value stored = rows_.get(placement.key))
      for_each_partial_record(to.row, to.schema_row, *stored, check);
  }
  return found;
}

void RowOrigins::warn_of_converted_rows(Ending* ending) const {
  std::set<const Table*> read_tables;
  for (const Seen& row : seen_) read_tables.insert(row.table);
  for (const Table* from : read_tables) {
    for (const Table* to : written_tables_) {
      if (from == to || from->row.kind != Type::Kind::record || have_same_rows(*from, *to) ||
          !share_an_unknown_field(*from, *to))
        continue;
      if (const Seen* row = converted_row(*from, *to))
        ending->warning = "it seems to copy " + row_at_risk(*from, row->stored) + ", to '" +
                          to->name + "'. The copy does not get that field. " + kOtherTypeAdvice;
    }
  }
}

void RowOrigins::warn_of_moved_records(Ending* ending) const {
  std::map<std::string_view, std::string_view> corrected;
  for (const Correction& each : ending->corrections) corrected[each.key] = each.continues;
  MovedRecords records;
  for (const auto& [key, row] : touched_) {
    if (!row.first_read.empty()) records.add_before(*row.table, row.first_read);
    const Placement* placement = slots_.at(key).placement;
    const bool may_be_copy = placement != nullptr && placement->is_open && placement->replaces &&
                             placement->origin != RAFTCS_ORIGIN_NONE;
    const std::string_view stored =
        corrected.contains(key) ? corrected[key] : rows_.get(key).value_or("");
    if (!stored.empty()) records.add_after(*row.table, stored, may_be_copy);
  }
  if (const std::string field = records.misplaced_field(); !field.empty())
    ending->warning = "it seems to move, copy or replace a record, but this code lacks the " +
                      field +
                      ", which stays at its old place. That is right if the record was only "
                      "changed or removed. Otherwise declare that field, or move only whole rows";
}

}  // namespace raftcs::tables
