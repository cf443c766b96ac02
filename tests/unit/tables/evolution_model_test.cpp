// evolution_model_test.cpp: random deployments, rollbacks, writes, drops and sweeps. The model
// keeps a map for each field, and a drop deletes it at once.
#include <algorithm>
#include <map>
#include <random>
#include <set>

#include "rig.hpp"
#include "tables/admin/tool_reader.hpp"
#include "tables/rows/sweep.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

constexpr size_t kKeys = 6;
constexpr const char* kWidths[] = {"int32", "int", "optional[int]"};
// The text around the record, in a declaration and in a value, and the path to its fields.
struct Nesting {
  const char *type_begin, *type_end, *begin, *end, *path;
};
constexpr Nesting kNestings[] = {{"", "", "", "", ""},
                                 {"{in: list[", "]}", "{in:[", "]}", "in."},
                                 {"map[str, optional[", "]]", "{k:", "}", ""}};

// A table or a field, as code declares it.
struct Declared {
  std::string name, was;
  size_t width = 0, fallback = 0;
  std::vector<Declared> fields{};

  std::string names() const { return was.empty() ? name : name + " was " + was; }
};

// A table or a field, as the model stores it. A table has a value for each of its keys.
struct Kept {
  std::vector<std::string> names;  // the newest last
  size_t width = 0, fallback = 0;
  std::map<size_t, size_t> values{};
  std::vector<Kept> fields{};

  std::string at(size_t key) const {
    return std::to_string(values.contains(key) ? values.at(key) : fallback);
  }
};

Kept* named(std::vector<Kept>& all, const std::string& name) {
  for (Kept& each : all)
    if (std::ranges::count(each.names, name) != 0) return &each;
  return nullptr;
}

void displace(std::vector<Kept>& all, const Declared& code) {
  Kept* const original = named(all, code.was);
  Kept* const other = named(all, code.name);
  if (original == nullptr || other == nullptr || original == other) return;
  original->names.insert(original->names.end(), other->names.begin(), other->names.end());
  std::string name = other->names.back() + "_displaced";
  for (int n = 2; named(all, name) != nullptr; ++n)
    name = other->names.back() + "_displaced" + std::to_string(n);
  other->names = {name};
}

Kept* adopt(std::vector<Kept>& all, const Declared& code) {
  if (named(all, code.name) == nullptr) {
    Kept* const former = named(all, code.was);
    former != nullptr ? former->names.push_back(code.name)
                      : all.push_back({{code.name}, code.width, code.fallback});
  }
  Kept* const kept = named(all, code.name);
  if (!code.was.empty() && named(all, code.was) == nullptr)
    kept->names.insert(kept->names.begin(), code.was);
  return kept;
}

// False: the deployment must be refused.
bool evolve(std::vector<Kept>& tables, const Declared& code) {
  displace(tables, code);
  std::vector<Kept>& fields = adopt(tables, code)->fields;
  for (const Declared& field : code.fields) displace(fields, field);
  std::set<ptrdiff_t> bound;
  bool has_unknown_former_name = false;
  for (const Declared& field : code.fields) {
    const size_t before = fields.size();
    Kept* const kept = adopt(fields, field);
    has_unknown_former_name |= fields.size() > before && !field.was.empty();
    if (!bound.insert(kept - fields.data()).second || field.width < kept->width) return false;
    kept->width = field.width;
  }
  return !has_unknown_former_name || bound.size() == fields.size();
}

class Evolving {
 public:
  explicit Evolving(uint32_t seed) : random_(seed), nesting_(kNestings[seed % 3]) {}

  void run() {
    deploy(new_code());
    for (int step = 0; step < 120 && !::testing::Test::HasFailure(); ++step) {
      const size_t action = below(10);
      if (action < 2) deploy(new_code());
      if (action == 2) deploy(Declared(history_[below(history_.size())]));
      if (action == 3 || action == 4) drop();
      if (action == 5) sweep();
      if (action > 5) write();
      compare(below(kKeys));
    }
    while (needs_sweep(rig_.store->tree())) sweep();
    for (size_t key = 0; key < kKeys; ++key) compare(key);
    rig_.store->tree().for_each_from(store::key_in(store::Space::first_table),
                                     [&](const store::Row& row) {
                                       for (const std::string& value : dropped_values)
                                         EXPECT_FALSE(has(std::string(row.value), value));
                                       return true;
                                     });
  }

  std::vector<std::string> dropped_values;

 private:
  size_t below(size_t count) { return random_() % count; }
  Kept& active_table() { return *named(model_, history_.back().name); }

  Declared declare(std::string* unused) {
    const auto take = [&] {
      const size_t at = below(unused->size());
      std::string name = unused->substr(at, 1);
      unused->erase(at, 1);
      return name;
    };
    return {take(), below(5) == 0 ? take() : "", below(6) == 0 ? below(3) : 1, below(2)};
  }
  Declared new_code() {
    std::string tables = "tuv", fields = "abcdef";
    Declared code = declare(&tables);
    for (size_t n = 1 + below(3); n > 0; --n) code.fields.push_back(declare(&fields));
    return code;
  }

  void deploy(const Declared& code) {
    std::string text = code.names() + ": int -> " + nesting_.type_begin + "{id: int";
    for (const Declared& field : code.fields)
      text += ", " + field.names() + ": " + kWidths[field.width] + " = " +
              std::to_string(field.fallback);
    text.append("}").append(nesting_.type_end);
    std::vector<Kept> next = model_;
    const Status status = rig_.deploy({text.c_str()});
    ASSERT_EQ(status.is_ok(), evolve(next, code)) << text << '\n' << status.text();
    if (!status.is_ok()) return;
    model_ = std::move(next);
    history_.push_back(code);
    EXPECT_EQ(tables::bind(rig_.schema(), &rig_.code).value(), rig_.schema());
    EXPECT_TRUE(rig_.code.hazards.empty());
  }

  void forget(const Kept& field) {
    for (const auto& [key, value] : field.values) dropped_values.push_back(V(field.at(key)));
  }
  void drop() {
    Kept& table = model_[below(model_.size())];
    const bool is_active = &table == &active_table();
    if (below(5) == 0 || table.fields.empty()) {
      ASSERT_EQ(rig_.drop(table.names[0]).empty(), !is_active);
      if (is_active) return;
      for (const Kept& field : table.fields) forget(field);
      model_.erase(model_.begin() + (&table - model_.data()));
      return;
    }
    const Kept& field = table.fields[below(table.fields.size())];
    const bool is_declared =
        is_active && std::ranges::any_of(history_.back().fields, [&](const Declared& each) {
          return named(table.fields, each.name) == &field;
        });
    ASSERT_EQ(rig_.drop(table.names[0], nesting_.path + field.names[0]).empty(), !is_declared);
    if (is_declared) return;
    forget(field);
    table.fields.erase(table.fields.begin() + (&field - table.fields.data()));
  }

  // The limit leaves room for only a few rows.
  void sweep() {
    rig_.write(sweep_step(rig_.store->tree(), {.transaction_bytes = store::kKeyBytesMax + 85}));
  }

  std::string row_of(const std::string& fields) const {
    return nesting_.begin + ("{id:0" + fields) + "}" + nesting_.end;
  }
  std::string declared_row(size_t key) {
    std::string fields;
    for (const Declared& field : history_.back().fields)
      fields += "," + field.name + ":" + named(active_table().fields, field.name)->at(key);
    return row_of(fields);
  }
  void write() {
    const size_t key = below(kKeys);
    active_table().values[key] = 0;
    for (const Declared& field : history_.back().fields)
      named(active_table().fields, field.name)->values[key] = ++last_value_;
    EXPECT_EQ(rig_.failure_of_put(std::to_string(key), declared_row(key)), "");
  }

  // The code sees what it declares, and the tools see all that was not dropped.
  void compare(size_t key) {
    EXPECT_EQ(rig_.get(std::to_string(key)),
              active_table().values.contains(key) ? V(declared_row(key)) : "none");
    ToolReader reader;
    reader.set_tables(rig_.store->pin());
    for (const Kept& table : model_) {
      const std::string call = V("[get," + table.names.back() + "," + std::to_string(key) + "]");
      const CallResult result = reader.answer(std::string(kToolMark) + call, {}, {});
      ASSERT_EQ(-result.app_code, table.values.contains(key) ? RAFTCS_OK : RAFTCS_ERR_NOT_FOUND);
      if (result.app_code != 0) continue;
      std::string fields;
      for (const Kept& field : table.fields)
        fields += "," + field.names.back() + ":" + field.at(key);
      EXPECT_EQ(result.reply.str(), V(row_of(fields))) << rig_.schema();
    }
  }

  std::mt19937 random_;
  const Nesting& nesting_;
  Rig rig_;
  std::vector<Kept> model_;
  std::vector<Declared> history_;
  size_t last_value_ = 0x55550000;  // each is unique, and can be found in the bytes of a row
};

TEST(Evolution, RandomHistoriesMatchAModel) {
  size_t dropped_values = 0;
  for (uint32_t seed = 1; seed <= 90 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Evolving history(seed);
    history.run();
    dropped_values += history.dropped_values.size();
  }
  EXPECT_GT(dropped_values, 1000u);
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
