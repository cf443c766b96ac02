// index_oracle.cpp: see index_oracle.hpp.
#include "sim/index_oracle.hpp"

#include <algorithm>

#include "sim/chain_jobs.hpp"
#include "tables/schema/stored_schema.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::sim {
namespace {

using tables::StoredIndex;

// It does not use the layout of the index, so that it checks that too.
std::string expected_column(std::string_view value) {
  if (value == tables::kNil) return {'\0'};
  std::string column = "\1";
  const tables::Type integer(tables::Type::Kind::integer, "int", INT64_MIN, INT64_MAX);
  tables::append_key(integer, value, tables::KeyUse::whole, &column);
  return column;
}

}  // namespace

std::string IndexOracle::applied(const rsm::Transaction& op, Index index, const Hit& hit) {
  store::for_each_write(op.writes, [&](std::string_view key, std::optional<std::string_view> row) {
    if (row && key == store::kSchemaKey) {
      const auto stored = tables::read_schema(*row);
      for (const tables::Table& table : stored.value())
        if (table.name == "jobs") jobs_space_ = store::key_in(table.space);
    } else if (row && key == tables::kIndexCatalogKey) {
      note_catalog(tables::IndexCatalog(*row), static_cast<bool>(op.command.session), hit);
    } else if (key.starts_with(store::key_in(store::Space::index_entries))) {
      entries_.erase(std::string(key));
      if (row) entries_.emplace(key);
    } else if (key.substr(0, store::kSpaceBytes) == jobs_space_) {
      const std::string job(key.substr(store::kSpaceBytes));
      jobs_.erase(job);
      if (!row) return true;
      tables::In in(*row);
      for (const std::string_view field : in.values(in.array()))
        jobs_[job].push_back(expected_column(field));
      jobs_[job].resize(3, expected_column(std::string(1, kDefaultRank)));
    }
    return true;
  });
  first_jobs_[index] = first_job();
  for (const StoredIndex& each : catalog_.all())
    if (const std::string fault = check(each); !fault.empty()) return "index " + each.name + fault;
  return {};
}

void IndexOracle::note_catalog(tables::IndexCatalog after, bool is_of_command, const Hit& hit) {
  for (const StoredIndex& before : catalog_.all()) {
    const auto now = std::ranges::find(after.all(), before.prefix, &StoredIndex::prefix);
    if (now == after.all().end()) {
      hit(is_of_command ? "a command removed an index" : "a deployment removed an index");
    } else if (now->state != before.state && !jobs_.empty()) {
      hit(std::string("an index of ") + text_of(now->owner) + " code became " +
          text_of(now->state));
    }
  }
  catalog_ = std::move(after);
}

std::string IndexOracle::check(const StoredIndex& index) const {
  if (index.state == StoredIndex::State::failed) return {};
  std::set<std::string> expected, values;
  bool has_duplicate = false;
  for (const auto& [key, fields] : jobs_) {
    const std::string columns =
        index.name == "by_rank" ? fields[2] + '\1' + key : fields[index.name == "by_tag" ? 0 : 1];
    expected.insert(std::string(index.prefix).append(columns).append(key));
    if (index.name == "by_tag" && columns[0] != '\0' && !values.insert(columns).second)
      has_duplicate = true;
  }
  const std::set stored(entries_.lower_bound(index.prefix),
                        entries_.lower_bound(tables::after_prefix(index.prefix)));
  if (!std::ranges::includes(expected, stored)) return " has an entry without such a row";
  if (index.state == StoredIndex::State::building) return {};
  if (stored != expected) return " is ready, and lacks a row";
  return has_duplicate ? " is ready, and has a duplicate" : "";
}

uint64_t IndexOracle::first_job() const {
  const auto first =
      std::ranges::min_element(jobs_, {}, [](const auto& job) { return job.second[1]; });
  return first == jobs_.end() ? 0 : store::number_in(first->first.substr(1)) + 1;
}

bool IndexOracle::is_settled() const {
  const auto has_index = [this](const std::string& entry) {
    return std::ranges::any_of(catalog_.all(), [&entry](const StoredIndex& index) {
      return index.state == StoredIndex::State::ready && entry.starts_with(index.prefix);
    });
  };
  return catalog_.next_to_build() == nullptr && std::ranges::all_of(entries_, has_index);
}

}  // namespace raftcs::sim
