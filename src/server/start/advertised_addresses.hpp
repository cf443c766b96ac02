// advertised_addresses.hpp: determines this node's advertised addresses, including after a move.
//
// The address comes from a setting, else this node's entry in server.cluster, else its listen
// address. That list is often stale, and a moved node is still started with it. Nor can its entry
// be compared with the listen address: with port mapping they always differ. So a file in the data
// directory records where the node listened when it was first given each address. The address
// applies to that listen address only, even on a start without the list.
//
// An entry that another has replaced may come from an old list, or from a move back behind the same
// port mapping. Nothing distinguishes these, so the entry counts again only if the node listens
// there or the configuration has it. A setting always counts.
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

// The addresses of the client or peer socket at this start.
struct Listening {
  std::string setting;  // the advertise setting; may be empty
  std::string listed;   // the entry in server.cluster; may be empty
  std::string listens;  // the requested listen address, with the actual port
  std::string bound;    // `listens` in a form that others can connect to
};

struct GivenAddress {  // from a setting or a list
  std::string address;
  std::string listens;  // the listen address to which it applies
  bool operator==(const GivenAddress&) const = default;
};

struct AddressHistory {             // the address history of one socket, kept across restarts
  std::vector<GivenAddress> given;  // the latest last
  std::vector<std::string> told;    // advertised addresses, the latest first
  bool operator==(const AddressHistory&) const = default;
};

// Returns the address to advertise. `configured` is from the latest local configuration, or empty.
std::string choose_address(const Listening& now, const std::string& configured,
                           AddressHistory* habit);

// Chooses and records the advertised addresses of a node that starts from `image`. A failure does
// not keep the node from running. `warnings` gets the choices that the operator should check.
Status settle_whereabouts(sys::FileSystem& fs, const raft::BootImage& image,
                          const Listening& clients, const Listening& peers, Options* options,
                          std::vector<std::string>* warnings);

}  // namespace raftcs::server
