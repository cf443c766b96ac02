// lock.hpp: the lock queue for BEGIN IMMEDIATE ("A lock" in README.md). A write lock blocks all
// other writers; an advisory lock blocks only other lock requests.
//
// A separate state file, empty while the lock is free, lists the holder and then the waiters in log
// order. Time advances only with log entries, so all members agree. A second file has the session
// of each place, or 0 if it was taken under an earlier behaviour version.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "packing.hpp"
#include "raftcs_plugin.hpp"
#include "results.hpp"

namespace sql {

class Lock {
 public:
  enum class Mode { kAdvisory, kWrite };

  explicit Lock(const raftcs_sm::Files& files) : files_(files) {}

  // These read what follows in the message, and add the reply.
  void ask(Mode mode, Unpacker in, uint64_t session, int64_t now_ns, Packer* out);
  void look(Unpacker in, int64_t now_ns, Packer* out);
  void look_for_writer(int64_t now_ns, Packer* out);
  std::string status(int64_t now_ns);  // JSON

  bool is_wanted_for_writing();  // a write lock is held or waited for
  std::string writer();          // the holder of a write lock, or ""
  void expire(int64_t now_ns);
  static Refusal busy(std::string_view why = "another transaction holds the write lock");

  // Releases the lock or leaves the queue. Does nothing for an unknown name.
  void give_up(std::string_view name, int64_t now_ns);
  void end_session(uint64_t session, int64_t now_ns);  // gives up all its places

 private:
  struct Place;
  using Places = std::vector<Place>;  // the first one has the lock
  static void settle(Places* places, int64_t now_ns);
  static void answer(const Places& places, bool verdict, int64_t now_ns, Packer* out);
  Places read();
  void write(const Places& places);

  raftcs_sm::Files files_;
};

}  // namespace sql
