// advertised_addresses.cpp: see advertised_addresses.hpp; docs/internals/storage-format.md has the
// file.
#include "server/start/advertised_addresses.hpp"

#include <algorithm>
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
constexpr size_t kLeftAddressesMax = 8;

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
  line("given", habit.given);
  line("listens", habit.listens);
  for (const std::string& address : habit.told) line("told", address);
}

// A file without the end marker is truncated, and is treated as missing.
AddressHistories parse(const std::string& text) {
  AddressHistories habits;
  std::istringstream in(text);
  std::string whose, what, address;
  while (in >> whose && whose != kEnd && in >> what >> address) {
    AddressHistory& habit = whose == "peers" ? habits.peers : habits.clients;
    if (what == "given") habit.given = address;
    if (what == "listens") habit.listens = address;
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

}  // namespace

std::string choose_address(const Listening& now, const std::string& configured,
                           AddressHistory* habit) {
  const bool is_first = habit->told.empty();
  const std::string& given = now.setting.empty() ? now.listed : now.setting;
  const bool is_news = !given.empty() && given != habit->given;
  if (is_news) habit->given = given, habit->listens = now.listens;
  // The given address may have been stale before the file existed. The configuration is then right.
  const bool is_settled = configured == now.bound && (is_first || !is_news);
  const bool stands = !habit->given.empty() && habit->listens == now.listens && !is_settled;
  std::string address = !now.setting.empty() ? now.setting : stands ? habit->given : now.bound;
  // Older releases did not record addresses. Assume that a configured one on this host was ours.
  if (is_first && !configured.empty() && (!now.setting.empty() || is_one_host(configured, address)))
    habit->told = {configured};
  std::erase(habit->told, address);
  habit->told.insert(habit->told.begin(), address);
  if (habit->told.size() > kLeftAddressesMax) habit->told.resize(kLeftAddressesMax);
  return address;
}

Status settle_whereabouts(sys::FileSystem& fs, const raft::BootImage& image,
                          const Listening& clients, const Listening& peers, Options* options) {
  RCS_ASSIGN(before, read_address_histories(fs, options->data_dir));
  const Place configured = configured_place(image, options->id);
  const bool has_worked = image.snapshot || image.entries.size() > 1;
  AddressHistories habits = before;
  const Place told{choose_address(peers, configured.peer_address, &habits.peers),
                   choose_address(clients, configured.client_address, &habits.clients)};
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
