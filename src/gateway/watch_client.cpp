// watch_client.cpp: see watch_client.hpp.
#include "gateway/watch_client.hpp"

#include <boost/asio/post.hpp>
#include <chrono>
#include <utility>

namespace gateway {

namespace {

constexpr std::chrono::microseconds kWatchSlice{500};
constexpr size_t kWatchedResultBytesMax = 256 << 20;

}  // namespace

WatchClient::WatchClient(boost::asio::io_context& io, const raftcs::Config& config)
    : client_(config, pump_), events_(io, pump_.open_fd()) {
  client_.open();
  handle_events();
}

bool WatchClient::reserve(size_t* share_bytes, size_t wanted_bytes) {
  const size_t total_bytes = reserved_bytes_ - *share_bytes + wanted_bytes;
  if (total_bytes > kWatchedResultBytesMax) return false;
  reserved_bytes_ = total_bytes;
  *share_bytes = wanted_bytes;
  return true;
}

void WatchClient::handle_events() {
  const auto next = [this] { return pump_.queue().next(raftcs::Milliseconds{0}); };
  std::optional<raftcs::Event> event = next();
  if (!event)
    return events_.async_wait(boost::asio::posix::descriptor_base::wait_read,
                              [this](const boost::system::error_code& error) {
                                if (!error) handle_events();
                              });
  // This comes first, because a handler may throw.
  boost::asio::post(events_.get_executor(), [this] { handle_events(); });
  for (const auto until = std::chrono::steady_clock::now() + kWatchSlice; event; event = next()) {
    const uint64_t tag = event->tag();
    pump_.hand_on(tag, std::move(*event));
    if (std::chrono::steady_clock::now() >= until) return;
  }
}

}  // namespace gateway
