// shared_activity.hpp: a program's state-file activity counters, in memory shared with the node.
//
// The protocol cannot carry them: its replies are compared on replay, and merges continue between
// calls. So the node creates a file next to its IPC socket, whose path the program knows. The
// program maps the file before its hello, and the file is then unlinked.
//
// If that fails, only activity reporting is lost.
#pragma once

#include <memory>
#include <string>

#include "files/activity.hpp"

namespace raftcs::isolated {

class SharedActivity {
 public:
  explicit SharedActivity(const std::string& line_address);  // of who listens there
  ~SharedActivity() { take_away(); }
  SharedActivity(const SharedActivity&) = delete;
  SharedActivity& operator=(const SharedActivity&) = delete;

  void take_away();  // the name
  const std::shared_ptr<files::Activity>& get() const { return activity_; }

  // By the program.
  static std::shared_ptr<files::Activity> find(const std::string& line_address);

 private:
  std::string path_;  // empty: there is none any more
  std::shared_ptr<files::Activity> activity_;
};

}  // namespace raftcs::isolated
