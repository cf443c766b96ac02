// sim_changes.cpp: see sim_changes.hpp.
#include "sim/sim_changes.hpp"

#include <format>

#include "server/tables/change_watches.hpp"
#include "sim/sim_world.hpp"
#include "tables/schema/stored_schema.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::sim {

class SimChanges::Cache final : public server::ChangeReader {
 public:
  Cache(SimChanges& owner, SimNode& n, server::ChangeFilter filter)
      : cluster_(owner.cluster_), random_(owner.random_), node_(n), filter_(std::move(filter)) {}

  bool is_ready() override { return busy_iterations_ == 0; }

  void receive(server::TableChanges&& changes) override {
    if (changes.index < index_.value_or(Index()) || changes.index != node_.node->info().applied)
      fail("has the wrong index");
    const server::NamedService service = node_.node->named_service(filter_.service);
    if (changes.kind == server::TableChanges::Kind::listed) {
      if (!index_ || service.applied == nullptr) return fail("lists keys without a known state");
      cluster_.hit("a change event listed keys");
      refresh(changes, service.applied->tree());
    } else {
      if (index_) cluster_.hit("a later change event listed no keys");
      rows_ = read_all(service);
    }
    index_ = changes.index;
    has_new_event_ = true;
    if (random_.chance(0.1)) busy_iterations_ = random_.between(1, 200);
  }

  void end_iteration() {
    const bool has_all_events = std::exchange(has_new_event_, false) || is_ready();
    if (busy_iterations_ > 0) --busy_iterations_;
    if (has_all_events) compare();
  }

 private:
  using Rows = std::map<std::string, std::string, std::less<>>;  // in their stored form

  void fail(std::string_view what) {
    cluster_.fail(std::format("a change event of service {} on node {} {}", filter_.service,
                              node_.id.value, what));
  }

  const std::vector<tables::Table>& cached_tables(const store::Tree& tree) {
    const std::string_view schema = tree.get(store::kSchemaKey).value_or("");
    if (schema == schema_) return tables_;
    schema_ = schema;
    tables_ = tables::read_schema(schema).value();
    std::erase_if(tables_, [this](const tables::Table& each) {
      return each.is_dropped || !filter_.includes(each.name);
    });
    return tables_;
  }

  Rows read_all(const server::NamedService& service) {
    Rows rows;
    if (service.applied == nullptr) return rows;
    const store::Tree tree = service.applied->tree();
    for (const tables::Table& table : cached_tables(tree)) {
      const std::string space = store::key_in(table.space);
      tree.for_each_from(space, [&](const store::Row& row) {
        return row.key.starts_with(space) && rows.emplace(row.key, row.value).second;
      });
    }
    return rows;
  }

  // Uses the keys in the form that a program gets.
  void refresh(const server::TableChanges& changes, const store::Tree& tree) {
    for (const tables::Table& table : cached_tables(tree)) {
      const auto keys = changes.keys_of(table.name);
      if (!keys) return fail("lacks table " + table.name);
      tables::In in(keys->packed);
      for (const std::string_view key : in.values(in.array())) {
        const auto stored = tables::encode_key(table, key, tables::KeyUse::whole);
        if (!stored) return fail("has a key of another type");
        if (const auto row = tree.get(*stored))
          rows_[*stored] = *row;
        else
          rows_.erase(*stored);
      }
    }
  }

  void compare() {
    using Kind = server::NamedService::Kind;
    const server::NamedService service = node_.node->named_service(filter_.service);
    if (service.kind == Kind::unreadable) return;
    const server::Info info = node_.node->info();
    if (!index_) {
      if (service.kind == Kind::tables && info.applied >= info.commit) fail("has not come at all");
      return;
    }
    if (std::exchange(compared_at_, info.applied) != info.applied && rows_ != read_all(service))
      fail(std::format("has missed a change up to index {}", info.applied.value));
  }

  Cluster& cluster_;
  Prng& random_;
  SimNode& node_;
  const server::ChangeFilter filter_;
  std::string schema_;
  std::vector<tables::Table> tables_;  // those of that schema that are cached
  Rows rows_;
  std::optional<Index> index_;  // of the last event
  Index compared_at_;
  uint64_t busy_iterations_ = 0;
  bool has_new_event_ = false;
};

SimChanges::SimChanges(Cluster& cluster)
    : cluster_(cluster), random_(cluster.p_.seed ^ 0xc4a9e5U) {}

void SimChanges::report(SimNode& n) {
  if (n.witness) return;
  std::vector<std::shared_ptr<Cache>>& caches = caches_[n.id];
  while (caches.size() < cluster_.p_.tables) {
    server::ChangeFilter filter{chain_name(caches.size())};
    if (random_.chance(0.3)) filter.tables.emplace(1, "slots");
    if (random_.chance(0.5)) filter.key_bytes_max = random_.between(1, 100);
    n.node->watch_tables(caches.emplace_back(std::make_shared<Cache>(*this, n, filter)), filter);
  }
  n.node->report_changes();
  for (const std::shared_ptr<Cache>& cache : caches) cache->end_iteration();
}

}  // namespace raftcs::sim
