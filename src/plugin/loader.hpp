// loader.hpp: one file to one loaded, checked and initialised plugin.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "raftcs_plugin.h"
#include "sys/descriptors.hpp"

namespace raftcs::plugin {

// Which file, and which bytes in it.
struct FileMark {
  uint64_t device = 0, inode = 0, size = 0;
  int64_t written_s = 0, written_ns = 0;
  bool operator==(const FileMark&) const = default;
};

struct LoadedPlugin {
  std::string path;  // canonical
  std::string file;  // the last part of it
  std::string name, version, vendor, license;
  const raftcs_plugin_entry_t* entry = nullptr;
  std::vector<const raftcs_sm_type_t*> types;
  FileMark mark;
  std::shared_ptr<const void> apart;  // what the types of an ApartLoader live in; entry is null
  std::shared_ptr<sys::Descriptor> opened;  // the file, whatever takes its name
};

// Negotiates in this order, each failure with its own sentence:
//   1. a regular file that not everybody may write
//   2. without running anything of it: an ELF shared object for this machine, whole, that
//      exports raftcs_plugin_entry_v1
//   3. loads (all symbols bound at once, none given to others); never unloaded again, and not
//      loaded if it is a mapped file that was written to since
//   4. the entry's magic, size, target, minor version
//   5. each type's description in no other plugin's file, its id, size, functions, versions;
//      `accept` may refuse an id (taken)
//   6. init
// `path` is absolute; init is told `known_as`, where that is given. Nothing is thrown.
using AcceptType = std::function<Status(const std::string& id)>;
Result<LoadedPlugin> load_plugin(const std::string& path, const raftcs_host_t* host,
                                 const AcceptType& accept, const std::string& known_as = {});
// For files whose state machines run in processes of their own (src/isolated). Gives the same, with
// types whose functions ask such a process. Loads any file, also one that it does not take.
class ApartLoader {
 public:
  virtual ~ApartLoader() = default;
  virtual bool takes(const std::string& file) const = 0;  // the last part of the path
  virtual bool can_run() const = 0;                       // processes, on this machine
  // `opened`: the file to load, where another one may have taken its name; null: the one there now.
  virtual Result<LoadedPlugin> load(const std::string& path, const raftcs_host_t* host,
                                    const AcceptType& accept,
                                    std::shared_ptr<sys::Descriptor> opened = nullptr) = 0;
  // As load(), for a *.so file that this process may load later. UNSUPPORTED: no verdict, because
  // none of the file's code could be run in another process.
  virtual Result<LoadedPlugin> inspect(const std::string& path, const raftcs_host_t* host,
                                       const AcceptType& accept,
                                       std::shared_ptr<sys::Descriptor> opened) = 0;
};

// A regular file that not everybody may write to.
Result<FileMark> check_file(const std::string& path);
Result<FileMark> check_file(const sys::Descriptor& file);
// Step 2 of load_plugin().
Status check_exports(const std::string& path);
// Of what is there now; nothing: there is no such file.
std::optional<FileMark> mark_of(const std::string& path);
std::optional<FileMark> mark_of(const sys::Descriptor& file);
void unload_plugin(const LoadedPlugin& plugin);  // deinit; the code stays mapped

}  // namespace raftcs::plugin
