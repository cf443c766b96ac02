// connection_limiter.hpp: limits the number and memory of connections. Over a limit, it evicts
// those that have gone longest without a response: idle clients, clients that send a partial
// request, and clients that do not read.
//
// Threads: none.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>

namespace gateway {

class ConnectionLimiter {
 public:
  using Clock = std::chrono::steady_clock;

  class Member {
   public:
    virtual ~Member() = default;
    // Closes the connection. Called once; the member must have left when this returns.
    virtual void end() = 0;

   private:
    friend class ConnectionLimiter;
    std::list<Member*>::iterator place_;
    Clock::time_point deadline_ = Clock::time_point::max();
    size_t bytes_ = 0;
    bool is_in_ = false;
  };

  ConnectionLimiter(size_t members_max, size_t bytes_max)
      : members_max_(members_max), bytes_max_(bytes_max) {}

  void join(Member& member);
  void leave(Member& member);  // twice is harmless
  // Notes that the connection has been sent a response.
  void served(Member& member);
  // Sets the time by which the connection's current phase must end.
  void set_deadline(Member& member, Clock::time_point deadline) { member.deadline_ = deadline; }
  // Sets the memory that its bodies and responses use. This may close the connection.
  void set_bytes(Member& member, size_t bytes);
  // Closes the connections whose deadline has passed.
  void end_late(Clock::time_point now);

  size_t size() const { return members_.size(); }

 private:
  void end(Member& member);
  void make_room();

  const size_t members_max_, bytes_max_;
  std::list<Member*> members_;  // least recently served first
  size_t bytes_ = 0;
};

}  // namespace gateway
