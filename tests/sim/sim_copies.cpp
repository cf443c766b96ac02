// sim_copies.cpp: see sim_copies.hpp.
#include "sim/sim_copies.hpp"

#include <utility>

#include "raft/membership.hpp"
#include "server/start/bootstrap.hpp"
#include "sim/sim_world.hpp"
#include "wire/codec.hpp"

namespace raftcs::sim {
namespace {

constexpr uint64_t kCopyHost = 200;
constexpr DurationNs kCopyTickNs = 20 * kNsPerMs;
constexpr DurationNs kCopyRefusedNs = 3 * kNsPerSecond;

}  // namespace

bool SimCopies::start(const SimNode& original) {
  if (copy_ || !original.up || original.broken || original.disk.powered_off() ||
      !original.node->raft().disk_is_named())
    return false;
  world_.note("a copy of node " + to_string(original.id) + " starts");
  copy_ = std::make_unique<test::NodeProcess>();
  copy_->options = original.options;
  copy_->options.peer_advertise = peer_address_of(kCopyHost);
  copy_->options.client_advertise = address_of(kCopyHost);
  copy_->random = std::make_unique<SeededRandom>(world_.p_.seed * 1000 + kCopyHost + ++starts_);
  copy_->disk.put_back(original.disk);
  copy_->disk.set_capacity(std::nullopt);
  copy_->begin();
  const CheckScope scope(copy_->checks.get());
  auto dir = server::open_data_dir(*copy_->files, copy_->options, *copy_->random, nullptr);
  auto image = dir ? server::boot_image(**dir, copy_->options) : dir.status();
  if (!image) {
    world_.fail("the copy of a disk does not open: " + image.status().text());
    return false;
  }
  copy_->dir = std::move(*dir);
  copy_->begin_lanes(std::make_unique<LedgerTypes>(), limits_of(world_.p_));
  copy_->begin_node(std::move(*image), {}, world_.now_);
  wire::FrameBuilder hello;
  hello.add(wire::ClientMessage(wire::Hello()));
  copy_->node->client_frame(1, hello.take().front(), world_.now_, {});
  tick_repeatedly();
  return true;
}

void SimCopies::stop() {
  if (copy_) copy_->end();
  copy_.reset();
}

void SimCopies::tick_repeatedly() {
  const CheckScope scope(copy_->checks.get());
  if (world_.now_ >= copy_->node->next_deadline()) copy_->node->tick(world_.now_);
  drive();
  world_.after(kCopyTickNs, [this, start = starts_] {
    if (copy_ && start == starts_) tick_repeatedly();
  });
}

void SimCopies::drive() {
  const server::NodeEffects effects = copy_->node->take_effects(world_.now_);
  for (const auto& each : effects.client_frames) check_welcome(each.frame);
  for (const auto& each : effects.peer_frames)
    if (each.peer.value <= world_.nodes_.size())
      world_.put_peer(copy_->options.id, each.peer, each.frame,
                      world_.now_ + world_.delay(world_.p_.delay_mean_ns));
}

void SimCopies::check_welcome(const Bytes& frame) {
  wire::ServerSink messages;
  wire::DecodeError error;
  if (!wire::decode_server_frame(frame, {}, &messages, &error)) return;
  for (const wire::ServerMessage& m : messages)
    if (const auto* welcome = std::get_if<wire::Welcome>(&m);
        welcome != nullptr && welcome->members.size() > 1)
      world_.fail("a copy sends its clients to the original cluster");
}

void SimCopies::divert(SimNode& n, server::NodeEffects* effects) {
  for (const auto& [link, address] : effects->peer_addresses) {
    n.links_to_copy.erase(link);
    if (address != peer_address_of(kCopyHost)) continue;
    n.links_to_copy.insert(link);
    // A node that has not received its first configuration yet knows no member's address.
    if (raft::find_member(n.node->raft().membership(), link) != nullptr)
      world_.fail("node " + to_string(n.id) + " takes a copy for member " + to_string(link));
  }
  std::erase_if(effects->peer_frames, [&](const server::NodeEffects::PeerFrame& each) {
    if (!n.links_to_copy.contains(each.peer)) return false;
    if (each.peer.value <= world_.nodes_.size()) return true;
    world_.after(world_.delay(world_.p_.delay_mean_ns), [this, frame = each.frame] {
      if (!copy_) return;
      const CheckScope scope(copy_->checks.get());
      copy_->node->peer_frame(frame, world_.now_);
      drive();
    });
    return true;
  });
}

void SimCopies::run_briefly(const SimNode& original) {
  if (!start(original)) return;
  world_.after(2 * original.options.election_timeout_ns, [this, start = starts_] {
    if (start == starts_) stop();
  });
}

void SimCopies::check_refusal() {
  stop();
  const SimNode* leader = world_.leading_node();
  if (leader == nullptr || world_.lost_in_the_end_) return;
  const std::vector<raft::Member>& members = leader->node->raft().membership().members;
  const SimNode& original = world_.node(members[world_.faults_.below(members.size())].id);
  if (members.size() < 2 || original.witness || !start(original)) return;
  for (const Mono end = world_.now_ + kCopyRefusedNs; world_.now_ < end && world_.step();) {
  }
  if (copy_->node->facts(world_.now_).troubles[static_cast<size_t>(server::Trouble::copy)])
    world_.hit("a copy was refused");
  else
    world_.fail("the copy of node " + to_string(original.id) + " is not refused");
  stop();
}

}  // namespace raftcs::sim
