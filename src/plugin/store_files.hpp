// store_files.hpp: exposes a store through the plugin file API (raftcs_files_t).
#pragma once

#include <functional>
#include <utility>

#include "files/store.hpp"
#include "raftcs_plugin.h"

namespace raftcs::plugin {

class StoreFiles {
 public:
  // `lose` is told what is no mistake of the plugin, and gives what it is to hear.
  using Lose = std::function<raftcs_status_t(const Status&)>;
  explicit StoreFiles(Lose lose);
  StoreFiles(const StoreFiles&) = delete;
  StoreFiles& operator=(const StoreFiles&) = delete;

  void use(files::Store* store) { store_ = store; }
  // Nothing is read any more when it says so. Null: nobody is asked.
  void until(const std::function<bool()>* is_over) { is_over_ = is_over; }
  const raftcs_files_t* functions() const { return &functions_; }
  raftcs_status_t note(const Status& status) const;

 private:
  const Lose lose_;
  files::Store* store_ = nullptr;
  const std::function<bool()>* is_over_ = nullptr;
  raftcs_files_t functions_{};
};

}  // namespace raftcs::plugin
