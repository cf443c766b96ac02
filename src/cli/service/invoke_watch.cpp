// invoke_watch.cpp: see invoke_watch.hpp.
#include "cli/service/invoke_watch.hpp"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <optional>
#include <utility>

#include "cli/await_cluster.hpp"
#include "cli/process/interrupt.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/typed_watch.hpp"

namespace tools {

namespace {

// `| head -1` must end the command even if the result never changes again.
bool is_output_closed() {
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  return poll(&output, 1, 0) > 0;
}

std::string watch_error_text(const raftcs::Event& event) {
  if (!event.ok()) return describe(event.status(), event.text());
  if (event.app_code() == 0) return "the service's reply cannot be read";
  return (event.app_code() == kBadResult ? bad_result_text(true) : std::string(event.data())) +
         " (code " + std::to_string(event.app_code()) + ")";
}

class WatchPrinter {
 public:
  WatchPrinter(const Context& context, const WatchedQuery& query)
      : context_(context), query_(query) {}

  bool has_ended() const { return has_lost_reader_ || interrupted() || is_output_closed(); }

  std::string encode(const ServiceMethod* method) {
    has_begun_ = true;
    return query_.encode(method);
  }

  void print_result(const raftcs::Event& event, const std::string& json) {
    last_error_.clear();
    std::string line = escape_controls(json);
    if (context_.json())
      line =
          R"({"app_code":0,"index":)" + std::to_string(event.index()) + ",\"result\":" + line + "}";
    write_line(line + "\n");
  }

  void print_error(const raftcs::Event& event) {
    if (!has_begun_) expect_ok(event, "watch " + query_.service);
    const std::string text = escape_controls(query_.method + ": " + watch_error_text(event));
    if (std::exchange(last_error_, text) != text)
      std::fprintf(stderr, "raftcs: %s\n", text.c_str());
  }

 private:
  // After a signal, stdio would continue a partial write to a pipe that is full.
  void write_line(std::string_view rest) {
    while (!rest.empty() && !has_ended()) {
      if (const ssize_t written = ::write(STDOUT_FILENO, rest.data(), rest.size()); written >= 0)
        rest.remove_prefix(static_cast<size_t>(written));
      else if (errno == EPIPE)
        has_lost_reader_ = true;
      else if (errno != EINTR)
        throw Failure(kFailed,
                      std::string("cannot write to standard output: ") + std::strerror(errno));
    }
  }

  const Context& context_;
  const WatchedQuery& query_;
  std::string last_error_;
  bool has_begun_ = false, has_lost_reader_ = false;
};

}  // namespace

int watch_query(const Context& context, const WatchedQuery& query) {
  constexpr raftcs::Milliseconds kCheckEvery{100};
  const std::vector<std::string> endpoints = context.endpoint_list();
  const std::vector<std::string> settings = {"client.expiry=renew_any"};  // outlasts a restore
  std::optional<Session> session;
  await_cluster([&] {
    session.emplace(endpoints, context.timeout_ms, settings).open_for(query.fresh);
    const raftcs::Event reply = session->query(query.service, kDescribeQuery, query.fresh);
    // A stale query waits for no session, so it does not show that the key was refused.
    if (reply.status() == RAFTCS_ERR_TIMED_OUT) wait_connected(session->client(), endpoints, 1000);
    expect_ok(reply, "watch " + query.service);
  });
  catch_interrupts(true);
  WatchPrinter printer(context, query);
  TypedWatch watch(session->client(), query.service, query.method,
                   {.timeout = raftcs::Milliseconds{context.timeout_ms},
                    .stale = query.fresh.stale,
                    .max_age = raftcs::Milliseconds{query.fresh.max_age_ms},
                    .min_index = query.fresh.min_index},
                   {.encode = std::bind_front(&WatchPrinter::encode, &printer),
                    .on_result = std::bind_front(&WatchPrinter::print_result, &printer),
                    .on_error = std::bind_front(&WatchPrinter::print_error, &printer)});
  while (!printer.has_ended()) {
    watch.request_next();
    session->client().pump().run_once(kCheckEvery);
  }
  return kDone;
}

}  // namespace tools
