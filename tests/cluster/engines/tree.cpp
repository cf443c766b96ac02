// tree.cpp: an engine whose files the test puts into its directory. Commands change nothing.
//
// A checkpoint copies the files whose names end in ".copy", with their holes, and links the others.
#include <fcntl.h>
#include <unistd.h>

#include <filesystem>

#include "raftcs_plugin.hpp"

namespace {

namespace fs = std::filesystem;

void copy_with_holes(const fs::path& from, const fs::path& to) {
  const int source = ::open(from.c_str(), O_RDONLY);
  const int copy = ::open(to.c_str(), O_WRONLY | O_CREAT, 0600);
  bool is_copied = source >= 0 && copy >= 0;
  for (off_t at = 0; is_copied && (at = ::lseek(source, at, SEEK_DATA)) >= 0;) {
    const off_t end = ::lseek(source, at, SEEK_HOLE);
    off_t written = at;
    is_copied =
        ::copy_file_range(source, &at, copy, &written, static_cast<size_t>(end - at), 0) > 0;
  }
  ::close(source);
  ::close(copy);
  if (!is_copied) throw std::runtime_error("cannot copy " + from.string());
  fs::resize_file(to, fs::file_size(from));
}

class Tree : public raftcs_sm::DirectoryMachine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.test.tree", .flags = RAFTCS_SM_OWN_DIRECTORY};

  void begin() override {}
  void checkpoint(const std::string& target) override {
    const std::string root(directory());
    for (const fs::directory_entry& entry : fs::recursive_directory_iterator(root)) {
      const fs::path to = target + entry.path().string().substr(root.size());
      if (entry.is_directory())
        fs::create_directory(to);
      else if (to.extension() == ".copy")
        copy_with_holes(entry, to);
      else
        fs::create_hard_link(entry, to);
      fs::permissions(to, entry.status().permissions());
    }
  }
  void apply(const raftcs_sm::Command&, raftcs_sm::Answer& answer) override { answer.reply(0, ""); }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& answer) override {
    answer.reply(0, directory());
  }
};

}  // namespace

RAFTCS_PLUGIN("tree", "1.0.0", "raftcs", "MIT", Tree)
