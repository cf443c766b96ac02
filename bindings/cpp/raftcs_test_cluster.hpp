// raftcs_test_cluster.hpp: a cluster of embedded servers, for tests. Header only, C++17.
#ifndef RAFTCS_TEST_CLUSTER_HPP
#define RAFTCS_TEST_CLUSTER_HPP

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raftcs.hpp"
#include "raftcs_plugin.h"

namespace raftcs {

// Runs on free loopback ports, in a temporary directory. Nodes are numbered from 0. Destroy its
// clients first.
class TestCluster {
 public:
  using Types = std::vector<std::reference_wrapper<const raftcs_sm_type_t>>;
  using Settings = std::map<std::string, std::string>;

  explicit TestCluster(uint32_t size, Types types = {}, Settings settings = {})
      : types_(std::move(types)), settings_(std::move(settings)) {
    raftcs_test_cluster_t* made = nullptr;
    raftcs_error_t* error = nullptr;
    detail::check(raftcs_test_cluster_create(size, &made, &error), error);
    handle_.reset(made);
    nodes_.resize(size);
    for (uint32_t i = 0; i < size; ++i) start(i);
  }

  // Starts a stopped node, with the data that it had.
  Server& start(uint32_t i) {
    if (nodes_.at(i)) return *nodes_[i];
    Server node(config(i), pump_);
    for (const raftcs_sm_type_t& type : types_) node.register_sm(type);
    return nodes_[i].emplace(std::move(node.start()));
  }
  void stop(uint32_t i) { nodes_.at(i).reset(); }
  Server& operator[](uint32_t i) { return nodes_.at(i).value(); }

  // An open client of all nodes. Its callbacks run on a thread of the cluster.
  Client client(EventHandler on_event = {}) {
    return std::move(Client(config(0), pump_, std::move(on_event)).open());
  }

 private:
  Config config(uint32_t i) const {
    Config made = Config::defaults();
    detail::check(raftcs_test_cluster_configure(handle_.get(), i, made.handle_.get()));
    for (const auto& [name, value] : settings_) made.set(name, value);
    return made;
  }

  const Types types_;
  const Settings settings_;
  detail::Owner<raftcs_test_cluster_t, raftcs_test_cluster_destroy> handle_;
  PumpThread pump_;
  std::vector<std::optional<Server>> nodes_;
};

}  // namespace raftcs

#endif
