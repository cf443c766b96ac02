// paths.cpp: see paths.hpp.
#include "checkpoints/paths.hpp"

#include "checkpoints/directory_root.hpp"

namespace raftcs::files {

Status Where::remove_all(sys::FileSystem& fs) const {
  RCS_ASSIGN(names, list(fs));
  Status failure;  // another thread may delete a file first, which must not keep the others
  for (const std::string& name : names)
    if (Status removed = remove_entry(fs, directory, prefix + name); !removed.is_ok())
      failure = std::move(removed);
  return failure;
}

Status remove_entry(sys::FileSystem& fs, const std::string& directory, const std::string& name) {
  const std::string path = directory + "/" + name;
  return is_directory_root(name) ? DirectoryRoot{path}.remove(fs) : fs.remove(path);
}

}  // namespace raftcs::files
