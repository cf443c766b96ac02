// host_with.hpp: wraps a host to add one extension.
#pragma once

#include <algorithm>
#include <cstring>

#include "raftcs_plugin.h"

namespace raftcs::plugin {

class HostWith {
 public:
  HostWith(const raftcs_host_t* outer, const char* id, const void* offered)
      : outer_(outer), id_(id), offered_(offered), host_(*outer) {
    host_.struct_size = std::min<uint32_t>(outer->struct_size, sizeof host_);
    host_.ctx = this;
    host_.log = [](const raftcs_host_t* host, int32_t level, const char* text, size_t size) {
      const HostWith& here = self(host);
      here.outer_->log(here.outer_, level, text, size);
    };
    host_.extension = [](const raftcs_host_t* host, const char* wanted) -> const void* {
      const HostWith& here = self(host);
      return std::strcmp(wanted, here.id_) == 0 ? here.offered_
                                                : here.outer_->extension(here.outer_, wanted);
    };
  }
  HostWith(const HostWith&) = delete;
  HostWith& operator=(const HostWith&) = delete;
  const raftcs_host_t* get() const { return &host_; }

 private:
  static const HostWith& self(const raftcs_host_t* host) {
    return *static_cast<const HostWith*>(host->ctx);
  }
  const raftcs_host_t* const outer_;
  const char* const id_;
  const void* const offered_;
  raftcs_host_t host_;
};

}  // namespace raftcs::plugin
