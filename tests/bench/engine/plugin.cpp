// plugin.cpp: the store of examples/rocksdb, which also logs when RocksDB takes each checkpoint.
#include "examples/rocksdb/store.hpp"
#include "load.hpp"

class TimedStore : public Store {
 public:
  void checkpoint(const std::string& target) override {
    const std::string began = std::to_string(bench::now());
    Store::checkpoint(target);
    log(RAFTCS_LOG_INFO, "flushed from " + began + " to " + std::to_string(bench::now()));
  }
};
RAFTCS_PLUGIN("store", "1.0.0", "raftcs", "MIT", TimedStore)
