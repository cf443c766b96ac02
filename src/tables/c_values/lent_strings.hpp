// lent_strings.hpp: memory for the terminated strings that raftcs_value.h gives out.
//
// A C program can use a string by mistake after it has given it up. So an expired string is
// overwritten with invalid UTF-8, and its memory waits before it is used again. The mistake then
// shows in the first test, and storing such a string is an error.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <deque>
#include <memory>
#include <string_view>

namespace raftcs::tables::values {

class LentStrings {
 public:
  struct Loan {
    std::unique_ptr<char[]> text;
    size_t size = 0;
  };

  Loan lend(std::string_view text) {
    const size_t size_class = class_of(text.size());
    Loan loan{.text = nullptr, .size = text.size()};
    if (size_class < kClasses && expired_ && (*expired_)[size_class].size() > kWaitingMin) {
      loan.text = std::move((*expired_)[size_class].front());
      (*expired_)[size_class].pop_front();
    } else {
      loan.text.reset(new char[capacity_of(text.size())]);
    }
    text.copy(loan.text.get(), text.size());
    loan.text[text.size()] = '\0';
    lent_bytes_ += capacity_of(text.size());
    return loan;
  }

  void expire(Loan loan) {
    lent_bytes_ -= capacity_of(loan.size);
    std::memset(loan.text.get(), 0xff, loan.size);
    if (!expired_) expired_ = std::make_unique<Expired>();
    const size_t size_class = class_of(loan.size);
    auto& waiting = (*expired_)[size_class];
    waiting.push_back(std::move(loan.text));
    if (size_class == kClasses && waiting.size() > kLargeWaitingMax) waiting.pop_front();
  }

  uint64_t lent_bytes() const { return lent_bytes_; }

 private:
  static constexpr size_t kClasses = 4, kWaitingMin = 256, kLargeWaitingMax = 16;
  static constexpr size_t kClassBytes[kClasses] = {32, 128, 512, 4096};
  using Expired = std::array<std::deque<std::unique_ptr<char[]>>, kClasses + 1>;

  static size_t class_of(size_t size) {
    size_t size_class = 0;
    while (size_class < kClasses && size >= kClassBytes[size_class]) ++size_class;
    return size_class;
  }
  static size_t capacity_of(size_t size) {
    const size_t size_class = class_of(size);
    return size_class < kClasses ? kClassBytes[size_class] : size + 1;
  }

  std::unique_ptr<Expired> expired_;  // most calls need none, and an empty deque allocates
  uint64_t lent_bytes_ = 0;
};

}  // namespace raftcs::tables::values
