// prefilled_directory.hpp: a new data directory that a restore or an import fills before the node
// runs.
//
// Invariant: a marker is written first and renamed last, so an interrupted run is detected and
// redone, never served.
//
// Threads: none.
#pragma once

#include <string>
#include <utility>

#include "server/core/options.hpp"
#include "storage/data_dir.hpp"

namespace raftcs::server {

class PrefilledDirectory {
 public:
  PrefilledDirectory(sys::FileSystem& fs, std::string path, const char* begun_name,
                     const char* finished_name)
      : fs_(fs), path_(std::move(path)), begun_name_(begun_name), finished_name_(finished_name) {}

  enum class State { empty, begun, finished, other };
  struct Found {
    State state = State::empty;
    std::string file{};  // the name of one file in the directory
  };
  Result<Found> examine() const;

  // Leaves only the marker and the files of an empty node. Requires: the state is empty or begun.
  Status begin(const Bytes& marker, const storage::Identity& identity) const;
  Status finish() const;
  // Instead of filling it, makes it the empty directory of a member of Options::join_cluster. The
  // marker lets later starts keep their settings.
  Status finish_as_member(const Bytes& marker, const Options& options, const Uuid& disk) const;
  Status abandon() const;  // empties the directory. Requires: begin() has succeeded

 private:
  Status remove_all_but_marker() const;

  sys::FileSystem& fs_;
  const std::string path_, begun_name_, finished_name_;
};

}  // namespace raftcs::server
