// feed_reader.cpp: see feed_reader.hpp.
#include "cli/table/feed_reader.hpp"

#include <chrono>
#include <cstdio>
#include <optional>
#include <thread>
#include <utility>

#include "cli/await_cluster.hpp"
#include "cli/process/interrupt.hpp"
#include "tools/common/payload.hpp"

namespace tools {

constexpr std::chrono::milliseconds kFeedPollPause(50), kFeedRetryPause(500);

ChangePage read_change_page(TableClient& client, const FeedPlace& from, const std::string& table) {
  Json reply =
      client.query("changes", {packed_text(from.position), packed_number(from.part),
                               table.empty() ? msgpack_of_json(nullptr) : packed_text(table)});
  return {.changes = std::move(reply.at("changes")),
          .next = {reply.at("position").get<std::string>(), reply.at("part").get<uint64_t>()},
          .has_more = reply.at("more").get<bool>(),
          .schema = reply.at("schema").get<uint64_t>()};
}

void pause_between_polls() { std::this_thread::sleep_for(kFeedPollPause); }

const Json& required_feed(const TableListing& listing, const std::string& service) {
  const Json& feed = listing.document.at("feed");
  if (!feed.is_null()) return feed;
  throw Failure(kFailed, "service " + service + " has no change feed. Enable one with: raftcs " +
                             "table feed " + service + " --keep 64MiB");
}

LastingClient::LastingClient(const Context& context, std::string service)
    : context_(context), service_(std::move(service)) {}

TableClient& LastingClient::connected() {
  if (client_ == nullptr) client_ = std::make_unique<TableClient>(context_, service_);
  return *client_;
}

TableListing LastingClient::await_listing() {
  std::optional<TableListing> listing;
  await_cluster([&] {
    client_.reset();
    listing = connected().list();
  });
  catch_interrupts(true);
  return std::move(listing).value();
}

bool LastingClient::attempt(const std::function<void(TableClient&)>& step, bool awaits_service) {
  try {
    step(connected());
    if (std::exchange(is_waiting_, false)) std::fputs("raftcs: following again\n", stderr);
    return true;
  } catch (const TableRefusal& refusal) {
    // The service is being imported, or other scans hold all of its pins.
    if (refusal.status != RAFTCS_ERR_BUSY && refusal.status != RAFTCS_ERR_RESOURCE_LIMIT) throw;
    wait_after(refusal);
  } catch (const NoSuchService& failure) {
    if (!awaits_service) throw;
    wait_after(failure);
  } catch (const Failure& failure) {
    if (failure.exit_code() != kUnavailable && dynamic_cast<const Unanswered*>(&failure) == nullptr)
      throw;
    client_.reset();  // a restored cluster has another id, which this client would refuse
    wait_after(failure);
  }
  return false;
}

void LastingClient::wait_after(const Failure& failure) {
  if (interrupted()) return;
  if (!std::exchange(is_waiting_, true))
    std::fprintf(stderr, "raftcs: %s. Trying again until interrupted\n",
                 escape_controls(failure.what()).c_str());
  std::this_thread::sleep_for(kFeedRetryPause);
}

}  // namespace tools
