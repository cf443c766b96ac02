// probe.hpp: services that exercise the typed layer. probe.py has the same in Python.
#pragma once

#include <unistd.h>

#include "raftcs_service.hpp"

struct Guest {
  std::string name;
  std::optional<int64_t> age;
  RAFTCS_FIELDS(name, age)
};

struct Sample {
  bool flag = false;
  double real = 0;
  raftcs::Bytes blob;
  std::map<int64_t, std::vector<Guest>> rooms;
  RAFTCS_FIELDS(flag, real, blob, rooms)
};

struct Probe {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.probe"};
  int64_t total = 0;
  std::vector<std::string> events;
  std::string label = "none";
  RAFTCS_FIELDS(total, events, label)

  int64_t add(raftcs::Context&, int64_t n) {
    if (n < 0 || n > 1'000'000) throw raftcs::Refused(7, "out of range");
    return total += n;
  }
  // A bug that a test corrects by deleting the file.
  int64_t risky(raftcs::Context&, const std::string& path) {
    total += 1000;
    if (access(path.c_str(), F_OK) == 0) throw std::runtime_error("half done");
    return total;
  }
  void refuse(raftcs::Context&, int64_t code) {
    throw raftcs::Refused(static_cast<int32_t>(code), "no");
  }
  double square(raftcs::Context&, double x) { return x * x; }
  raftcs::Bytes zeros(raftcs::Context&, int64_t size) { return {std::string(size, '\0')}; }
  void alarm(raftcs::Context& ctx, std::string name, std::optional<int64_t> ms) {
    ms ? ctx.after(*ms, name) : ctx.cancel(name);
  }
  void relabel(raftcs::Context&, std::string text) { label = text; }
  Sample echo(Sample sample) const { return sample; }
  int64_t get() const noexcept { return total; }
  const std::vector<std::string>& history() const { return events; }

  void on_timer(raftcs::Context& ctx, const std::string& name) {
    ctx.push(3, "rang", name, ctx.now_ms);
  }
  void on_session_start(raftcs::Context& ctx) {
    events.push_back(std::to_string(ctx.session) + "+");
  }
  void on_session_end(raftcs::Context& ctx) { events.push_back(std::to_string(ctx.session) + "-"); }
  void on_index_jump(uint64_t index) { total = static_cast<int64_t>(index); }

  static constexpr std::tuple kMethods{raftcs::Method<&Probe::add>("add", "n"),
                                       raftcs::Method<&Probe::risky>("risky", "path"),
                                       raftcs::Method<&Probe::refuse>("refuse", "code"),
                                       raftcs::Method<&Probe::square>("square", "x"),
                                       raftcs::Method<&Probe::zeros>("zeros", "size"),
                                       raftcs::Method<&Probe::alarm>("alarm", "name", "ms"),
                                       raftcs::Method<&Probe::relabel>("relabel", "text").since(2),
                                       raftcs::Method<&Probe::echo>("echo", "sample"),
                                       raftcs::Method<&Probe::get>("get"),
                                       raftcs::Method<&Probe::history>("history")};
};

// Had automatic snapshots in format 1, and writes its own in format 2.
struct Tape {
  static constexpr raftcs::ServiceInfo kService{
      .id = "org.test.tape", .snapshot_version = 2, .early_replies = true};
  std::string text;
  RAFTCS_FIELDS(text)

  void append(raftcs::Context&, std::string more) { text += more; }
  void write_snapshot(raftcs_sm::Writer& out) const { out.bytes(text); }
  void read_snapshot(raftcs_sm::Reader& in, uint32_t) { text = in.bytes(); }

  static constexpr std::tuple kMethods{raftcs::Method<&Tape::append>("append", "more")};
};
