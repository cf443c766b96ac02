// lock.cpp: see lock.hpp.
#include "lock.hpp"

#include <sqlite3.h>

#include <algorithm>
#include <cstring>

#include "staged_steps.hpp"

namespace sql {
namespace {

constexpr const char* kLockFile = "lock";
constexpr const char* kSessionsFile = "lock-sessions";
constexpr size_t kPlaceBytes = 32;
constexpr size_t kNameBytes = 16;
constexpr size_t kPlacesMax = 1'000;
constexpr int64_t kWaitMsMax = 600'000, kHoldMsMax = 60'000;
constexpr int64_t kNsPerMs = 1'000'000;

std::string_view read_name(Unpacker* in) {
  const std::string_view name = in->next(Kind::blob, "a name").bytes;
  if (name.size() != kNameBytes) throw Malformed("the name of a connection has 16 bytes");
  return name;
}

int64_t read_ns(Unpacker* in, const char* what, int64_t most_ms) {
  const int64_t ms = in->next(Kind::integer, what).integer;
  if (ms < 0) throw Malformed(std::string(what) + " is below 0");
  return std::min(ms, most_ms) * kNsPerMs;
}

void check_end(const Unpacker& in) {
  if (!in.at_end()) throw Malformed("something follows that has no meaning");
}

}  // namespace

// A queue entry. Its first kPlaceBytes are its file format.
struct Lock::Place {
  char name[kNameBytes];
  int64_t until_ns;  // when the lock expires (first entry), or the place in the queue
  int64_t hold;      // in ns; for a write lock, with all bits inverted
  uint64_t session;

  bool writes() const { return hold < 0; }
  int64_t hold_ns() const { return writes() ? ~hold : hold; }
  bool is(std::string_view other) const { return std::string_view(name, kNameBytes) == other; }
};

// Passes an expired lock to the next waiter. Skips waiters that have stopped polling.
void Lock::settle(Places* places, int64_t now_ns) {
  if (places->empty()) return;
  const auto is_gone = [&](const Place& one) { return one.until_ns < now_ns; };
  places->erase(std::remove_if(places->begin() + 1, places->end(), is_gone), places->end());
  if (places->front().until_ns > now_ns) return;
  places->erase(places->begin());
  if (!places->empty()) places->front().until_ns = now_ns + places->front().hold_ns();
}

void Lock::answer(const Places& places, bool verdict, int64_t now_ns, Packer* out) {
  const int64_t left_ns = places.empty() ? 0 : std::max<int64_t>(places[0].until_ns - now_ns, 0);
  out->array(2);
  out->boolean(verdict);
  out->integer((left_ns + kNsPerMs - 1) / kNsPerMs);
}

// The type declares its first three bytes, so such a command does not use up its idempotency key.
Refusal Lock::busy(std::string_view why) {
  Packer reply;
  reply.array(3);
  reply.integer(0);
  reply.integer(SQLITE_BUSY);
  reply.text("database is locked: " + std::string(why));
  return {kRefused, reply.str()};
}

// ["lock" or "write_lock", name, wait_ms, hold_ms]
void Lock::ask(Mode mode, Unpacker in, uint64_t session, int64_t now_ns, Packer* out) {
  const std::string_view name = read_name(&in);
  const int64_t wait_ns = read_ns(&in, "the time to wait", kWaitMsMax);
  const int64_t hold_ns = read_ns(&in, "the time to have the lock", kHoldMsMax);
  check_end(in);
  Places places = read();
  settle(&places, now_ns);
  auto mine = std::find_if(places.begin(), places.end(), [&](const auto& p) { return p.is(name); });
  if (mine == places.end()) {
    if (places.size() >= kPlacesMax)
      throw busy(std::to_string(kPlacesMax) + " programs wait for it");
    mine = places.insert(places.end(), Place{});
    std::memcpy(mine->name, name.data(), kNameBytes);
    if (places.size() == 1) mine->until_ns = now_ns + hold_ns;
  }
  mine->session = session;
  mine->hold = mode == Mode::kWrite ? ~hold_ns : hold_ns;
  if (mode == Mode::kWrite) mine->until_ns = now_ns + hold_ns;  // the holder renews its lease
  if (mine != places.begin()) mine->until_ns = now_ns + wait_ns;
  write(places);
  answer(places, places[0].is(name), now_ns, out);
}

// ["lock", name]
void Lock::look(Unpacker in, int64_t now_ns, Packer* out) {
  const std::string_view name = read_name(&in);
  check_end(in);
  const Places places = read();
  answer(places, !places.empty() && places[0].is(name), now_ns, out);
}

// ["writable"]
void Lock::look_for_writer(int64_t now_ns, Packer* out) {
  const Places places = read();
  answer(places, places.empty() || !places[0].writes(), now_ns, out);
}

std::string Lock::status(int64_t now_ns) {
  const Places places = read();
  if (places.empty() || !places[0].writes()) return "{}";
  const int64_t left_ns = std::max<int64_t>(places[0].until_ns - now_ns, 0);
  return R"({"write_lock":{"session":)" + std::to_string(places[0].session) + R"(,"lease_ms":)" +
         std::to_string(left_ns / kNsPerMs) + R"(,"waiters":)" + std::to_string(places.size() - 1) +
         "}}";
}

bool Lock::is_wanted_for_writing() {
  const Places places = read();
  return std::any_of(places.begin(), places.end(), [](const Place& one) { return one.writes(); });
}

std::string Lock::writer() {
  const Places places = read();
  return !places.empty() && places[0].writes() ? std::string(places[0].name, kNameBytes) : "";
}

void Lock::expire(int64_t now_ns) {
  Places places = read();
  const size_t before = places.size();
  settle(&places, now_ns);
  if (places.size() != before) write(places);
}

void Lock::give_up(std::string_view name, int64_t now_ns) {
  Places places = read();
  const auto mine =
      std::find_if(places.begin(), places.end(), [&](const auto& p) { return p.is(name); });
  if (mine == places.end()) return;
  if (mine == places.begin())
    mine->until_ns = now_ns;
  else
    places.erase(mine);
  settle(&places, now_ns);
  write(places);
}

void Lock::end_session(uint64_t session, int64_t now_ns) {
  Places places = read();
  const auto is_its = [session](const Place& one) { return one.session == session; };
  if (std::none_of(places.begin(), places.end(), is_its)) return;
  places.erase(std::remove_if(places.begin() + 1, places.end(), is_its), places.end());
  if (is_its(places.front())) places.front().until_ns = now_ns;
  settle(&places, now_ns);
  write(places);
}

Lock::Places Lock::read() {
  const auto file = files_.find(kLockFile);
  Places places(file ? file->size() / kPlaceBytes : 0);
  if (places.empty()) return places;
  const std::string bytes = file->read(0, places.size() * kPlaceBytes);
  std::vector<uint64_t> sessions(places.size());
  if (const auto owners = files_.find(kSessionsFile))
    owners->read(0, sessions.data(), sessions.size() * sizeof sessions[0]);
  for (size_t i = 0; i < places.size(); ++i) {
    std::memcpy(&places[i], &bytes[i * kPlaceBytes], kPlaceBytes);
    places[i].session = sessions[i];
  }
  return places;
}

void Lock::write(const Places& places) {
  const std::string before = writer();
  std::string bytes, sessions;
  for (const Place& one : places) {
    bytes.append(reinterpret_cast<const char*>(&one), kPlaceBytes);
    sessions.append(reinterpret_cast<const char*>(&one.session), sizeof one.session);
  }
  const auto store = [this](const char* name, std::string_view content) {
    raftcs_sm::File file = files_.open(name);
    if (!content.empty()) file.write(0, content);
    file.truncate(content.size());
  };
  store(kLockFile, bytes);
  // Earlier behaviour versions have no such file.
  if (sessions.find_first_not_of('\0') != std::string::npos || files_.find(kSessionsFile))
    store(kSessionsFile, sessions);
  if (!before.empty() && writer() != before) StagedSteps(files_).clear();
}

}  // namespace sql
