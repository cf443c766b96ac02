// sim_disk.cpp: see sim_disk.hpp.
#include "tests/support/sim_disk.hpp"

#include <algorithm>
#include <cstring>

namespace raftcs::sim {

using Sector = std::array<uint8_t, kSimSectorBytes>;
using InodeKind = sys::FileInfo::Kind;

struct SimDisk::Inode {
  uint64_t id = 0;
  InodeKind kind = InodeKind::file;
  uint64_t links = 0;  // as the process sees them
  int64_t modified_ns = 0;
  std::vector<uint8_t> durable;
  uint64_t size = 0;                   // as the process sees it
  std::map<uint64_t, Sector> pending;  // by sector number
  std::map<uint64_t, Sector> lost;     // clean after a failed sync, not on the disk
  std::set<uint64_t> sent;             // pending, and written back: no work for a sync
  std::weak_ptr<int> shared, alone;    // held by the handles that have locked it
  bool size_lost = false;
  uint64_t cut = UINT64_MAX;  // the shortest that it was since it was synced: behind it are zeros

  Sector durable_sector(uint64_t number) const {
    Sector s{};
    const uint64_t at = number * kSimSectorBytes, end = std::min<uint64_t>(durable.size(), cut);
    if (at < end)
      std::memcpy(s.data(), durable.data() + at, std::min<uint64_t>(kSimSectorBytes, end - at));
    return s;
  }
  void make_cut_durable() {
    if (cut < durable.size())
      std::fill(durable.begin() + static_cast<ptrdiff_t>(cut), durable.end(), uint8_t{0});
    cut = UINT64_MAX;
  }
  Sector sector(uint64_t number) const {
    if (auto it = pending.find(number); it != pending.end()) return it->second;
    if (auto it = lost.find(number); it != lost.end()) return it->second;
    return durable_sector(number);
  }
  bool is_as_durable(uint64_t offset, uint64_t count) const {
    const auto has_none = [&](const std::map<uint64_t, Sector>& sectors) {
      const auto next = sectors.lower_bound(offset / kSimSectorBytes);
      return next == sectors.end() || next->first * kSimSectorBytes >= offset + count;
    };
    return offset + count <= std::min<uint64_t>(durable.size(), cut) && has_none(pending) &&
           has_none(lost);
  }
  void put_durable(uint64_t number, const Sector& s, uint64_t size_max) {
    const uint64_t at = number * kSimSectorBytes;
    if (at >= size_max) return;
    const uint64_t end = std::min(size_max, at + kSimSectorBytes);
    if (durable.size() < end) durable.resize(static_cast<size_t>(end), 0);
    std::memcpy(durable.data() + at, s.data(), static_cast<size_t>(end - at));
  }
  void sync() {
    make_cut_durable();
    for (const auto& [number, s] : pending) put_durable(number, s, size);
    durable.resize(static_cast<size_t>(size), 0);
    pending.clear();
    size_lost = false;
  }
  bool size_pending() const { return size != durable.size() && !size_lost; }
};

struct SimDisk::State {
  SimDisk* disk = nullptr;  // null when it is gone
  uint64_t epoch = 0;       // handles of an older one are dead
};

class SimDisk::Handle final : public sys::File {
 public:
  Handle(std::shared_ptr<State> state, InodePtr inode, std::string path, bool writable)
      : state_(std::move(state)),
        epoch_(state_->epoch),
        inode_(std::move(inode)),
        path_(std::move(path)),
        writable_(writable) {}

  Result<size_t> read_at(uint64_t offset, void* out, size_t size) override {
    RCS_TRY(enter(Call::read, false));
    if (offset >= inode_->size) return size_t{0};
    const auto n = static_cast<size_t>(std::min<uint64_t>(size, inode_->size - offset));
    auto* to = static_cast<uint8_t*>(out);
    if (inode_->is_as_durable(offset, n)) {  // mostly; much quicker than by sectors
      std::copy_n(inode_->durable.data() + offset, n, to);
      return n;
    }
    for (size_t done = 0; done < n;) {
      const uint64_t at = offset + done, within = at % kSimSectorBytes;
      const auto part = static_cast<size_t>(std::min<uint64_t>(n - done, kSimSectorBytes - within));
      const Sector s = inode_->sector(at / kSimSectorBytes);
      std::memcpy(to + done, s.data() + within, part);
      done += part;
    }
    return n;
  }
  Status write_at(uint64_t offset, const void* data, size_t size) override {
    return write_pieces_at(offset, {{data, size}});
  }
  Status write_pieces_at(uint64_t offset, const std::vector<Piece>& pieces) override {
    RCS_TRY(enter(Call::write, true));
    if (!writable_) return {RAFTCS_ERR_IO, "writing " + path_ + ": opened for reading"};
    uint64_t total = 0;
    for (const Piece& p : pieces) total += p.size;
    const uint64_t end = std::max(inode_->size, offset + total);
    const SimDisk& disk = *state_->disk;
    if (disk.capacity_bytes_ && end > inode_->size &&
        disk.used_bytes() + (end - inode_->size) > *disk.capacity_bytes_)
      return {RAFTCS_ERR_NO_SPACE, "writing " + path_ + ": the simulated disk is full"};
    state_->disk->bytes_written_ += total;
    for (const Piece& p : pieces) {
      put(offset, static_cast<const uint8_t*>(p.data), p.size);
      offset += p.size;
    }
    if (end > inode_->size) inode_->size_lost = false;
    inode_->size = end;
    inode_->modified_ns = ++state_->disk->clock_ns_;
    return Status::ok();
  }
  Status sync_data() override {
    const Status status = enter(Call::sync, true);
    if (!status.is_ok()) {
      if (alive() && !state_->disk->powered_off_) forget_pending();
      return status;
    }
    send(0, UINT64_MAX);
    inode_->sent.clear();
    inode_->sync();
    return Status::ok();
  }
  void write_back(uint64_t offset, uint64_t size) override {
    if (!alive()) return;
    const uint64_t first = offset / kSimSectorBytes, end = (offset + size) / kSimSectorBytes;
    send(first, end);
    const auto& pending = inode_->pending;
    for (auto it = pending.lower_bound(first); it != pending.end() && it->first < end; ++it)
      inode_->sent.insert(it->first);
  }
  Status lock_shared() override {
    if (!inode_->alone.expired()) return {RAFTCS_ERR_BUSY, path_ + " is being removed"};
    lock_ = inode_->shared.expired() ? std::make_shared<int>() : inode_->shared.lock();
    inode_->shared = lock_;
    return Status::ok();
  }
  bool lock_alone() override {
    lock_ = nullptr;
    if (!inode_->alone.expired() || !inode_->shared.expired()) return false;
    inode_->alone = lock_ = std::make_shared<int>();
    return true;
  }
  Status truncate(uint64_t size) override {
    RCS_TRY(enter(Call::truncate, true));
    if (!writable_) return {RAFTCS_ERR_IO, "resizing " + path_ + ": opened for reading"};
    const uint64_t sectors = (size + kSimSectorBytes - 1) / kSimSectorBytes;
    inode_->pending.erase(inode_->pending.lower_bound(sectors), inode_->pending.end());
    if (const auto last = inode_->pending.find(size / kSimSectorBytes);
        last != inode_->pending.end())
      std::fill(last->second.begin() + size % kSimSectorBytes, last->second.end(), uint8_t{0});
    if (size < inode_->size) inode_->cut = std::min(inode_->cut, size);
    inode_->size = size;
    inode_->modified_ns = ++state_->disk->clock_ns_;
    return Status::ok();
  }
  Result<uint64_t> size() override {
    RCS_TRY(enter(Call::size, false));
    return inode_->size;
  }
  Status drop_cache() override {
    RCS_TRY(enter(Call::drop_cache, false));
    inode_->lost.clear();
    return Status::ok();
  }

 private:
  bool alive() const { return state_->disk != nullptr && state_->epoch == epoch_; }
  Status enter(Call call, bool change) {
    if (!alive()) return {RAFTCS_ERR_IO, path_ + ": the handle died with its process"};
    return state_->disk->enter(call, path_, change);
  }
  // The pending sectors from `first` to before `end` keep the disk busy, if they were not sent yet.
  void send(uint64_t first, uint64_t end) {
    uint64_t bytes = 0;
    const auto& pending = inode_->pending;
    for (auto it = pending.lower_bound(first); it != pending.end() && it->first < end; ++it)
      if (!inode_->sent.contains(it->first)) bytes += kSimSectorBytes;
    state_->disk->burst_bytes_max_ = std::max(state_->disk->burst_bytes_max_, bytes);
  }
  void put(uint64_t offset, const uint8_t* data, uint64_t size) {
    for (uint64_t done = 0; done < size;) {
      const uint64_t at = offset + done, number = at / kSimSectorBytes,
                     within = at % kSimSectorBytes;
      const uint64_t part = std::min(size - done, kSimSectorBytes - within);
      Sector s = inode_->sector(number);
      std::memcpy(s.data() + within, data + done, static_cast<size_t>(part));
      inode_->pending[number] = s;
      inode_->lost.erase(number);
      inode_->sent.erase(number);
      done += part;
    }
  }
  void forget_pending() {
    for (auto& [number, s] : inode_->pending) inode_->lost[number] = s;
    inode_->pending.clear();
    inode_->size_lost = inode_->size != inode_->durable.size();
  }

  std::shared_ptr<State> state_;
  const uint64_t epoch_;
  InodePtr inode_;
  const std::string path_;
  const bool writable_;
  std::shared_ptr<int> lock_;
};

class SimDisk::LockHandle final : public sys::FileSystem::Lock {
 public:
  LockHandle(std::shared_ptr<State> state, std::string directory)
      : state_(std::move(state)), epoch_(state_->epoch), directory_(std::move(directory)) {}
  ~LockHandle() override {
    if (state_->disk != nullptr && state_->epoch == epoch_) state_->disk->locked_.erase(directory_);
  }

 private:
  std::shared_ptr<State> state_;
  const uint64_t epoch_;
  const std::string directory_;
};

namespace {

std::string directory_of(const std::string& path) {
  const size_t slash = path.find_last_of('/');
  return slash == std::string::npos ? "." : slash == 0 ? "/" : path.substr(0, slash);
}

bool is_below(const std::string& path, const std::string& directory) {
  return path.size() > directory.size() && path[directory.size()] == '/' &&
         path.starts_with(directory);
}

}  // namespace

SimDisk::SimDisk() : state_(std::make_shared<State>()) { state_->disk = this; }
SimDisk::~SimDisk() { state_->disk = nullptr; }

std::unique_ptr<SimDisk> SimDisk::clone() const {
  auto copy = std::make_unique<SimDisk>();
  copy->put_back(*this);
  return copy;
}

void SimDisk::put_back(const SimDisk& earlier) {
  wipe();
  std::map<const Inode*, InodePtr> copies;
  const auto copy_of = [&](const InodePtr& inode) {
    if (!inode) return InodePtr();
    InodePtr& mine = copies[inode.get()];
    if (!mine) mine = std::make_shared<Inode>(*inode);
    return mine;
  };
  for (const auto& [path, inode] : earlier.current_) current_[path] = copy_of(inode);
  for (const auto& [entry, inode] : earlier.durable_) durable_[entry] = copy_of(inode);
  changes_pending_ = earlier.changes_pending_;
  for (DirectoryChange& change : changes_pending_) change.inode = copy_of(change.inode);
  for (const auto& [path, inode] : earlier.directories_) directories_[path] = copy_of(inode);
  clock_ns_ = earlier.clock_ns_;
  capacity_bytes_ = earlier.capacity_bytes_;
  next_inode_ = earlier.next_inode_;
}

std::vector<SimDisk::InodePtr> SimDisk::inodes() const {
  std::map<uint64_t, InodePtr> all;
  for (const auto& [path, inode] : current_) all[inode->id] = inode;
  for (const auto& [entry, inode] : durable_) all[inode->id] = inode;
  for (const DirectoryChange& change : changes_pending_)
    if (change.inode) all[change.inode->id] = change.inode;
  std::vector<InodePtr> out;
  for (auto& [id, inode] : all) out.push_back(inode);
  return out;
}

size_t SimDisk::pending_sectors() const {
  size_t count = 0;
  for (const InodePtr& inode : inodes()) count += inode->pending.size();
  return count;
}

size_t SimDisk::pending_count() const {
  size_t count = changes_pending_.size() + pending_sectors();
  for (const InodePtr& inode : inodes()) count += inode->size_pending() ? 1 : 0;
  return count;
}

void SimDisk::apply_change(const DirectoryChange& change) {
  if (change.removed) {
    auto it = durable_.find(*change.removed);
    if (it != durable_.end() && it->second == change.inode) durable_.erase(it);
  }
  if (!change.added) return;
  if (change.inode->kind == InodeKind::directory)  // it has only one name
    std::erase_if(durable_, [&](const auto& each) { return each.second == change.inode; });
  durable_[*change.added] = change.inode;
}

// A directory's earlier moves become durable with a later one, which they must not undo.
void SimDisk::make_durable(uint64_t directory) {
  std::map<const Inode*, size_t> last_move;
  for (size_t i = 0; i < changes_pending_.size(); ++i)
    if (const DirectoryChange& change = changes_pending_[i];
        change.directory == directory && change.inode->kind == InodeKind::directory)
      last_move[change.inode.get()] = i;
  std::vector<DirectoryChange> rest;
  for (size_t i = 0; i < changes_pending_.size(); ++i) {
    DirectoryChange& change = changes_pending_[i];
    const auto moved = last_move.find(change.inode.get());
    if (change.directory == directory || (moved != last_move.end() && i < moved->second))
      apply_change(change);
    else
      rest.push_back(std::move(change));
  }
  changes_pending_ = std::move(rest);
  if (!last_move.empty()) forget_unreachable();
}

// Nobody can sync a removed directory, so its entries would stay pending for ever.
void SimDisk::forget_unreachable() {
  std::set<uint64_t> reachable{0};
  for (const auto& [path, inode] : directories_) reachable.insert(inode->id);
  for (size_t known = 0; known != reachable.size();) {
    known = reachable.size();
    const auto follow = [&](const Entry& entry, const Inode& inode) {
      if (inode.kind == InodeKind::directory && reachable.contains(entry.first))
        reachable.insert(inode.id);
    };
    for (const auto& [entry, inode] : durable_) follow(entry, *inode);
    for (const DirectoryChange& change : changes_pending_)
      if (change.added) follow(*change.added, *change.inode);
  }
  std::erase_if(durable_, [&](const auto& each) { return !reachable.contains(each.first.first); });
  std::erase_if(changes_pending_, [&](const DirectoryChange& change) {
    return !reachable.contains(change.directory);
  });
}

void SimDisk::load_directory(uint64_t directory, const std::string& prefix) {
  for (auto it = durable_.lower_bound({directory, ""});
       it != durable_.end() && it->first.first == directory; ++it) {
    const std::string path = prefix + it->first.second;
    const bool is_directory = it->second->kind == InodeKind::directory;
    (is_directory ? directories_ : current_)[path] = it->second;
    ++it->second->links;
    if (is_directory) load_directory(it->second->id, path + "/");
  }
}

auto SimDisk::entry_of(const std::string& path) const -> Entry {
  const size_t slash = path.find_last_of('/');
  const auto parent = slash == std::string::npos || slash == 0
                          ? directories_.end()
                          : directories_.find(path.substr(0, slash));
  if (parent == directories_.end()) return {0, path};
  return {parent->second->id, path.substr(slash + 1)};
}

auto SimDisk::find(const std::string& path) const -> InodePtr {
  for (const auto* all : {&current_, &directories_})
    if (const auto it = all->find(path); it != all->end()) return it->second;
  return nullptr;
}

auto SimDisk::new_inode(InodeKind kind) -> InodePtr {
  auto inode = std::make_shared<Inode>();
  inode->id = next_inode_++;
  inode->kind = kind;
  inode->modified_ns = ++clock_ns_;
  return inode;
}

Status SimDisk::add_name(const std::string& path, const InodePtr& inode) {
  if (find(path) != nullptr) return {RAFTCS_ERR_IO, "creating " + path + ": it exists"};
  if (!directories_.contains(directory_of(path)))
    return {RAFTCS_ERR_IO, "creating " + path + ": no directory"};
  (inode->kind == InodeKind::directory ? directories_ : current_)[path] = inode;
  ++inode->links;
  const Entry entry = entry_of(path);
  changes_pending_.push_back({entry.first, std::nullopt, entry, inode});
  return Status::ok();
}

void SimDisk::crash(const std::vector<Fate>& fates, uint64_t garbage_seed) {
  ++boots_;
  Prng garbage(garbage_seed);
  size_t next = 0;
  const auto fate = [&] { return next < fates.size() ? fates[next++] : Fate::lost; };
  const std::vector<InodePtr> all = inodes();
  for (const DirectoryChange& change : changes_pending_)
    if (fate() == Fate::kept) apply_change(change);
  changes_pending_.clear();
  for (const InodePtr& inode : all) {
    const bool is_pending = inode->size_pending(), is_kept = !is_pending || fate() == Fate::kept;
    if (is_kept) inode->make_cut_durable();
    inode->cut = UINT64_MAX;
    if (is_pending && is_kept) inode->durable.resize(static_cast<size_t>(inode->size), 0);
    for (auto& [number, written] : inode->pending) {
      Sector s = inode->durable_sector(number);
      switch (fate()) {
        case Fate::lost:
          continue;
        case Fate::kept:
          s = written;
          break;
        case Fate::half:
          std::memcpy(s.data(), written.data(), kSimSectorBytes / 2);
          break;
        case Fate::garbage:
          for (uint8_t& b : s) b = static_cast<uint8_t>(garbage.next());
          break;
      }
      inode->put_durable(number, s, std::max<uint64_t>(inode->size, inode->durable.size()));
    }
    inode->pending.clear();
    inode->lost.clear();
    inode->size_lost = false;
    inode->size = inode->durable.size();
    inode->links = 0;
  }
  current_.clear();
  directories_.clear();
  load_directory(0, "");
  forget_unreachable();
  kill_handles();
}

void SimDisk::crash(Prng& prng, const CrashProfile& profile) {
  std::vector<Fate> fates;
  const size_t ordered = static_cast<size_t>(prng.between(0, changes_pending_.size()));
  for (size_t i = 0; i < changes_pending_.size(); ++i)
    fates.push_back((profile.ordered_metadata ? i < ordered : prng.chance(0.5)) ? Fate::kept
                                                                                : Fate::lost);
  static constexpr Fate kHurt[] = {Fate::lost, Fate::half, Fate::garbage};
  const size_t pending = pending_count();
  while (fates.size() < pending)
    fates.push_back(prng.chance(profile.hurt) ? kHurt[prng.below(3)] : Fate::kept);
  crash(fates, prng.next());
}

void SimDisk::restart_process() { kill_handles(); }

void SimDisk::kill_handles() {
  ++state_->epoch;
  locked_.clear();
  powered_off_ = false;
  clear_faults();
}

void SimDisk::fail_nth(Call call, uint64_t nth, raftcs_status_t code) {
  if (code == RAFTCS_OK) code = call == Call::read ? RAFTCS_ERR_CORRUPT : RAFTCS_ERR_IO;
  fail_at_[call] = {calls(call) + nth, code};
}

void SimDisk::power_off_after(uint64_t changes) { changes_max_ = changes_ + changes; }

void SimDisk::clear_faults() {
  changes_max_.reset();
  fail_at_.clear();
}

bool SimDisk::flip(const std::string& path, uint64_t offset, uint8_t mask) {
  auto it = durable_.find(entry_of(path));
  if (it == durable_.end() || offset >= it->second->durable.size()) return false;
  it->second->durable[static_cast<size_t>(offset)] ^= mask;
  return true;
}

bool SimDisk::cut(const std::string& path, uint64_t size) {
  auto it = durable_.find(entry_of(path));
  if (it == durable_.end() || size >= it->second->durable.size()) return false;
  Inode& inode = *it->second;
  inode.durable.resize(static_cast<size_t>(size));
  inode.size = size;
  inode.pending.erase(inode.pending.lower_bound(size / kSimSectorBytes), inode.pending.end());
  inode.lost.erase(inode.lost.lower_bound(size / kSimSectorBytes), inode.lost.end());
  return true;
}

bool SimDisk::lose(const std::string& path) {
  if (const auto lost = current_.extract(path)) --lost.mapped()->links;
  return durable_.erase(entry_of(path)) > 0;
}

void SimDisk::wipe() {
  current_.clear();
  durable_.clear();
  changes_pending_.clear();
  directories_.clear();
  kill_handles();
}

Status SimDisk::create_special(const std::string& path) {
  return add_name(path, new_inode(InodeKind::other));
}

uint64_t SimDisk::used_bytes() const {
  uint64_t used = 0;
  std::set<uint64_t> counted;
  for (const auto& [path, inode] : current_)
    if (inode->links == 1 || counted.insert(inode->id).second) used += inode->size;
  return used;
}

std::vector<std::string> SimDisk::files() const {
  std::vector<std::string> out;
  for (const auto& [path, inode] : current_) out.push_back(path);
  return out;
}

std::optional<std::vector<uint8_t>> SimDisk::contents(const std::string& path) const {
  auto it = current_.find(path);
  if (it == current_.end()) return std::nullopt;
  std::vector<uint8_t> out(static_cast<size_t>(it->second->size));
  for (size_t at = 0; at < out.size(); at += kSimSectorBytes) {
    const Sector s = it->second->sector(at / kSimSectorBytes);
    std::memcpy(out.data() + at, s.data(), std::min<size_t>(kSimSectorBytes, out.size() - at));
  }
  return out;
}

Status SimDisk::enter(Call call, const std::string& path, bool change) {
  const uint64_t count = ++calls_[static_cast<size_t>(call)];
  if (change && changes_max_ && changes_ >= *changes_max_) powered_off_ = true;
  if (powered_off_) return {RAFTCS_ERR_IO, path + ": the simulated machine is off"};
  if (change) ++changes_;
  if (before_sync_ && (call == Call::sync || call == Call::sync_directory)) before_sync_(path);
  auto it = fail_at_.find(call);
  if (it == fail_at_.end() || it->second.at != count) return Status::ok();
  const raftcs_status_t code = it->second.code;
  fail_at_.erase(it);
  return {code, path + ": injected input/output error"};
}

Result<std::unique_ptr<sys::File>> SimDisk::open(const std::string& path, sys::OpenMode mode) {
  const bool create = mode == sys::OpenMode::create;
  RCS_TRY(enter(Call::open, path, create));
  if (create) RCS_TRY(add_name(path, new_inode(InodeKind::file)));
  auto it = current_.find(path);
  if (it == current_.end()) return {RAFTCS_ERR_IO, "opening " + path + ": no such file"};
  return std::unique_ptr<sys::File>(
      std::make_unique<Handle>(state_, it->second, path, mode != sys::OpenMode::read));
}

Result<bool> SimDisk::exists(const std::string& path) {
  RCS_TRY(enter(Call::exists, path, false));
  return current_.count(path) + directories_.count(path) > 0;
}

// These directories are durable at once, because the real function syncs each parent.
Status SimDisk::make_directories(const std::string& path) {
  RCS_TRY(enter(Call::mkdir, path, true));
  for (size_t at = 1; at <= path.size(); ++at) {
    if (at != path.size() && path[at] != '/') continue;
    const std::string part = path.substr(0, at);
    if (directories_.contains(part)) continue;
    if (current_.contains(part)) return {RAFTCS_ERR_IO, "creating " + part + ": it is a file"};
    const Entry entry = entry_of(part);
    if (std::ranges::any_of(changes_pending_, [&](const DirectoryChange& change) {
          return change.added == entry || change.removed == entry;
        }))
      make_durable(entry.first);
    durable_[entry] = directories_[part] = new_inode(InodeKind::directory);
  }
  return Status::ok();
}

std::vector<std::string> SimDisk::names_in(const std::string& directory) const {
  const std::string prefix = directory == "." ? "" : directory == "/" ? "/" : directory + "/";
  std::vector<std::string> names;
  for (const auto* all : {&current_, &directories_})
    for (auto it = all->lower_bound(prefix); it != all->end() && it->first.starts_with(prefix);
         ++it)
      if (it->first != directory && directory_of(it->first) == directory)
        names.push_back(it->first.substr(it->first.find_last_of('/') + 1));
  std::sort(names.begin(), names.end());
  return names;
}

Result<std::vector<std::string>> SimDisk::list(const std::string& directory) {
  RCS_TRY(enter(Call::list, directory, false));
  if (directories_.count(directory) == 0)
    return {RAFTCS_ERR_IO, "listing " + directory + ": no such directory"};
  return names_in(directory);
}

Status SimDisk::rename_directory(const std::string& from, const std::string& to) {
  if (current_.contains(to) || is_below(to, from) || !names_in(to).empty())
    return {RAFTCS_ERR_IO, "renaming " + from + ": " + to + " cannot be replaced"};
  directories_[to] = directories_.extract(from).mapped();
  for (auto* all : {&current_, &directories_})
    for (auto it = all->lower_bound(from + "/"); it != all->end() && is_below(it->first, from);
         it = all->lower_bound(from + "/")) {
      auto moved = all->extract(it);
      moved.key().replace(0, from.size(), to);
      all->insert(std::move(moved));
    }
  return Status::ok();
}

Status SimDisk::rename(const std::string& from, const std::string& to) {
  RCS_TRY(enter(Call::rename, from, true));
  const InodePtr inode = find(from), replaced = find(to);
  if (inode == nullptr) return {RAFTCS_ERR_IO, "renaming " + from + ": no such file"};
  if (inode == replaced) return Status::ok();  // both names stay, as POSIX demands
  if (!directories_.contains(directory_of(to)))
    return {RAFTCS_ERR_IO, "renaming " + from + ": no directory for " + to};
  const Entry source = entry_of(from), target = entry_of(to);
  if (inode->kind == InodeKind::directory) {
    RCS_TRY(rename_directory(from, to));
  } else {
    if (directories_.contains(to))
      return {RAFTCS_ERR_IO, "renaming " + from + ": " + to + " is a directory"};
    if (replaced != nullptr) --replaced->links;
    current_.erase(from);
    current_[to] = inode;
  }
  const uint64_t directory = is_below(to, directory_of(from)) ? source.first : target.first;
  changes_pending_.push_back({directory, source, target, inode});
  return Status::ok();
}

Status SimDisk::remove(const std::string& path) {
  RCS_TRY(enter(Call::remove, path, true));
  auto it = current_.find(path);
  if (it == current_.end()) return {RAFTCS_ERR_IO, "removing " + path + ": no such file"};
  const Entry entry = entry_of(path);
  changes_pending_.push_back({entry.first, entry, std::nullopt, it->second});
  --it->second->links;
  current_.erase(it);
  return Status::ok();
}

Status SimDisk::sync_directory(const std::string& path) {
  RCS_TRY(enter(Call::sync_directory, path, true));
  const bool is_top = path == "/" || path == ".";
  if (is_top) make_durable(0);
  if (const auto it = directories_.find(path); it != directories_.end())
    make_durable(it->second->id);
  else if (!is_top)
    return {RAFTCS_ERR_IO, "syncing " + path + ": no such directory"};
  return Status::ok();
}

Result<sys::FileInfo> SimDisk::info(const std::string& path) {
  RCS_TRY(enter(Call::exists, path, false));
  const InodePtr inode = find(path);
  if (inode == nullptr) return {RAFTCS_ERR_NOT_FOUND, "examining " + path + ": no such file"};
  return sys::FileInfo{inode->kind, inode->size, inode->links, inode->id, inode->modified_ns};
}

Status SimDisk::create_directory(const std::string& path) {
  RCS_TRY(enter(Call::mkdir, path, true));
  return add_name(path, new_inode(InodeKind::directory));
}

Status SimDisk::remove_directory(const std::string& path) {
  RCS_TRY(enter(Call::remove, path, true));
  const auto it = directories_.find(path);
  if (it == directories_.end() || !names_in(path).empty())
    return {RAFTCS_ERR_IO, "removing " + path + ": it is not an empty directory"};
  const Entry entry = entry_of(path);
  changes_pending_.push_back({entry.first, entry, std::nullopt, it->second});
  directories_.erase(it);
  return Status::ok();
}

Status SimDisk::link(const std::string& from, const std::string& to) {
  RCS_TRY(enter(Call::rename, from, true));
  if (directories_.contains(from) && find(to) == nullptr && directories_.contains(directory_of(to)))
    return {RAFTCS_ERR_UNSUPPORTED, "linking " + from + ": it is a directory"};
  const auto it = current_.find(from);
  if (it == current_.end()) return {RAFTCS_ERR_IO, "linking " + from + ": no such file"};
  return add_name(to, it->second);
}

Result<uint64_t> SimDisk::free_bytes(const std::string& path) {
  RCS_TRY(enter(Call::free_bytes, path, false));
  if (!capacity_bytes_) return uint64_t{1} << 50;
  const uint64_t used = used_bytes();
  return used < *capacity_bytes_ ? *capacity_bytes_ - used : 0;
}

Result<std::unique_ptr<sys::FileSystem::Lock>> SimDisk::lock(const std::string& directory) {
  RCS_TRY(enter(Call::lock, directory, false));
  if (!locked_.insert(directory).second)
    return {RAFTCS_ERR_BAD_STATE, "the directory " + directory + " is in use by another node"};
  return std::unique_ptr<Lock>(std::make_unique<LockHandle>(state_, directory));
}

}  // namespace raftcs::sim
