// advertised_addresses.cpp: see advertised_addresses.hpp; docs/internals/storage-format.md has the
// file.
#include "server/start/advertised_addresses.hpp"

#include <algorithm>
#include <format>
#include <sstream>

#include "net/endpoint.hpp"
#include "raft/membership.hpp"
#include "storage/healing.hpp"
#include "storage/record.hpp"
#include "storage/text_file.hpp"

namespace raftcs::server {
namespace {

constexpr char kName[] = "addresses";
constexpr char kEnd[] = "end";
constexpr char kNoListenAddress[] = "-";
constexpr size_t kLeftAddressesMax = 8;
constexpr size_t kGivenAddressesMax = 64;

Place configured_place(const raft::BootImage& image, NodeId self) {
  raft::Membership last;
  if (image.snapshot) last = image.snapshot->membership;
  const auto config =
      std::find_if(image.entries.rbegin(), image.entries.rend(),
                   [](const raft::Entry& e) { return e.type == raft::EntryType::config; });
  if (config != image.entries.rend())
    if (auto decoded = raft::decode_membership(config->payload)) last = std::move(*decoded);
  const raft::Member* member = raft::find_member(last, self);
  return member == nullptr ? Place() : Place{member->peer_address, member->client_address};
}

bool is_one_host(const std::string& a, const std::string& b) {
  return net::split_endpoint(a).host == net::split_endpoint(b).host;
}

struct AddressHistories {
  AddressHistory clients, peers;
  bool operator==(const AddressHistories&) const = default;
};

void append(const char* whose, const AddressHistory& habit, std::string* out) {
  const auto line = [&](const char* what, const std::string& address) {
    if (!address.empty()) *out += std::string(whose) + ' ' + what + ' ' + address + '\n';
  };
  for (const GivenAddress& given : habit.given) {  // release 0.10 reads only the last
    line("given", given.address);
    line("listens", given.listens);
  }
  for (const std::string& address : habit.told) line("told", address);
}

// A file without the end marker is truncated, and is treated as missing.
AddressHistories parse(const std::string& text) {
  AddressHistories habits;
  std::istringstream in(text);
  std::string whose, what, address;
  while (in >> whose && whose != kEnd && in >> what >> address) {
    AddressHistory& habit = whose == "peers" ? habits.peers : habits.clients;
    if (what == "given") habit.given.push_back({address, kNoListenAddress});
    if (what == "listens" && !habit.given.empty()) habit.given.back().listens = address;
    if (what == "told") habit.told.push_back(address);
  }
  return whose == kEnd ? habits : AddressHistories();
}

// The result is empty if the node is new, only older releases have run it, or the file is corrupt.
Result<AddressHistories> read_address_histories(sys::FileSystem& fs, const std::string& directory) {
  RCS_ASSIGN(file, storage::read_text_file(fs, storage::join_path(directory, kName)));
  if (file.state != storage::TextFile::State::missing) return parse(file.text);
  const std::string damaged = storage::join_path(directory, storage::kDamagedName);
  RCS_ASSIGN(aside, storage::read_text_file(fs, storage::join_path(damaged, kName)));
  return parse(aside.text);
}

Status write_address_histories(sys::FileSystem& fs, const std::string& directory,
                               const AddressHistories& habits) {
  std::string text;
  append("clients", habits.clients, &text);
  append("peers", habits.peers, &text);
  text += std::string(kEnd) + '\n';
  RCS_TRY(storage::write_text_file(fs, storage::join_path(directory, kName), text));
  return fs.sync_directory(directory);
}

void remember_given(const GivenAddress& given, AddressHistory* habit) {
  std::erase_if(habit->given, [&](const auto& each) { return each.address == given.address; });
  habit->given.push_back(given);
  if (habit->given.size() > kGivenAddressesMax) habit->given.erase(habit->given.begin());
}

// Returns the latest address that was given for this listen address, or else the bound one.
std::string address_in_force(const Listening& now, const AddressHistory& habit) {
  const auto found = std::ranges::find(habit.given.rbegin(), habit.given.rend(), now.listens,
                                       &GivenAddress::listens);
  return found == habit.given.rend() ? now.bound : found->address;
}

void consider_listed(const Listening& now, const std::string& configured, AddressHistory* habit) {
  const GivenAddress listed{now.listed, now.listens};
  if (now.listed == now.bound) return remember_given(listed, habit);
  const auto known = std::ranges::find(habit->given, now.listed, &GivenAddress::address);
  if (known != habit->given.end()) {
    const bool may_apply = known->listens == now.listens || known->listens == kNoListenAddress;
    if (now.listed == configured && may_apply) remember_given(listed, habit);
  } else if (std::ranges::contains(habit->told, now.listed)) {  // its listen address is unknown
    if (now.listed == configured && address_in_force(now, *habit) != now.bound)
      remember_given(listed, habit);
  } else {
    // An entry that this directory has never seen is stale if the node listens where it is known.
    remember_given({now.listed, configured == now.bound ? kNoListenAddress : now.listens}, habit);
  }
}

// `side` is "peer" or "client". `before` is the history from before this start.
void warn_about_choice(std::string_view side, const Listening& now, const std::string& configured,
                       const AddressHistory& before, const std::string& chosen,
                       std::vector<std::string>* warnings) {
  if (!now.setting.empty() || now.listed.empty()) return;
  const bool is_unchanged = !before.told.empty() && before.told.front() == chosen;
  if (chosen != now.listed) {
    warnings->push_back(std::format(
        "advertising the {0} address {1}, because this node's entry in server.cluster, {2}, seems "
        "out of date. Update the list, or set server.{0}_advertise if the node is reached at {2}",
        side, chosen, now.listed));
  } else if (chosen != now.bound && !configured.empty() && chosen != configured && !is_unchanged) {
    warnings->push_back(std::format(
        "advertising the {0} address {1} from server.cluster instead of the recorded {2}, although "
        "this node listens on {3}. If the list is out of date, set server.{0}_advertise",
        side, chosen, configured, now.listens));
  }
}

}  // namespace

std::string choose_address(const Listening& now, const std::string& configured,
                           AddressHistory* habit) {
  const bool is_first = habit->told.empty();
  if (!now.setting.empty())
    remember_given({now.setting, now.listens}, habit);
  else if (!now.listed.empty())
    consider_listed(now, configured, habit);
  // A node that listens at its configured address is reached there, whatever a list says.
  const bool is_settled = now.setting.empty() && configured == now.bound;
  std::string address = is_settled ? now.bound : address_in_force(now, *habit);
  // Older releases did not record addresses. Assume that a configured one on this host was ours.
  if (is_first && !configured.empty() && (!now.setting.empty() || is_one_host(configured, address)))
    habit->told = {configured};
  std::erase(habit->told, address);
  habit->told.insert(habit->told.begin(), address);
  if (habit->told.size() > kLeftAddressesMax) habit->told.resize(kLeftAddressesMax);
  return address;
}

Status settle_whereabouts(sys::FileSystem& fs, const raft::BootImage& image,
                          const Listening& clients, const Listening& peers, Options* options,
                          std::vector<std::string>* warnings) {
  RCS_ASSIGN(before, read_address_histories(fs, options->data_dir));
  const Place configured = configured_place(image, options->id);
  const bool has_worked = image.snapshot || image.entries.size() > 1;
  AddressHistories habits = before;
  const Place told{choose_address(peers, configured.peer_address, &habits.peers),
                   choose_address(clients, configured.client_address, &habits.clients)};
  warn_about_choice("peer", peers, configured.peer_address, before.peers, told.peer_address,
                    warnings);
  warn_about_choice("client", clients, configured.client_address, before.clients,
                    told.client_address, warnings);
  options->peer_advertise = told.peer_address;
  options->client_advertise = told.client_address;
  options->left_clients.assign(habits.clients.told.begin() + 1, habits.clients.told.end());
  // The members keep trying the configured address until they learn another.
  if (told.peer_address != configured.peer_address)
    options->other_place = {configured.peer_address, told.client_address};
  else if (before.peers.told.empty() && has_worked && peers.bound != told.peer_address)
    options->other_place = {peers.bound, clients.bound};
  if (options->other_place.peer_address.empty()) options->other_place = {};
  return habits == before ? Status::ok() : write_address_histories(fs, options->data_dir, habits);
}

}  // namespace raftcs::server
