// The checks of raftcs-plugin-check: the reference plugins pass, and each kind of fault is found.
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <ctime>
#include <fstream>

#include "../../../plugins/common/msgpack_lite.hpp"
#include "plugin/files_type.hpp"
#include "plugin/registry.hpp"
#include "raftcs_plugin.hpp"
#include "tests/interface/plugin/rotating.hpp"
#include "tools/raftcs-plugin-check/checks.hpp"

namespace plugin_check::TEST_FILE {
namespace {

using msgpack_lite::Writer;

Writer op(std::string_view name, std::string_view key, uint32_t size) {
  Writer w;
  w.array(size).text(name).bytes(key);
  return w;
}

std::string failures(const raftcs_sm_type_t* type, const Options& options) {
  std::string all;
  check_type(
      type, options, [](const Check& check) { return check(nullptr); },
      [&](const Finding& f) {
        if (!f.passed) all += f.check + ": " + f.text + "\n";
      });
  return all;
}

constexpr size_t kAnswerBytesMax = 16 << 20;

// Adds up the lengths of commands; `fault` makes it wrong in one way.
template <int fault>
class Faulty : public raftcs_sm::StateMachine {
 public:
  static constexpr raftcs_sm::Type kType{
      .id = "org.test.faulty",
      .flags = (fault == 7 ? uint32_t{RAFTCS_SM_CONCURRENT_SNAPSHOT} : 0) |
               (fault == 12 ? uint32_t{RAFTCS_SM_HAS_DIGEST} : 0),
      .apply_version_max = fault == 15 || fault == 16 ? 3 : 1,
      .timers = fault == 8 || fault == 9 || fault == 14,
      .leaps = fault >= 17};
  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer& a) override {
    static uint64_t calls = 0;
    sum_ += c.data.size() + (fault == 1 ? ++calls : 0);
    if (fault == 2 && c.data.size() == 3) throw raftcs_sm::Error(RAFTCS_ERR_NO_MEMORY, "three");
    if (fault == 15 && c.apply_version == 2) throw raftcs_sm::Error(RAFTCS_ERR_INTERNAL, "two");
    if (fault == 16) c.apply_version == 1 ? ++old_ : sum_ += old_;
    if (fault == 17) sum_ += old_;
    last_ = c.data.size();
    if (due_ns_ == INT64_MAX) due_ns_ = c.time_ns + 5'000'000'000;
    if (fault == 11 && c.index == 77 && !a.push(2, std::string(kAnswerBytesMax + 1, 'x')))
      throw raftcs_sm::Error(RAFTCS_ERR_INTERNAL, "it was not pushed");
    if (fault == 10 && c.index == 77) return a.reply(0, std::string(kAnswerBytesMax + 1, 'x'));
    a.reply(0, std::to_string(sum_));
  }
  void session_ended(const raftcs_sm::SessionEvent&, raftcs_sm::Answer&) override {
    if (fault == 13) sum_ += last_;
  }
  int64_t next_timer_ns() override {
    if (fault == 8) throw raftcs_sm::Error(RAFTCS_ERR_INTERNAL, "not known");
    return due_ns_;
  }
  void timer(const raftcs_sm::Timer&, raftcs_sm::Answer&) override {
    if (fault != 14) due_ns_ = INT64_MAX;
  }
  void leap(const raftcs_sm::Leap& to) override {
    if (fault == 18) throw raftcs_sm::Error(RAFTCS_ERR_INTERNAL, "far");
    old_ = to.index;
  }
  uint64_t digest() override { throw raftcs_sm::Error(RAFTCS_ERR_INTERNAL, "not known"); }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& a) override {
    if (fault == 3) ++sum_;
    a.reply(0);
  }
  class Copy : public raftcs_sm::Snapshot {
   public:
    explicit Copy(const uint64_t& sum) : live_(sum), sum_(sum) {}
    void write(raftcs_sm::Writer& out) override {
      try {
        out.u64(fault == 7 ? live_ : sum_);
      } catch (const raftcs_sm::Error&) {
        if (fault != 4) throw;
      }
    }

   private:
    const uint64_t& live_;
    uint64_t sum_;
  };
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override { return std::make_unique<Copy>(sum_); }
  void restore(uint32_t, raftcs_sm::Reader& in) override {
    try {
      sum_ = in.u64() + (fault == 6 ? 1 : 0);
    } catch (const raftcs_sm::Error&) {
      if (fault != 5) throw;
    }
  }

 private:
  uint64_t sum_ = 0;
  // Not in the snapshot, which matters to faults 9 and 13 only.
  int64_t due_ns_ = INT64_MAX;
  uint64_t last_ = 0;
  uint64_t old_ = 0;  // commands of version 1: forgotten by snapshots, and needed later
};

}  // namespace

TEST(PluginCheck, ReferencePluginsPass) {
  raftcs::plugin::Registry registry(nullptr);
  Options options;
  for (const char* name : {"kv", "counter"}) {
    const auto loaded =
        registry.load_file(std::string(RAFTCS_BINARY_DIR) + "/plugins-out/" + name + ".so");
    ASSERT_TRUE(loaded.is_ok()) << loaded.status().text();
  }
  for (const char* key : {"a", "b", "ab"}) {
    for (const Writer& w :
         {op("put", key, 3).bytes("value"), op("put", key, 3).bytes("7"), op("del", key, 2),
          op("cas", key, 4).bytes("7").bytes("8"), op("cas", key, 4).nil().bytes("1"),
          op("incr", key, 3).integer(3), op("append", key, 3).bytes("0"),
          op("watch", key, 3).boolean(true), op("watch", key, 2), op("unwatch", key, 2),
          op("get", key, 2), op("range", key, 4).nil().integer(5)})
      options.samples.push_back(w.str());
  }
  EXPECT_EQ(failures(registry.find("org.raftcs.kv"), options), "");
  Options counts;
  for (int64_t n : {1, -5, 1000}) {
    Writer w;
    counts.samples.push_back(w.array(2).text("add").integer(n).str());
  }
  EXPECT_EQ(failures(registry.find("org.raftcs.counter"), counts), "");
}

TEST(PluginCheck, EachFaultIsFound) {  // kAnswerBytesMax, kTimersMax
  Options options;
  options.commands = 400;
  EXPECT_EQ(failures(raftcs_sm::type_of<Faulty<0>>(), options), "");
  const auto finds = [&](const raftcs_sm_type_t* type, const std::string& check) {
    const std::string all = failures(type, options);
    EXPECT_NE(all.find(check), std::string::npos) << check << " in: " << all;
  };
  finds(raftcs_sm::type_of<Faulty<1>>(), "same commands, other batches");
  finds(raftcs_sm::type_of<Faulty<2>>(), "apply returned NO_MEMORY (status -100)");
  finds(raftcs_sm::type_of<Faulty<3>>(), "queries changed the state");
  finds(raftcs_sm::type_of<Faulty<4>>(), "snapshot cancellation");
  finds(raftcs_sm::type_of<Faulty<5>>(), "truncated snapshots are refused");
  finds(raftcs_sm::type_of<Faulty<6>>(), "snapshot and restore");
  finds(raftcs_sm::type_of<Faulty<7>>(), "a snapshot holds what was applied after snapshot_begin");
  finds(raftcs_sm::type_of<Faulty<8>>(), "next_timer_ns returned INTERNAL");
  finds(raftcs_sm::type_of<Faulty<9>>(), "a restored state gives a different next_timer_ns");
  finds(raftcs_sm::type_of<Faulty<10>>(),
        "apply returned TOO_LARGE");
  finds(raftcs_sm::type_of<Faulty<11>>(), "apply returned INTERNAL");
  finds(raftcs_sm::type_of<Faulty<12>>(), "digest returned INTERNAL");
  finds(raftcs_sm::type_of<Faulty<13>>(), "a restored state gives other replies or pushes later");
  finds(raftcs_sm::type_of<Faulty<14>>(), "timer, repeatedly, returned BAD_STATE");
  finds(raftcs_sm::type_of<Faulty<15>>(),
        "version 2, same commands, other batches: apply returned");
  EXPECT_EQ(
      failures(raftcs_sm::type_of<Faulty<16>>(), options),
      "version 1, upgrade to the next version: a restored state gives other replies or pushes "
      "later\n");
  EXPECT_EQ(failures(raftcs_sm::type_of<Faulty<17>>(), options),
            "index jump after a restore: a restored state gives other replies or pushes later\n");
  finds(raftcs_sm::type_of<Faulty<18>>(), "leap returned INTERNAL");
  // The text and the command are told.
  finds(raftcs_sm::type_of<Faulty<2>>(), "three, at command ");
}

struct Stray {
  const char* call;  // what it asks
  uint64_t (*ask)();
};

// Its state depends on what it asks for at the 50th command.
template <const Stray* stray>
class Straying : public raftcs_sm::StateMachine {
 public:
  static constexpr auto kType = raftcs_sm::Type{.id = "org.test.straying"};
  void apply(const raftcs_sm::Command& c, raftcs_sm::Answer&) override {
    if (c.index == 50) sum_ += stray->ask();
  }
  void query(const raftcs_sm::Query&, raftcs_sm::Answer& a) override { a.reply(0); }
  struct Copy : raftcs_sm::Snapshot {
    explicit Copy(uint64_t value) : sum(value) {}
    void write(raftcs_sm::Writer& out) override { out.u64(sum); }
    uint64_t sum;
  };
  std::unique_ptr<raftcs_sm::Snapshot> snapshot() override { return std::make_unique<Copy>(sum_); }
  void restore(uint32_t, raftcs_sm::Reader& in) override { sum_ = in.u64(); }

 private:
  uint64_t sum_ = 0;
};

uint64_t host_length() {
  char name[200] = {};
  gethostname(name, sizeof name);
  return std::hash<std::string>()(name);
}
constexpr Stray kDay{"time() in apply", [] { return uint64_t(time(nullptr) / 86'400); }};
constexpr Stray kClock{
    "clock_gettime() in apply", [] {
      const auto now = std::chrono::system_clock::now().time_since_epoch();
      return uint64_t(std::chrono::duration_cast<std::chrono::hours>(now).count());
    }};
constexpr Stray kProcess{"getpid() in apply", [] { return uint64_t(getpid()); }};
constexpr Stray kHost{"gethostname() in apply", &host_length};
constexpr Stray kSetting{"getenv(ORDERS_MAX) in apply",
                         [] { return uint64_t(getenv("ORDERS_MAX") != nullptr); }};

template <const Stray* stray>
void expect_named() {
  Options options;
  options.commands = 400;
  const std::string all = failures(raftcs_sm::type_of<Straying<stray>>(), options);
  EXPECT_NE(
      all.find("on another machine the same commands give a different snapshot, first at command "
               "50, in hexadecimal '"),
      std::string::npos)
      << all;
  EXPECT_NE(all.find(std::string("no two machines agree on ") + stray->call), std::string::npos)
      << all;
}

TEST(PluginCheck, WhatDiffersFromMachineToMachineIsNamed) {  // kBehindS
  expect_named<&kDay>();
  expect_named<&kClock>();
  expect_named<&kProcess>();
  expect_named<&kHost>();
  expect_named<&kSetting>();
}

// Needs no other machine.
constexpr Stray kDice{"", [] {
                        static uint64_t calls = 0;
                        return ++calls;
                      }};

TEST(PluginCheck, RandomStateIsToldByTheFirstCommand) {
  Options options;
  options.commands = 400;
  const std::string all = failures(raftcs_sm::type_of<Straying<&kDice>>(), options);
  EXPECT_EQ(
      all.rfind("same commands, other batches: the same commands give a different snapshot, first "
                "at command 50, in hexadecimal '",
                0),
      0u)
      << all;
}

constexpr Stray kFile{"", [] {
                        std::ofstream("/dev/null") << 1;  // a device keeps nothing
                        const char* path = "check_test.sums";
                        std::ofstream(path) << 1;
                        std::remove(path);
                        return uint64_t{1};
                      }};

TEST(PluginCheck, FilesOfItsOwnAreNamed) {
  std::string doubts;
  check_type(
      raftcs_sm::type_of<Straying<&kFile>>(), Options(),
      [](const Check& check) { return check(nullptr); },
      [&](const Finding& f) {
        EXPECT_TRUE(f.passed) << f.check << ": " << f.text;
        if (f.doubtful) doubts += f.check + ": " + f.text + "\n";
      });
  EXPECT_EQ(doubts.rfind("files outside the state: it writes 'check_test.sums' in apply: ", 0), 0u)
      << doubts;
}

template <class Machine>
std::string failures_with_files() {
  Options options;
  options.commands = 16;
  options.samples = {"1"};
  return failures(*raftcs::plugin::with_files(raftcs_sm::type_of<Machine>()), options);
}

TEST(PluginCheck, AWriteInCreateIsNamed) {
  const std::string found = failures_with_files<raftcs::test::CountsStarts>();
  EXPECT_NE(found.find("changed its state files in create"), std::string::npos) << found;
}

// Writes a header into an empty state, which the first command replaces with another file.
struct Initialises : raftcs::test::Rotating {
  void begin() override {
    if (!files().find("next")) files().open("header").write(0, "empty");
  }
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    if (auto header = files().find("header")) header->remove();
    Rotating::apply(command, answer);
  }
};

TEST(PluginCheck, CreateMayInitialiseAnEmptyState) {
  EXPECT_EQ(failures_with_files<Initialises>(), "");
}

}  // namespace plugin_check::TEST_FILE
