// Seat reservations: a hold expires unless it is confirmed, and its client is notified.
#pragma once

#include <raftcs_service.hpp>

struct Seats {
  static constexpr raftcs::ServiceInfo kService{.id = "org.example.seats"};
  std::map<std::string, std::pair<std::string, uint64_t>> held;  // seat: who, session
  RAFTCS_FIELDS(held)

  uint64_t hold(raftcs::Context& ctx, std::string seat, std::string who, int64_t ms) {
    if (!held.try_emplace(seat, who, ctx.session).second) throw raftcs::Refused(1, "taken");
    ctx.after(ms, seat);
    return ctx.index;
  }
  void confirm(raftcs::Context& ctx, std::string seat) {
    if (!held.contains(seat)) throw raftcs::Refused(2, "not held");
    ctx.cancel(seat);
  }
  std::optional<std::string> owner(std::string seat) const {
    return held.contains(seat) ? std::optional(held.at(seat).first) : std::nullopt;
  }
  void on_timer(raftcs::Context& ctx, std::string seat) {
    ctx.push(held.at(seat).second, "expired", seat);
    held.erase(seat);
  }
  static constexpr std::tuple kMethods{raftcs::Method<&Seats::hold>("hold", "seat", "who", "ms"),
                                       raftcs::Method<&Seats::confirm>("confirm", "seat"),
                                       raftcs::Method<&Seats::owner>("owner", "seat")};
};
