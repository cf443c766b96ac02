// callback_thread.hpp: marks threads on which application code must not block in the library.
#pragma once

namespace raftcs::sys {

// True in wakeup callbacks and state machine calls: the awaited result may need this very thread.
inline thread_local bool in_callback = false;

class CallbackScope {
 public:
  CallbackScope() : before_(in_callback) { in_callback = true; }
  ~CallbackScope() { in_callback = before_; }
  CallbackScope(const CallbackScope&) = delete;
  CallbackScope& operator=(const CallbackScope&) = delete;

 private:
  bool before_;
};

}  // namespace raftcs::sys
