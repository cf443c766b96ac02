// store_files.hpp: exposes a store through the plugin file API (raftcs_files_t).
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "checkpoints/store.hpp"
#include "plugin/file_numbers.hpp"
#include "raftcs_plugin.h"

namespace raftcs::plugin {

class StoreFiles {
 public:
  // `lose` receives errors that are not the plugin's fault, and returns the status for the plugin.
  using Lose = std::function<raftcs_status_t(const Status&)>;
  StoreFiles(std::shared_ptr<FileNumbers> numbers, Lose lose);
  StoreFiles(const StoreFiles&) = delete;
  StoreFiles& operator=(const StoreFiles&) = delete;

  void use(files::Store* store) { store_ = store; }
  // Reads fail once `is_over` returns true. Null disables the check.
  void until(const std::function<bool()>* is_over) { is_over_ = is_over; }
  const raftcs_files_t* functions() const { return &functions_; }
  raftcs_status_t note(const Status& status) const;

 private:
  // Runs `use` on the numbered file. Returns `if_removed` if the file does not exist.
  template <class Use>
  raftcs_status_t with_file(uint32_t number, raftcs_status_t if_removed, const Use& use) const;

  const std::shared_ptr<FileNumbers> numbers_;
  const Lose lose_;
  files::Store* store_ = nullptr;
  const std::function<bool()>* is_over_ = nullptr;
  raftcs_files_t functions_{};
};

}  // namespace raftcs::plugin
