// loader.hpp: loads plugins whose state machines run out of process.
//
// Two kinds: *.so files listed in a setting, which raftcs-plugin-host loads; and *.run files,
// programs that implement the protocol themselves (docs/extend/plugin-protocol.md). Each file is
// run once to discover its contents. A file that fails is retried when it changes, or after a
// backoff that doubles each time.
//
// Threads: any. Files can load concurrently.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "isolated/instance.hpp"
#include "plugin/loader.hpp"
#include "plugin/refused_files.hpp"

namespace raftcs::isolated {

class Loader final : public plugin::ApartLoader {
 public:
  explicit Loader(Options options) : options_(std::move(options)) {}
  bool takes(const std::string& file) const override;
  bool can_run() const override { return find_host().is_ok(); }
  Result<plugin::LoadedPlugin> load(const std::string& path, const raftcs_host_t* host,
                                    const plugin::AcceptType& accept,
                                    std::shared_ptr<sys::Descriptor> opened = nullptr) override;
  Result<plugin::LoadedPlugin> inspect(const std::string& path, const raftcs_host_t* host,
                                       const plugin::AcceptType& accept,
                                       std::shared_ptr<sys::Descriptor> opened) override;
  // [any thread] Calls into the processes of these files fail from now on, instead of waiting.
  void cancel_calls() { *is_cancelled_ = true; }

 private:
  enum class Purpose { run, inspect };
  Result<plugin::LoadedPlugin> load_for(Purpose purpose, const std::string& path,
                                        const raftcs_host_t* host, const plugin::AcceptType& accept,
                                        std::shared_ptr<sys::Descriptor> opened);
  Result<plugin::LoadedPlugin> run(Purpose purpose, const std::string& path,
                                   const plugin::FileMark& mark, const raftcs_host_t* host,
                                   const plugin::AcceptType& accept,
                                   std::shared_ptr<sys::Descriptor> opened);
  const Options options_;
  const std::shared_ptr<std::atomic<bool>> is_cancelled_ = std::make_shared<std::atomic<bool>>();
  plugin::RefusedFiles refused_;
};

}  // namespace raftcs::isolated
