// offers.hpp: asks the members which behaviour versions their plugins have (offers.cpp).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/services/member_offers.hpp"

namespace raftcs::server {

class Offers {
 public:
  using Done = std::function<void(const OffersByType& offers, Mono now)>;
  // Whether a round waits for unreachable members. skip_soon waits one election timeout, which is
  // enough for a member that has just restarted.
  enum class Absent { skip_soon, wait };

  explicit Offers(NodeState& node) : node_(node), count_(static_cast<uint64_t>(node.now.ns)) {}

  // Calls `done` once, when all members have replied or `patience` has elapsed. The caller must
  // limit the number of rounds.
  void ask(std::vector<std::string> types, DurationNs patience, Absent absent, Done done);

  // Asks for the members' feature levels. Also ends as soon as the replies so far are enough.
  using IsEnough = std::function<bool(const OffersByType& offers)>;
  void ask_level_until(IsEnough is_enough, DurationNs patience, Done done);

  // ask_one() polls a single other member. The list holds its offer, or is empty.
  using OneDone = std::function<void(const MemberOffers& offers, Mono now)>;
  void ask_one(NodeId member, const std::string& type, DurationNs patience, OneDone done);

  void take(const wire::PeerEnvelope& envelope, wire::PeerOffers&& offers);
  void found(OffersFound&& found, Mono now);  // a result of the apply thread
  void tick(Mono now);
  Mono next() const;
  void stop(Mono now);  // ends all rounds with the replies received so far

  // TypeOffer::plugin of this node. With nullopt there is no answer, so the member asks again.
  std::function<std::optional<std::string>(const std::string& type)> plugin_of;
  // Answers a question that is not about a type and needs no apply thread; else nullopt.
  std::function<std::optional<wire::TypeOffer>(const std::string& question)> vote_on;

 private:
  struct Answer {
    Uuid disk;
    std::vector<wire::TypeOffer> types;
  };
  struct Round {
    std::vector<std::string> types;
    bool asks_level = false;  // one of them is rsm::kLevelType
    NodeId only;              // 0: all members are asked
    Mono until, again_at, skip_at;
    bool asks(const raft::Member& m) const {
      if (m.witness && !asks_level) return false;  // a witness runs no services
      return only ? m.id == only : m.role != raft::MemberRole::leaving;
    }
    Absent absent = Absent::skip_soon;
    IsEnough is_enough;  // empty: the round needs all replies
    Done done;
    std::map<NodeId, Answer> answers;
  };
  struct Asker {
    NodeId from;
    uint64_t round = 0;
  };
  const Answer* answer_of(const Round& round, const raft::Member& member) const;
  bool is_complete(const Round& round, Mono now) const;
  void ask_missing(uint64_t number, Round& round, Mono now);
  void end(uint64_t number, Mono now);
  OffersByType by_type(const Round& round) const;
  void send(NodeId to, const wire::PeerOffers& offers);

  NodeState& node_;
  uint64_t count_;                    // differs from earlier processes, whose replies may be late
  std::map<uint64_t, Round> rounds_;  // the rounds that this node has started
  std::map<uint64_t, Asker> askers_;  // requests of peers that wait for the apply thread
};

}  // namespace raftcs::server
