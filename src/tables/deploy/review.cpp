// review.cpp: see review.hpp.
#include "tables/deploy/review.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <type_traits>

#include "base/sha256.hpp"
#include "tables/schema/schema.hpp"
#include "tables/schema/stored_schema.hpp"
#include "tables/types/arguments.hpp"
#include "tables/types/index_fields.hpp"
#include "tables/types/translation.hpp"

namespace raftcs::tables {
namespace {

// An entry can exceed the limit of a transaction by 1 MiB and still fit into a frame.
constexpr size_t kInterfaceBytesMax = 512 << 10;
// A type's digest is written as an enumeration of one string, so that a signature still parses.
constexpr std::string_view kTypeDigestMark = "raftcs.digest:";
constexpr size_t kTypeDigestDigits = 16;
constexpr size_t kShortTypeBytesMax = 64;
constexpr std::string_view kOfArgument = ", argument ";
constexpr std::string_view kRecord = "record";  // for a row, whose fields are listed separately
constexpr std::array kMethodLabels{
    "command", "query", "the timer hook", "the session start hook", "the session end hook", "task"};

// The signatures whose long types are digests. The first choice that fits is stored.
enum class DigestsIn : uint8_t { nothing, methods, everything };

// Inner types go first, so that as much structure as possible remains to be compared.
void shorten_type(Type* type) {
  for (Type& part : type->parts) shorten_type(&part);
  for (Field& field : type->fields) shorten_type(&field.type);
  const std::string text = text_of(*type);
  if (text.size() <= kShortTypeBytesMax || type->kind == Type::Kind::optional) return;
  *type = Type(Type::Kind::text, "enum");
  Out(&type->choices.emplace_back())
      .text(std::string(kTypeDigestMark) + sha256_hex(text).substr(0, kTypeDigestDigits));
}

bool is_type_digest(const Type& type) {
  return type.choices.size() == 1 && type.choices[0].contains(kTypeDigestMark);
}

std::string recorded_text(const Type& type, bool has_digests) {
  if (!has_digests) return text_of(type);
  Type shortened = type;
  shorten_type(&shortened);
  return text_of(shortened);
}

std::string period_suffix(int64_t period_ms) {
  return " every " + std::to_string(period_ms) + " ms";
}

struct CodeInterface {
  std::map<std::string, std::string> signatures;  // of tables, their fields, and methods
  // The names of values that travel by position. Those of removed methods and arguments stay,
  // because their clients may still run when a later deployment brings them back.
  std::map<std::string, std::vector<std::string>> positions;
  // A method, and the path of an argument or of a field in one, whose default is not nil.
  std::set<std::pair<std::string, std::string>> defaults;
  // By place. Those that later code lacks stay, because rows and clients may still have them.
  std::map<std::string, MemberNumbers> members;

  // These are not stored.
  std::map<std::string, std::vector<Field>> arguments;   // for their former names
  std::set<std::pair<std::string, std::string>> inputs;  // each path

  static CodeInterface of(const Definition& code, DigestsIn digests) {
    CodeInterface all;
    for (const Table& table : code.tables) all.add(table, digests == DigestsIn::everything);
    for (const Method& method : code.methods) all.add(method, digests != DigestsIn::nothing);
    for (const TableIndex& index : code.indexes)
      all.signatures["index " + index.name] = text_of(index);
    return all;
  }

  static CodeInterface decode(std::string_view bytes) {
    CodeInterface all;
    ByteReader in(Bytes::copy(bytes));
    for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
      std::string& signature = all.signatures[in.text()];
      signature = in.text();
    }
    for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
      std::vector<std::string>& names = all.positions[in.text()];
      for (uint64_t count = in.varint(); count > 0 && !in.failed(); --count)
        names.push_back(in.text());
    }
    for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left)
      all.defaults.insert({in.text(), in.text()});
    for (uint64_t left = in.at_end() ? 0 : in.varint(); left > 0 && !in.failed(); --left) {
      MemberNumbers& numbers = all.members[in.text()];
      for (uint64_t count = in.varint(); count > 0 && !in.failed(); --count) {
        int64_t& number = numbers[in.text()];
        number = static_cast<int64_t>(in.varint());
      }
    }
    return all;
  }

  std::string encode() const {
    ByteWriter out;
    out.varint(signatures.size());
    for (const auto& [name, signature] : signatures) {
      out.text(name);
      out.text(signature);
    }
    out.varint(positions.size());
    for (const auto& [place, names] : positions) {
      out.text(place);
      out.varint(names.size());
      for (const std::string& name : names) out.text(name);
    }
    out.varint(defaults.size());
    for (const auto& [label, path] : defaults) {
      out.text(label);
      out.text(path);
    }
    if (!members.empty()) out.varint(members.size());
    for (const auto& [place, numbers] : members) {
      out.text(place);
      out.varint(numbers.size());
      for (const auto& [name, number] : numbers) {
        out.text(name);
        out.varint(static_cast<uint64_t>(number));
      }
    }
    return out.take_bytes().str();
  }

  // The tables and methods with their types, but without defaults, former names and periods.
  Definition declarations() const {
    std::string text;
    for (auto at = signatures.begin(); at != signatures.end();) {
      const auto& [label, signature] = *at++;
      if (signature.empty() || label.starts_with("index ")) continue;
      if (!label.starts_with("table ")) {
        const size_t end = label.starts_with("task ") ? signature.rfind(" ->") : signature.size();
        text.append(label).append(signature, 0, end) += '\n';
        continue;
      }
      const std::string of_field = label + ", field ";
      std::string fields;
      for (; at != signatures.end() && at->first.starts_with(of_field); ++at)
        fields +=
            (fields.empty() ? "" : ", ") + at->first.substr(of_field.size()) + ": " + at->second;
      text.append(label).append(": ").append(signature);
      if (text.ends_with(kRecord))
        text.replace(text.size() - kRecord.size(), kRecord.size(), "{" + fields + "}");
      text += '\n';
    }
    Result<Definition> parsed = parse_definition(text);
    return parsed ? std::move(*parsed) : Definition();
  }

  void add(const Table& table, bool has_digests) {
    const bool is_record = table.row.kind == Type::Kind::record;
    signatures["table " + table.name] =
        recorded_text(table.key, has_digests) + " -> " +
        (is_record ? std::string(kRecord) : recorded_text(table.row, has_digests));
    for (const Field& field : table.row.fields)
      signatures["table " + table.name + ", field " + field.name] =
          recorded_text(field.type, has_digests);
  }

  void add(const Method& method, bool has_digests) {
    std::string label = kMethodLabels.at(static_cast<size_t>(method.kind));
    if (method.name.empty()) {
      signatures.try_emplace(label);
      return;
    }
    label += " " + method.name;
    std::string types;
    for (const Field& argument : method.arguments)
      types.append(types.empty() ? "" : ", ")
          .append(argument.name)
          .append(": ")
          .append(recorded_text(argument.type, has_digests));
    signatures[label] = "(" + types + ") -> " + recorded_text(method.result, has_digests);
    if (method.period_ms != 0) signatures[label] += period_suffix(method.period_ms);
    positions.try_emplace(label);
    arguments[label] = method.arguments;
    for (const Field& argument : method.arguments) {
      positions[label].push_back(argument.name);
      add_tuples(argument.type,
                 label + std::string(kOfArgument) + std::to_string(positions[label].size()));
      add_input(label, "", argument);
    }
    add_tuples(method.result, label + ", result");
  }

  // A path has former names, so that a declared rename and its rollback remove nothing.
  void add_input(const std::string& label, const std::string& prefix, const Field& field) {
    const std::string path =
        prefix + (field.other_names.empty() ? field.name : field.other_names.back());
    inputs.insert({{label, path}, {label, prefix + field.name}});
    if (field.fallback && *field.fallback != kNil) defaults.emplace(label, path);
    add_inputs(label, path + ".", field.type);
  }

  void add_inputs(const std::string& label, const std::string& prefix, const Type& type) {
    for (const Type& part : type.parts) add_inputs(label, prefix, part);
    for (const Field& field : type.fields) add_input(label, prefix, field);
  }

  bool has_tuple_in_arguments(const std::string& label) const {
    const std::string prefix = label + std::string(kOfArgument);
    const auto first = positions.lower_bound(prefix);
    return first != positions.end() && first->first.starts_with(prefix);
  }

  void add_tuples(const Type& type, const std::string& place) {
    if (!type.element_names.empty()) positions[place] = type.element_names;
    for (size_t i = 0; i < type.parts.size(); ++i)
      add_tuples(type.parts[i],
                 type.kind == Type::Kind::optional ? place : place + "." + std::to_string(i + 1));
    for (const Field& field : type.fields) {
      add_tuples(field.type, place + "." + field.name);
      for (const std::string& other : field.other_names)
        add_tuples(field.type, std::string(place).append(".").append(other));
    }
  }
};

std::string loss_by_removing(const std::string& label) {
  const auto is = [&label](Method::Kind kind) {
    return label == kMethodLabels.at(static_cast<size_t>(kind));
  };
  if (is(Method::Kind::session_end))
    return "for the sessions that are open now, it is deferred until it returns. Others that end "
           "meanwhile never get it";
  if (is(Method::Kind::timer)) return "timers that are set keep failing until it returns";
  if (label.starts_with("task ")) return "calls of it that are scheduled wait until it returns";
  return {};
}

// Gives `from`, and the fields of a table of that label, the label `to`.
void rename_signatures(const std::string& from, const std::string& to, CodeInterface* code,
                       Review* review) {
  std::map<std::string, std::string>& all = code->signatures;
  if (!all.contains(from) || all.contains(to)) return;
  review->changes.push_back("renames " + from + " to " + to.substr(to.rfind(' ') + 1));
  for (auto at = all.find(from);
       at != all.end() && (at->first == from || at->first.starts_with(from + ","));) {
    all[to + at->first.substr(from.size())] = at->second;
    at = all.erase(at);
  }
}

void follow_renames(const Table& table, CodeInterface* before, Review* review) {
  const std::string label = "table " + table.name, of_field = label + ", field ";
  for (const std::string& former : table.other_names)
    rename_signatures("table " + former, label, before, review);
  for (const Field& field : table.row.fields)
    for (const std::string& former : field.other_names)
      rename_signatures(of_field + former, of_field + field.name, before, review);
}

void compare_signatures(const CodeInterface& before, const CodeInterface& after, Review* review) {
  for (const auto& [label, signature] : after.signatures) {
    const auto old = before.signatures.find(label);
    if (old == before.signatures.end())
      review->changes.push_back("adds " + label + (signature.empty() ? "" : ": " + signature));
    else if (old->second != signature)
      review->changes.push_back(("changes " + label + " from " + old->second + " to ") +=
                                signature);
  }
  for (const auto& [label, signature] : before.signatures) {
    if (after.signatures.contains(label)) continue;
    review->changes.push_back("removes " + label);
    if (const std::string loss = loss_by_removing(label); !loss.empty())
      review->warnings.push_back((label + " is missing from the code: ") += loss);
  }
}

// Returns whether a value has moved.
bool compare_positions(const std::string& place, const std::vector<std::string>& before,
                       const std::vector<std::string>& after, Review* review) {
  for (size_t i = 0; i < after.size(); ++i) {
    const auto old = static_cast<size_t>(std::ranges::find(before, after[i]) - before.begin());
    if (old == i || old == before.size()) continue;
    review->call_hazards.push_back(
        place + ": '" + after[i] + "' moves from position " + std::to_string(old + 1) + " to " +
        std::to_string(i + 1) +
        ", so running clients would mix up the values. Keep the order, or use a method of another "
        "name");
    return true;
  }
  for (size_t i = 0; i < std::min(before.size(), after.size()); ++i)
    if (before[i] != after[i])
      review->warnings.push_back(place + ": '" + after[i] + "' takes the position of '" +
                                 before[i] + "', and running clients use it in the old meaning");
  return false;
}

// Tuples are compared by the positions of their arguments, so a move of those can hide their own.
void note_move(const std::string& place, const CodeInterface& before, Review* review) {
  constexpr std::string_view kCommand = "command ";
  const std::string label = place.substr(0, place.find(kOfArgument));
  const auto arguments = before.positions.find(label);
  if (label.starts_with(kCommand) && label.find(',') == std::string::npos &&
      arguments != before.positions.end())
    review->moves[label.substr(kCommand.size())] = {arguments->second,
                                                    before.has_tuple_in_arguments(label)};
}

// A rollback takes nil for an omitted argument, as clients that send arguments by position expect.
void check_optionals(const std::string& place, const std::vector<Field>& arguments,
                     const std::string& old_signature, Review* review) {
  for (const Field& argument : arguments) {
    const std::string text = argument.name + ": optional[";
    if (argument.type.kind == Type::Kind::optional && argument.fallback != kNil &&
        old_signature.find("(" + text) == std::string::npos &&
        old_signature.find(", " + text) == std::string::npos)
      review->warnings.push_back(place + ": the argument '" + argument.name +
                                 "' now takes nil and has another default. After a rollback, a "
                                 "call that sets it to nil runs as if it were omitted");
  }
}

// A client without a declaration of the method can omit an argument that this code does not know.
void check_defaults(const CodeInterface& before, const CodeInterface& after, Review* review) {
  for (const auto& input : before.defaults)
    if (after.signatures.contains(input.first) && !after.inputs.contains(input))
      review->warnings.push_back(
          input.first + ": the argument '" + input.second + "' is missing from the code. " +
          (input.first.starts_with("task ")
               ? "Stored calls wait until it returns, unless they use its default and that is "
                 "false, zero or empty"
               : "Calls that omit it may now run without it. If this code does not behave as its "
                 "default says, stop those clients"));
}

void check_meanings(const Definition& active, const Definition& code, Review* review) {
  for (const Method& method : code.methods) {
    const Method* old = active.find(method.kind, method.name);
    if (old == nullptr) continue;
    const std::string change = changed_meaning(*old, method);
    if (change.empty()) continue;
    const bool is_task = method.kind == Method::Kind::task;
    review->call_hazards.push_back(
        kMethodLabels.at(static_cast<size_t>(method.kind)) + (" " + method.name) + ": " + change +
        (is_task ? ", so this code cannot run its stored calls. Keep the type, or add a task"
                 : ", so running clients would mean other values. Keep the type, or add a method") +
        " of another name");
  }
}

// A new periodic task runs at once. A task that earlier code has declared returns in a rollback,
// and continues its own schedule.
void check_periodic_tasks(const CodeInterface& before, const Definition& code, Review* review) {
  constexpr std::string_view kTask = "task ";
  constexpr int64_t kHeldPeriodMinMs = 86'400'000;
  for (const Method& added : code.methods) {
    if (added.period_ms < kHeldPeriodMinMs ||
        before.positions.contains(std::string(kTask) + added.name))
      continue;
    for (const auto& [label, signature] : before.signatures) {
      if (!label.starts_with(kTask) || !signature.ends_with(period_suffix(added.period_ms)))
        continue;
      const std::string name = label.substr(kTask.size());
      if (const Method* kept = code.find(Method::Kind::task, name);
          kept != nullptr && kept->period_ms != 0)
        continue;
      review->row_hazards.push_back("task " + added.name +
                                    ": it is new and runs at once, while the task '" + name +
                                    "' of the same period ends. If this is a rename, keep "
                                    "declaring the task under its old name");
    }
  }
}

// Finds tables and fields that take the place of others, which may be an undeclared rename.
class ReplacementCheck {
 public:
  explicit ReplacementCheck(Review* review) : review_(review) {}

  // `stored` is from before `code` was bound. `place` is the message up to the name.
  template <class Named>
  void compare(const std::string& place, const std::vector<Named>& stored,
               const std::vector<Named>& active, const std::vector<Named>& code) {
    std::vector<const Named*> missing;
    for (const Named& old : stored)
      if (!old.is_dropped && declaration_of(old, code) == nullptr) missing.push_back(&old);
    for (const Named& declared : code) {
      const bool is_new = index_of(declared) >= stored.size();
      const Named* previous = is_new ? nullptr : declaration_of(stored[index_of(declared)], active);
      if (!is_new) {
        // The active code has none of the fields of a record that returns.
        const Named& kept = stored[index_of(declared)];
        compare_inside(place + declared.name, kept, previous != nullptr ? *previous : Named(),
                       declared);
      }
      if (previous != nullptr) continue;
      for (const Named* old : missing)
        if (are_compatible(*old, declared))
          report(place + declared.name, *old, is_new, declaration_of(*old, active) != nullptr);
    }
  }

 private:
  static size_t index_of(const Field& field) { return field.slot; }
  static size_t index_of(const Table& table) {
    return static_cast<size_t>(table.space) - static_cast<size_t>(store::Space::first_table);
  }

  template <class Named>
  static const Named* declaration_of(const Named& stored, const std::vector<Named>& code) {
    for (const Named& each : code)
      if (each.is_named(stored.name) ||
          std::ranges::any_of(stored.other_names, [&](auto& name) { return each.is_named(name); }))
        return stored.is_dropped ? nullptr : &each;
    return nullptr;
  }

  static bool are_compatible(const Type& a, const Type& b) {
    return can_become(a, b) || can_become(b, a);
  }
  static bool are_compatible(const Field& a, const Field& b) {
    return are_compatible(a.type, b.type);
  }
  static bool are_compatible(const Table& a, const Table& b) {
    return are_compatible(a.key, b.key) && are_compatible(a.row, b.row);
  }

  void compare_inside(const std::string& place, const Table& stored, const Table& active,
                      const Table& code) {
    compare_types(place + "', field '", stored.row, active.row, code.row);
  }
  void compare_inside(const std::string& place, const Field& stored, const Field& active,
                      const Field& code) {
    compare_types(place + ".", stored.type, active.type, code.type);
  }

  void compare_types(const std::string& place, const Type& stored, const Type& active,
                     const Type& code) {
    const Type &kept = present_type(stored), &now = present_type(code);
    // A digest names no fields, so the active code may have any stored one.
    const Type& old = is_type_digest(present_type(active)) ? kept : present_type(active);
    compare(place, kept.fields, old.fields, now.fields);
    for (size_t i = 0; i < std::min(kept.parts.size(), now.parts.size()); ++i)
      compare_types(place, kept.parts[i], i < old.parts.size() ? old.parts[i] : old, now.parts[i]);
  }

  // A name that is already stored returns in a rollback, which must not wait for an admin.
  template <class Named>
  void report(const std::string& place, const Named& missing, bool is_new, bool was_active) {
    if (!is_new && !was_active) return;
    const std::string start = std::is_same_v<Named, Table> ? "empty" : "with its default";
    (is_new && was_active ? review_->row_hazards : review_->warnings)
        .push_back(
            place +
            (is_new ? "': it is new and starts " + start + ", while '" + missing.name + "'"
                    : "': it does not have the values of '" + missing.name + "', which") +
            " is missing from the code. If this is a rename, declare the old name to raftcs");
  }

  Review* review_;
};

// Finds members of enumerations and flags whose numbers change.
class MemberCheck {
 public:
  using ByPlace = std::map<std::string, MemberNumbers>;

  // Adds the members of the code to `known`.
  MemberCheck(ByPlace* known, Review* review) : known_(*known), review_(*review) {}

  // Returns the members that the code declares. Requires: it is bound.
  ByPlace compare(const Definition& code) && {
    for (const Table& table : code.tables) {
      const std::string id = "table " + std::to_string(static_cast<unsigned>(table.space));
      visit(table.key, {Storage::rows, id + " key", "the key of table '" + table.name + "'"});
      visit(table.row, {Storage::rows, id, "table '" + table.name + "'"});
    }
    for (const Method& method : code.methods) {
      const std::string label =
          kMethodLabels.at(static_cast<size_t>(method.kind)) + (" " + method.name);
      for (size_t i = 0; i < method.arguments.size(); ++i) {
        const std::string id = label + std::string(kOfArgument) + std::to_string(i + 1);
        visit(method.arguments[i].type, {Storage::calls, id, id});
      }
      visit(method.result, {Storage::calls, label + ", result", label + ", result"});
    }
    return std::move(declared_);
  }

 private:
  enum class Storage : uint8_t { rows, calls };
  struct Place {
    Storage storage;
    std::string id;    // in a table, it consists of slots, because fields can be renamed
    std::string text;  // for messages
  };

  void visit(const Type& declared, const Place& place) {
    const Type& type = present_type(declared);
    if (!type.members.empty()) compare_numbers(type.members, place);
    for (size_t i = 0; i < type.parts.size(); ++i)
      visit(type.parts[i], {place.storage, place.id + "." + std::to_string(i), place.text});
    for (const Field& field : type.fields) {
      const std::string& first_name =
          field.other_names.empty() ? field.name : field.other_names.back();
      const std::string step =
          place.storage == Storage::rows ? std::to_string(field.slot) : first_name;
      visit(field.type,
            {place.storage, place.id + "." + step, place.text + ", field '" + field.name + "'"});
    }
  }

  void compare_numbers(const MemberNumbers& now, const Place& place) {
    MemberNumbers& known = known_[place.id];
    const auto moved = std::ranges::find_if(now, [&known](const auto& member) {
      const auto old = known.find(member.first);
      return old != known.end() && old->second != member.second;
    });
    const bool is_stored = place.storage == Storage::rows;
    if (moved != now.end())
      (is_stored ? review_.row_hazards : review_.call_hazards)
          .push_back(
              place.text + ": the member '" + moved->first + "' changes its number from " +
              std::to_string(known.at(moved->first)) + " to " + std::to_string(moved->second) +
              ", so " + (is_stored ? "stored values" : "the values of older callers") +
              " would mean other members. Keep the numbers, and give a new member an unused one");
    // A member whose number has another name now was renamed.
    std::set<int64_t> numbers;
    for (const auto& [name, number] : now) numbers.insert(number);
    std::erase_if(known,
                  [&numbers](const auto& member) { return numbers.contains(member.second); });
    for (const auto& [name, number] : now) known[name] = number;
    declared_[place.id] = now;
  }

  ByPlace& known_;
  Review& review_;
  ByPlace declared_;
};

void append_slots(const Type& type, std::string* layout) {
  for (const Type& part : type.parts) append_slots(part, layout);
  for (const Field& field : type.fields) {
    store::append_number(layout, field.slot);
    append_slots(field.type, layout);
  }
}

std::string layout_of(const Definition& bound) {
  std::string layout;
  for (const Table& table : bound.tables) {
    layout += store::key_in(table.space);
    append_slots(table.row, &layout);
  }
  return sha256_hex(layout).substr(0, 16);
}

void apply_renames(const std::vector<Field>& arguments, std::vector<std::string>* names) {
  for (const Field& argument : arguments) {
    if (std::ranges::count(*names, argument.name) > 0) continue;
    const auto former = std::ranges::find_first_of(*names, argument.other_names);
    if (former != names->end()) *former = argument.name;
  }
}

// Adds the names that the new code has dropped from the end.
void keep_positions(const std::vector<std::string>& before, std::vector<std::string>* after) {
  for (size_t i = after->size(); i < before.size(); ++i) {
    if (std::ranges::count(*after, before[i]) > 0) return;
    after->push_back(before[i]);
  }
}

// Gives each signature that `code` has not changed its whole types again.
void expand_digests(const Definition& code, const CodeInterface& after, CodeInterface* before,
                    Review* review) {
  const CodeInterface shortened = CodeInterface::of(code, DigestsIn::everything);
  for (auto& [label, signature] : before->signatures) {
    const auto now = shortened.signatures.find(label);
    if (now == shortened.signatures.end() || !signature.contains(kTypeDigestMark)) continue;
    if (signature == now->second)
      signature = after.signatures.at(label);
    else if (!label.starts_with("table "))
      review->warnings.push_back(
          label +
          ": its long types are recorded only as digests, so check yourself that they "
          "keep their meaning for running clients");
  }
}

// `merged` is `after` with what earlier deployments have left. The least useful facts go first.
std::string record_interface(const Definition& code, CodeInterface merged, CodeInterface after,
                             uint32_t level, Review* review) {
  std::string bytes;
  const auto fits = [&bytes](const CodeInterface& candidate) {
    bytes = candidate.encode();
    return bytes.size() <= kInterfaceBytesMax;
  };
  if (fits(merged) || fits(after)) return bytes;
  if (level >= kLevelTypeDigests) {
    for (const DigestsIn digests :
         {DigestsIn::nothing, DigestsIn::methods, DigestsIn::everything}) {
      merged.signatures = after.signatures = CodeInterface::of(code, digests).signatures;
      CodeInterface without_defaults = after;
      without_defaults.defaults.clear();
      if (fits(merged) || fits(after) || fits(without_defaults)) return bytes;
    }
  }
  after.defaults.clear();
  review->warnings.emplace_back(
      "the code has too many declarations to record, so the next deployment cannot be compared "
      "with all of them");
  std::erase_if(after.members, [](const auto& each) { return !each.first.starts_with("table "); });
  if (level >= kLevelTypeDigests && fits(after)) return bytes;
  std::erase_if(after.signatures, [level](const auto& each) {
    return level < kLevelTypeDigests || !each.first.starts_with("table ");
  });
  if (fits(after)) return bytes;
  after.members.clear();
  if (fits(after)) return bytes;
  after.signatures.clear();
  return fits(after) ? bytes : std::string();
}

}  // namespace

std::vector<std::string> Review::hazards() const {
  std::vector<std::string> all = row_hazards;
  all.insert(all.end(), call_hazards.begin(), call_hazards.end());
  return all;
}

Review review_deployment(std::string_view schema, std::string_view interface, Definition code,
                         uint32_t level) {
  CodeInterface before = CodeInterface::decode(interface);
  CodeInterface after = CodeInterface::of(code, DigestsIn::nothing);
  (void)bind(schema, &code);
  Review review{.warnings = std::move(code.warnings), .row_hazards = std::move(code.hazards)};
  review.layout = layout_of(code);
  if (interface.contains(kTypeDigestMark)) expand_digests(code, after, &before, &review);
  const Definition active = before.declarations();
  if (const auto stored = read_schema(schema))
    ReplacementCheck(&review).compare("table '", *stored, active.tables, code.tables);
  check_meanings(active, code, &review);
  check_periodic_tasks(before, code, &review);
  for (const Table& table : code.tables) follow_renames(table, &before, &review);
  compare_signatures(before, after, &review);
  check_defaults(before, after, &review);
  CodeInterface merged = after;
  for (auto& [place, names] : before.positions) {
    apply_renames(after.arguments[place], &names);
    if (const auto old = before.signatures.find(place); old != before.signatures.end())
      check_optionals(place, after.arguments[place], old->second, &review);
    if (compare_positions(place, names, merged.positions[place], &review))
      note_move(place, before, &review);
    keep_positions(names, &merged.positions[place]);
  }
  merged.members = std::move(before.members);
  if (level >= kLevelMemberNumbers)
    after.members = MemberCheck(&merged.members, &review).compare(code);
  review.interface = record_interface(code, std::move(merged), std::move(after), level, &review);
  return review;
}

}  // namespace raftcs::tables
