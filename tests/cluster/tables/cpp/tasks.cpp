// tasks.cpp: the plugin of test_tasks.py.
#include <raftcs_table_service.hpp>

using std::chrono::milliseconds;

struct Seats {
  static constexpr raftcs::ServiceInfo kService{.id = "org.test.seats", .timeout_ms = 30'000};
  raftcs::Table<std::string, int64_t> counts;
  RAFTCS_TABLES(counts)

  void hold(raftcs::Context& ctx, const std::string& seat, int64_t ms) {
    ctx.schedule_named<&Seats::release>(seat, milliseconds(ms), seat, 1);
  }
  void tip(raftcs::Context& ctx, const std::string& seat, int64_t unix_ms) {
    const std::chrono::sys_time<milliseconds> when{milliseconds(unix_ms)};
    ctx.schedule<&Seats::release>(when, seat, 10);
  }
  void keep(raftcs::Context& ctx, const std::string& seat) { ctx.cancel(seat); }
  void release(raftcs::Context&, const std::string& seat, int64_t amount) {
    counts[seat] += amount;
  }
  void count_hour(raftcs::Context&) { ++counts["tick"]; }
  int64_t count(const std::string& key) const { return counts.get(key).value_or(0); }
  int64_t clock(const raftcs::Context& ctx) const { return ctx.now_ms; }
  void on_session_start(raftcs::Context& ctx) {
    const auto capabilities = ctx.capabilities();
    if (capabilities.contains("zone")) ++counts["zone:" + capabilities.at("zone")];
  }

  static constexpr std::tuple kMethods{
      raftcs::Method<&Seats::hold>("hold", "seat", "ms"),
      raftcs::Method<&Seats::tip>("tip", "seat", "unix_ms"),
      raftcs::Method<&Seats::keep>("keep", "seat"),
      raftcs::TaskMethod<&Seats::release>("release", "seat", "amount"),
      raftcs::TaskMethod<&Seats::count_hour>("tick").every(std::chrono::hours(1)),
      raftcs::Method<&Seats::count>("count", "key"),
      raftcs::Method<&Seats::clock>("clock")};
};

RAFTCS_PLUGIN("seats", "1", "", "", raftcs::TableService<Seats>)
