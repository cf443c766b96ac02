// plugin.cpp: opening plugin files, for tools.
//
// The process keeps what was opened, because code once loaded is never unloaded; a handle only
// points there. Each file has its own registry, so that two versions can offer the same type.
#include <filesystem>
#include <map>
#include <mutex>

#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "capi/plugin_files.hpp"
#include "isolated/loader.hpp"
#include "isolated/serve.hpp"
#include "plugin/registry.hpp"
#include "raftcs.h"
#include "tables/worker/serve.hpp"

struct raftcs_plugin : raftcs::capi::Handle<0x6e67756c70736372> {  // "rcsplugn"
  const raftcs::plugin::LoadedPlugin* loaded = nullptr;
};

using raftcs::capi::fail;
using raftcs::capi::guard;
using raftcs::capi::is_handle;

namespace {

struct OpenedPlugins {
  std::mutex mutex;
  raftcs::isolated::Loader loader{{}};
  std::map<std::string, std::unique_ptr<raftcs::plugin::Registry>> registries;
  std::map<const raftcs_sm_type_t*, std::string> files;
};

OpenedPlugins& opened_plugins() {
  static auto* all = new OpenedPlugins;  // never destroyed: plugins stay usable during exit
  return *all;
}

raftcs::Result<const raftcs::plugin::LoadedPlugin*> open_plugin_file(const char* path) {
  OpenedPlugins& all = opened_plugins();
  const std::lock_guard lock(all.mutex);
  std::error_code missing;  // the registry reports it
  auto& registry = all.registries[std::filesystem::canonical(path, missing)];
  if (registry == nullptr) {
    registry = std::make_unique<raftcs::plugin::Registry>([](int, std::string_view) {});
    registry->set_apart(&all.loader);
  }
  RCS_ASSIGN(loaded, registry->load_file(path));
  for (const raftcs_sm_type_t* type : loaded->types) all.files[type] = loaded->path;
  return loaded;
}

}  // namespace

std::string raftcs::capi::plugin_file_of(const raftcs_sm_type_t* type) {
  OpenedPlugins& all = opened_plugins();
  const std::lock_guard lock(all.mutex);
  const auto found = all.files.find(type);
  return found == all.files.end() ? std::string() : found->second;
}

raftcs_status_t raftcs_plugin_open(const char* path, raftcs_plugin_t** out_plugin,
                                   raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (!path || !out_plugin) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto loaded = open_plugin_file(path);
    if (!loaded) return fail(loaded.status(), out_error);
    auto* handle = new raftcs_plugin;
    handle->loaded = *loaded;
    *out_plugin = handle;
    return RAFTCS_OK;
  });
}

const char* raftcs_plugin_name(const raftcs_plugin_t* plugin) {
  return is_handle(plugin) ? plugin->loaded->name.c_str() : "";
}

const char* raftcs_plugin_version(const raftcs_plugin_t* plugin) {
  return is_handle(plugin) ? plugin->loaded->version.c_str() : "";
}

uint32_t raftcs_plugin_type_count(const raftcs_plugin_t* plugin) {
  return is_handle(plugin) ? static_cast<uint32_t>(plugin->loaded->types.size()) : 0;
}

const raftcs_sm_type_t* raftcs_plugin_type(const raftcs_plugin_t* plugin, uint32_t i) {
  if (!is_handle(plugin) || i >= plugin->loaded->types.size()) return nullptr;
  return plugin->loaded->types[i];
}

void raftcs_plugin_close(raftcs_plugin_t* plugin) {
  if (is_handle(plugin)) delete plugin;
}

raftcs_status_t raftcs_plugin_serve(const char* path, const char* known_as, const char* address,
                                    raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (!path || !address) return RAFTCS_ERR_INVALID_ARGUMENT;
    return fail(raftcs::isolated::serve(path, known_as ? known_as : path, address), out_error);
  });
}

raftcs_status_t raftcs_tables_serve(const char* address, const raftcs_sm_type_t* const* types,
                                    size_t count, const char* version, raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (!address || !types) return RAFTCS_ERR_INVALID_ARGUMENT;
    if (address != raftcs::tables::kWorkerAddress) return RAFTCS_ERR_UNSUPPORTED;
    raftcs::tables::WorkerLink link(raftcs::tables::kWorkerDescriptor);
    const raftcs::Status ended =
        raftcs::tables::serve(link, {types, count}, version ? version : "");
    return ended.code() == RAFTCS_ERR_CLOSED ? RAFTCS_OK : fail(ended, out_error);
  });
}
