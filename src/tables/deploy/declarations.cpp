// declarations.cpp: see declarations.hpp.
#include "tables/deploy/declarations.hpp"

#include <set>

#include "base/sha256.hpp"
#include "tables/types/definition.hpp"
#include "tables/types/index_fields.hpp"

namespace raftcs::tables {
namespace {

// Two processes of one program may differ in their defaults, such as a time, and in the order of
// their methods and enum values. So the defaults are omitted, and the facts are sorted.
class DeclaredFacts {
 public:
  explicit DeclaredFacts(const Definition& code) {
    for (const Table& table : code.tables) {
      add_former_names("table " + table.name, table.other_names);
      add("key " + table.name, table.key);
      add("row " + table.name, table.row);
    }
    for (const TableIndex& index : code.indexes) facts_.insert(index.name + text_of(index));
    for (const Method& method : code.methods) {
      const std::string place = std::to_string(static_cast<int>(method.kind)) + " " + method.name;
      add(place, method.arguments);
      add(place + " result", method.result);
    }
  }

  std::string digest() const {
    std::string all;
    for (const std::string& fact : facts_) all.append(fact).push_back('\n');
    return sha256_hex(all);
  }

 private:
  void add_former_names(const std::string& place, const std::vector<std::string>& names) {
    for (const std::string& name : names) facts_.insert((place + " was ") += name);
  }

  void add(const std::string& place, const std::vector<Field>& fields) {
    for (size_t i = 0; i < fields.size(); ++i) {
      const std::string inner = place + "." + std::to_string(i) + " " + fields[i].name;
      add_former_names(inner, fields[i].other_names);
      add(inner, fields[i].type);
    }
  }

  void add(const std::string& place, const Type& type) {
    std::string fact = place + ": " + std::string(type.name) + " " + std::to_string(type.max);
    for (const std::string& name : type.element_names) fact.append(" ").append(name);
    facts_.insert(std::move(fact));
    for (const std::string& choice : type.choices) facts_.insert((place + " = ") += choice);
    for (const auto& [name, number] : type.members)
      facts_.insert((place + " < " + std::to_string(number) + " ") += name);
    for (size_t i = 0; i < type.parts.size(); ++i)
      add(place + "." + std::to_string(i), type.parts[i]);
    add(place, type.fields);
  }

  std::set<std::string> facts_;
};

}  // namespace

std::string declarations_id(const Definition& code) {
  return (std::string(kDeclarationsPrefix) + DeclaredFacts(code).digest())
      .substr(0, kDeclarationsIdBytes);
}

bool is_declarations_id(std::string_view text) {
  return text.size() == kDeclarationsIdBytes && text.starts_with(kDeclarationsPrefix) &&
         text.find_first_not_of("0123456789abcdef", kDeclarationsPrefix.size()) ==
             std::string_view::npos;
}

}  // namespace raftcs::tables
