// loader.cpp: the only file that includes Boost.DLL.
//
// A loaded object is kept for the life of the process: unloading code that others may still
// point into gains nothing and cannot be made safe (thread-local data, unique symbols). So the
// system goes on to give it for its name and for its inode, and what must hold is: the code that
// answers for a file is the code that is in it. A file that took the name of a loaded one is opened
// by another spelling of the name; one that was written to since it was mapped is refused.
#include "plugin/loader.hpp"

#include <dlfcn.h>
#include <sys/stat.h>

#define BOOST_DLL_USE_STD_FS
#include <boost/dll/shared_library.hpp>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <mutex>
#include <set>

#include "base/statuses.hpp"
#include "plugin/descriptor.hpp"
#include "plugin/directory.hpp"
#include "plugin/elf_file.hpp"
#include "plugin/files_type.hpp"

namespace raftcs::plugin {
namespace {

constexpr char kEntryName[] = "raftcs_plugin_entry_v1";
constexpr char kEntryStem[] = "raftcs_plugin_entry_v";

Status refuse(const std::string& what) { return Status(RAFTCS_ERR_PLUGIN_LOAD, what); }

bool same_file(const FileMark& a, const FileMark& b) {
  return a.device == b.device && a.inode == b.inode;
}

FileMark mark_from(const struct stat& st) {
  return {st.st_dev, st.st_ino, static_cast<uint64_t>(st.st_size), st.st_mtim.tv_sec,
          st.st_mtim.tv_nsec};
}

Result<FileMark> check_stat(int result, const struct stat& st, bool is_writable) {
  if (result != 0) return refuse(std::string("it cannot be opened: ") + std::strerror(errno));
  if (!S_ISREG(st.st_mode)) return refuse("it is not a regular file");
  if (is_writable) return refuse("it is world-writable");
  return mark_from(st);
}

}  // namespace

Result<FileMark> check_file(const std::string& path) {
  struct stat st {};
  const bool is_writable = is_world_writable(path);
  return check_stat(stat(path.c_str(), &st), st, is_writable);
}

Result<FileMark> check_file(const sys::Descriptor& file) {
  struct stat st {};
  const bool is_writable = is_world_writable(file.get());
  return check_stat(fstat(file.get(), &st), st, is_writable);
}

Status check_exports(const std::string& path) {
  RCS_ASSIGN(names, exported_symbols(path));
  std::string other;
  for (const std::string& name : names) {
    if (name == kEntryName) return Status::ok();
    if (name.compare(0, sizeof kEntryStem - 1, kEntryStem) == 0) other = name;
  }
  if (!other.empty())
    return Status(RAFTCS_ERR_PLUGIN_ABI,
                  "it is a plugin for hosts with version " +
                      other.substr(sizeof kEntryStem - 1) +
                      " of the plugin interface; this host has version 1");
  return refuse("it is not a raftcs plugin: it does not export " + std::string(kEntryName));
}

namespace {

// "... (dlerror system message: /x/y.so: undefined symbol: z)" -> the system's own words.
std::string system_words(const std::string& text) {
  static const std::string kMark = "dlerror system message: ";
  const size_t at = text.find(kMark);
  if (at == std::string::npos) return text;
  const size_t from = at + kMark.size();
  const size_t end = text.rfind(')');
  return text.substr(from, end == std::string::npos || end < from ? end : end - from);
}

using Entry = const raftcs_plugin_entry_t*();
struct Mapped {
  boost::dll::shared_library library;
  std::string path;
  FileMark file;
  Entry* entry;
};
// Never destroyed: it is in use also by the time static objects are.
struct Table {
  std::mutex mutex;
  std::vector<Mapped> all;
};
Table& table() {
  static auto* const only = new Table;
  return *only;
}

struct Opened {
  Entry* entry;
};

// The same file under a name that no object was opened by: /x/y.so, /x/./y.so, /x/././y.so
std::string spelled(const std::string& path, const std::vector<Mapped>& all) {
  const auto taken =
      std::count_if(all.begin(), all.end(), [&](const Mapped& m) { return m.path == path; });
  std::string name = path;
  for (auto n = taken; n > 0; --n) name.insert(name.rfind('/') + 1, "./");
  return name;
}

Result<Opened> open_library(const std::string& path, const FileMark& file) {
  Table& t = table();
  const std::lock_guard<std::mutex> lock(t.mutex);
  for (const Mapped& m : t.all) {
    if (!same_file(m.file, file)) continue;
    if (m.file == file) return Opened{m.entry};
    return refuse(
        "it was modified after it had been loaded, so it can be loaded no more; rename a new file "
        "over it, or restart the node");
  }
  try {
    namespace dll = boost::dll;
    dll::shared_library library(spelled(path, t.all),
                                dll::load_mode::rtld_now | dll::load_mode::rtld_local);
    const Opened opened{&library.get<Entry>(kEntryName)};
    t.all.push_back({std::move(library), path, file, opened.entry});
    RCS_ASSIGN(now, check_file(path));
    if (now != file) return refuse("it was replaced while it was being loaded");
    return opened;
  } catch (const std::exception& e) {
    return refuse("the system cannot load it: " + system_words(e.what()));
  } catch (...) {
    return refuse("the system cannot load it");
  }
}

const void* object_of(const void* address) {
  Dl_info info;
  return dladdr(address, &info) != 0 ? info.dli_fbase : nullptr;
}

// Unique symbols (STB_GNU_UNIQUE: static variables of templates and inline functions) are one for
// the whole process, so a plugin may give the description that is in an earlier one, perhaps the
// refused one that had its name.
Status check_own(const raftcs_sm_type_t* type, Entry* entry) {
  const void* const owner = object_of(type);
  if (owner == nullptr || owner == object_of(reinterpret_cast<const void*>(entry)))
    return Status::ok();
  Table& t = table();
  const std::lock_guard<std::mutex> lock(t.mutex);
  for (const Mapped& m : t.all)
    if (owner == object_of(reinterpret_cast<const void*>(m.entry)))
      return refuse("the description of a type that it gives is in a file loaded earlier, " +
                    m.path.substr(m.path.rfind('/') + 1) + "; build it with -fvisibility=hidden");
  return Status::ok();
}

template <class F>
Status guarded(const char* function, F&& call) {
  try {
    return call();
  } catch (const std::exception& e) {
    return refuse(std::string("its function ") + function + " threw an exception: " + e.what());
  } catch (...) {
    return refuse(std::string("its function ") + function + " threw an exception");
  }
}

std::string text_of(const char* s) { return s == nullptr ? std::string() : std::string(s); }

Status check_types(const AcceptType& accept, Entry* entry, LoadedPlugin* plugin) {
  std::set<std::string> ids;
  for (uint32_t i = 0; i < plugin->entry->type_count; ++i) {
    const raftcs_sm_type_t* type = nullptr;
    RCS_TRY(guarded("type_at", [&] {
      type = plugin->entry->type_at(i);
      return Status::ok();
    }));
    RCS_TRY(check_own(type, entry));
    RCS_TRY(check_type(type));
    if (!ids.insert(type->id).second)
      return Status(RAFTCS_ERR_PLUGIN_ABI,
                    "it offers type '" + std::string(type->id) + "' twice");
    RCS_TRY(accept(type->id));
    RCS_ASSIGN(offered, with_files(type));
    plugin->types.push_back(offered);
  }
  return Status::ok();
}

}  // namespace

Result<LoadedPlugin> load_plugin(const std::string& path, const raftcs_host_t* host,
                                 const AcceptType& accept, const std::string& known_as) {
  RCS_ASSIGN(file, check_file(path));
  RCS_TRY(check_exports(path));
  RCS_ASSIGN(opened, open_library(path, file));
  LoadedPlugin plugin;
  plugin.path = path;
  plugin.file = path.substr(path.rfind('/') + 1);
  plugin.mark = file;
  RCS_TRY(guarded(kEntryName, [&] {
    plugin.entry = opened.entry();
    return Status::ok();
  }));
  RCS_TRY(check_entry(plugin.entry));
  plugin.name = text_of(plugin.entry->name);
  plugin.version = text_of(plugin.entry->version);
  plugin.vendor = text_of(plugin.entry->vendor);
  plugin.license = text_of(plugin.entry->license);
  RCS_TRY(check_types(accept, opened.entry, &plugin));
  if (plugin.entry->init != nullptr) {
    RCS_TRY(guarded("init", [&] {
      const std::string& told = known_as.empty() ? path : known_as;
      const raftcs_status_t status = plugin.entry->init(host, told.c_str());
      return status == RAFTCS_OK
                 ? Status::ok()
                 : refuse("its function init failed with " + status_in_words(status));
    }));
  }
  return plugin;
}

std::optional<FileMark> mark_of(const std::string& path) {
  struct stat st;
  if (stat(path.c_str(), &st) != 0) return std::nullopt;
  return mark_from(st);
}

std::optional<FileMark> mark_of(const sys::Descriptor& file) {
  struct stat st {};
  if (fstat(file.get(), &st) != 0) return std::nullopt;
  return mark_from(st);
}

void unload_plugin(const LoadedPlugin& plugin) {
  if (plugin.entry == nullptr || plugin.entry->deinit == nullptr) return;
  const Status ignored = guarded("deinit", [&] {
    plugin.entry->deinit();
    return Status::ok();
  });
  (void)ignored;  // nobody is left to tell
}

}  // namespace raftcs::plugin
