// load.hpp: the puts of the engine benchmark, and their meter.
//
// A node reads one request from each line of its input, and answers with a line of JSON:
//   leads                                   true or false
//   puts IN_FLIGHT KEYS COUNT SECONDS RATE  puts until COUNT or SECONDS is reached. RATE 0: no
//   limit
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <iostream>
#include <string>

namespace bench {

inline constexpr size_t kPrefixBytes = 16, kValueBytes = 4096;
inline constexpr size_t kPutBytes = kPrefixBytes + kValueBytes;  // C raft needs a multiple of 8

// Wall time, so that it can be compared with the times in the node's log.
inline double now() {
  return std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
}

inline void say(const std::string& line) { std::cout << line << std::endl; }

class Load {
 public:
  void start(std::istream& request) {
    request >> in_flight_ >> keys_ >> count_ >> seconds_ >> rate_;
    began_ = last_ = now();
    sent_ = done_ = 0;
    pauses_.clear();
  }
  bool may_send() const {
    return !is_exhausted() && sent_ - done_ < in_flight_ &&
           (rate_ == 0 || static_cast<double>(sent_) < rate_ * (now() - began_));
  }
  bool is_over() const { return is_exhausted() && sent_ == done_; }

  // Keys come in a scattered order, so that the engine has to compact. Values are random.
  void write_put(char* to) {
    ++sent_;
    const auto key = static_cast<unsigned>(number_++ * 1000003 % keys_);
    std::snprintf(to, kPutBytes, "put key%08u ", key % 100000000);
    for (size_t at = kPrefixBytes; at < kPutBytes; at += sizeof random_) {
      random_ ^= random_ << 13;
      random_ ^= random_ >> 7;
      random_ ^= random_ << 17;
      std::memcpy(to + at, &random_, sizeof random_);
    }
  }
  void acknowledge() {
    const double at = now();
    if (at - last_ > 0.005)
      pauses_ += ",[" + std::to_string(last_) + "," + std::to_string(at) + "]";
    last_ = at;
    ++done_;
  }
  std::string report() const {
    return "{\"puts\":" + std::to_string(done_) + ",\"seconds\":" + std::to_string(last_ - began_) +
           ",\"pauses\":[" + (pauses_.empty() ? "" : pauses_.substr(1)) + "]}";
  }

 private:
  bool is_exhausted() const { return sent_ >= count_ || now() - began_ >= seconds_; }

  uint64_t in_flight_ = 0, keys_ = 1, count_ = 0, sent_ = 0, done_ = 0, number_ = 0;
  uint64_t random_ = 0x9e3779b97f4a7c15;
  double seconds_ = 0, rate_ = 0, began_ = 0, last_ = 0;
  std::string pauses_;
};

}  // namespace bench
