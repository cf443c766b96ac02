// long_calls.hpp: the host's side of raftcs_plugin_long_calls.h.
#pragma once

#include <memory>

#include "checkpoints/activity.hpp"
#include "checkpoints/paths.hpp"
#include "plugin/host_with.hpp"
#include "raftcs_plugin_long_calls.h"

namespace raftcs::plugin {

struct ScratchDirectory {
  sys::FileSystem* fs = nullptr;  // null if there is no directory
  files::Where where;
};

class LongCalls {
 public:
  // `activity` counts the reports of progress, or is null.
  LongCalls(const raftcs_host_t* outer, ScratchDirectory directory,
            std::shared_ptr<files::Activity> activity);

  const raftcs_host_t* host() const { return host_.get(); }  // `outer` with this extension
  const ScratchDirectory& directory() const { return directory_; }

 private:
  Result<std::unique_ptr<sys::File>> open_scratch() const;

  const ScratchDirectory directory_;
  const std::shared_ptr<files::Activity> activity_;
  raftcs_long_calls_t functions_{};
  const HostWith host_;
};

}  // namespace raftcs::plugin
