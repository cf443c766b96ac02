// advertised_addresses.hpp: determines this node's advertised addresses, including after a move.
//
// The address comes from a setting, else this node's entry in server.cluster, else its listen
// address. That list is often stale, and a moved node is still started with it. Nor can its entry
// be compared with the listen address: with port mapping they always differ. So a file in the data
// directory records where the node listened when it was given its address. The address applies to
// that listen address only, even on a start without the list.
//
// Members discover each other's peer addresses (members/address_changes.hpp) but never use client
// addresses. So the file also lists previously advertised ones: a configuration that has one of
// these instead of the current address is out of date.
//
// Threads: none.
#pragma once

#include <string>
#include <vector>

#include "raft/node.hpp"
#include "server/core/options.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

// One of the two sockets, as this start has it.
struct Listening {
  std::string setting;  // what others are to be told; may be empty
  std::string listed;   // the entry in server.cluster; may be empty
  std::string listens;  // as it was asked to, with the port that it got
  std::string bound;    // the same, as others may use it
};

struct Habit {                    // of a socket, over all starts
  std::string given, listens;     // by a setting or the list, and where it listened at first then
  std::vector<std::string> told;  // the last one first
  bool operator==(const Habit&) const = default;
};

// What others are told now. `configured`: what the last configuration here has; may be empty.
std::string choose_address(const Listening& now, const std::string& configured, Habit* habit);

// Settles what others are told about a node that goes on with the data of `image`, and remembers
// it. Nothing is wrong with a node for which this fails.
Status settle_whereabouts(sys::FileSystem& fs, const raft::BootImage& image,
                          const Listening& clients, const Listening& peers, Options* options);

}  // namespace raftcs::server
