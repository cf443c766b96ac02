// side.cpp: see side.hpp.
#include "replay/side.hpp"

#include <algorithm>
#include <cstring>

#include "base/statuses.hpp"
#include "plugin/directory_type.hpp"
#include "plugin/files_type.hpp"
#include "replay/side_type.hpp"
#include "rsm/services.hpp"
#include "rsm/snapshot.hpp"

namespace raftcs::replay {
namespace {

struct Stream {
  std::string bytes;
  size_t at = 0;
};

raftcs_status_t put(const raftcs_writer_t* writer, const void* data, size_t len) {
  if (data == nullptr && len != 0) return RAFTCS_ERR_INVALID_ARGUMENT;
  if (len != 0)
    static_cast<Stream*>(writer->ctx)->bytes.append(static_cast<const char*>(data), len);
  return RAFTCS_OK;
}

raftcs_status_t get(const raftcs_reader_t* reader, void* buf, size_t cap, size_t* out_n) {
  auto* from = static_cast<Stream*>(reader->ctx);
  *out_n = std::min(cap, from->bytes.size() - from->at);
  std::memcpy(buf, from->bytes.data() + from->at, *out_n);
  from->at += *out_n;
  return RAFTCS_OK;
}

Status failed(const Side::Hosted& hosted, const char* function, raftcs_status_t status,
              const std::string& what) {
  return {RAFTCS_ERR_PLUGIN_FAILED, "service '" + hosted.service + "' (" + hosted.type_id +
                                        ") failed in " + function + ": " + status_in_words(status) +
                                        (what.empty() ? "" : ", " + what)};
}

}  // namespace

Side::Side(std::string file, CallFn on_call)
    : file_(std::move(file)), on_call_(std::move(on_call)), registry_(nullptr) {
  registry_.set_apart(&apart_);
  host_ = *registry_.host();
  host_.ctx = this;
}
Side::~Side() = default;

Result<std::unique_ptr<Side>> Side::open(const std::string& file, CallFn on_call) {
  std::unique_ptr<Side> side(new Side(file, std::move(on_call)));
  RCS_ASSIGN(loaded, side->registry_.load_file(file));
  side->loaded_ = loaded;
  return side;
}

std::set<std::string> Side::type_ids() const {
  std::set<std::string> ids;
  for (const raftcs_sm_type_t* type : loaded_->types) ids.insert(type->id);
  return ids;
}

Status Side::begin(Index index, const rsm::ReadFn& snapshot, Index work_to) {
  index_ = index;
  machine_ = std::make_unique<rsm::Machine>(*this, rsm::Limits{});
  machine_->replay();
  decoupled_.clear();
  work_.clear();
  if (index) RCS_TRY(machine_->restore(snapshot));
  services_ = machine_->services();
  for (const rsm::Beginning& from : machine_->beginnings()) {
    auto& apart = decoupled_[from.service];
    apart = std::make_unique<rsm::Machine>(*this, rsm::Limits{}, true);
    if (!from.base.empty()) RCS_TRY(restore_decoupled(from, apart.get()));
    for (const raft::Entry& work : from.work) {
      if (work.index > work_to) break;
      last_of_work_.clear();
      RCS_TRY(apart->apply(work, &last_of_work_));
      work_.push_back({from.service, work});
    }
  }
  return Status::ok();
}

Status Side::restore_decoupled(const rsm::Beginning& from, rsm::Machine* apart) {
  const auto reader = [&from] {
    return [&from, at = size_t{0}](void* to, size_t size) mutable -> Result<size_t> {
      const size_t n = std::min(size, from.base.size() - at);
      if (n > 0) std::memcpy(to, from.base.data() + at, n);
      at += n;
      return n;
    };
  };
  RCS_ASSIGN(beginning, rsm::first_beginning(reader()));
  const auto service = std::find_if(services_.begin(), services_.end(),
                                    [&](const auto& s) { return s.num == from.service; });
  has_files_ = (plugin::digest_of_files(beginning) || plugin::directory_reference(beginning)) &&
               service != services_.end() && type_ids().contains(service->type);
  if (has_files_ && files_directory_.empty())
    return {RAFTCS_ERR_UNSUPPORTED,
            "service '" + service->name +
                "' has state files, which a backup does not give to a plugin alone: restore the "
                "backup with raftcs-server, stop that, and give its data directory"};
  home_.where = files::of_service(files_directory_, from.service.value);
  home_.at = {from.at.value, 0};
  home_.to_read = true;
  Status restored = apart->restore(reader());
  has_files_ = false;
  return restored;
}

// Applies a backlog entry. Its replies replace the placeholders of its commands in `out`.
Status Side::run_apart(const rsm::Work& work, rsm::ApplyOutput* out, size_t first_reply) {
  auto& apart = decoupled_[work.service];
  if (apart == nullptr) apart = std::make_unique<rsm::Machine>(*this, rsm::Limits{}, true);
  rsm::ApplyOutput own;
  RCS_TRY(apart->apply(work.entry, &own));
  size_t answered = 0;
  for (size_t i = first_reply; i < out->replies.size() && answered < own.replies.size(); ++i) {
    rsm::Reply& place = out->replies[i];
    const rsm::Reply& reply = own.replies[answered];
    if (place.kind != rsm::ReplyKind::in_doubt || place.session != reply.session) continue;
    place.kind = reply.kind;
    place.app_code = reply.app_code;
    place.data = reply.data;
    ++answered;
  }
  for (rsm::Push& push : own.pushes) out->pushes.push_back(std::move(push));
  return Status::ok();
}

Status Side::apply(const raft::Entry& entry, rsm::ApplyOutput* out) {
  index_ = entry.index;
  const size_t changes = out->services_created.size() + out->versions_raised.size();
  const size_t first_reply = out->replies.size(), first_work = out->work.size();
  Status status = machine_->apply(entry, out);
  for (size_t i = first_work; status.is_ok() && i < out->work.size(); ++i)
    status = run_apart(out->work[i], out, first_reply);
  if (out->services_created.size() + out->versions_raised.size() != changes)
    services_ = machine_->services();
  return status;
}

Status Side::begins(const rsm::CallPlace& place) {
  if (!rsm::can_be_skipped(place.function) ||
      !skips_.contains({place.entry, std::string(place.service)}))
    return Status::ok();
  return {rsm::kCallSkipped, ""};
}

Result<const raftcs_host_t*> Side::plugin_host() {
  const bool has_directory = (opening_->flags & RAFTCS_SM_OWN_DIRECTORY) != 0;
  if (has_directory) RCS_TRY(scratch_.create());
  return has_files_ ? with_files_.get() : has_directory ? with_scratch_.get() : registry_.host();
}

void Side::add(Hosted* hosted) { hosted_.push_back(hosted); }
void Side::remove(const Hosted* hosted) { std::erase(hosted_, hosted); }

// Returns the newest instance, because the previous one still exists during a restore.
const Side::Hosted* Side::hosted(const std::string& service) const {
  const auto it = std::find_if(hosted_.rbegin(), hosted_.rend(),
                               [&](const Hosted* h) { return h->service == service; });
  return it == hosted_.rend() ? nullptr : *it;
}

Result<SavedState> Side::save(const Hosted& hosted) const {
  Stream stream;
  raftcs_writer_t writer{};
  writer.struct_size = sizeof writer;
  writer.ctx = &stream;
  writer.write = &put;
  std::string what;
  const Inside inside(hosted, "snapshot_write");
  const raftcs_status_t status = rsm::guarded(&what, [&] {
    void* snapshot = nullptr;
    raftcs_status_t s = hosted.type->snapshot_begin(hosted.sm, &snapshot);
    if (s != RAFTCS_OK) return s;
    s = hosted.type->snapshot_write(hosted.sm, snapshot, &writer);
    hosted.type->snapshot_end(hosted.sm, snapshot);
    return s;
  });
  if (status != RAFTCS_OK) return failed(hosted, "a snapshot", status, what);
  return SavedState{hosted.type->snapshot_version_write, std::move(stream.bytes)};
}

Result<uint64_t> Side::digest(const Hosted& hosted) const {
  uint64_t value = 0;
  std::string what;
  const Inside inside(hosted, "digest");
  const raftcs_status_t status = rsm::guarded(&what, [&]() -> raftcs_status_t {
    value = hosted.type->digest(hosted.sm);
    if (hosted.type->extension == nullptr) return RAFTCS_OK;
    const void* ended = hosted.type->extension(hosted.sm, RAFTCS_SM_STATUS_EXTENSION);
    return ended == nullptr ? RAFTCS_OK : *static_cast<const raftcs_status_t*>(ended);
  });
  if (status != RAFTCS_OK) return failed(hosted, "digest", status, what);
  return value;
}

Result<SavedState> Side::convert(const Hosted& like, const SavedState& state) {
  RCS_ASSIGN(service,
             rsm::open_service(*this, like.service, like.type_id, like.apply_version, index_));
  RCS_TRY(rsm::check_format(*service->type, like.service, state.format));
  Stream stream{state.bytes};
  raftcs_reader_t reader{};
  reader.struct_size = sizeof reader;
  reader.ctx = &stream;
  reader.read = &get;
  raftcs_snapshot_info_t info{sizeof info, state.format, index_.value};
  std::string what;
  raftcs_status_t status =
      rsm::guarded(&what, [&] { return service->type->restore(service->sm, &info, &reader); });
  if (status == RAFTCS_OK && stream.at != stream.bytes.size()) {
    status = RAFTCS_ERR_CORRUPT;
    what = "it did not read to the end";
  }
  if (status != RAFTCS_OK) return failed(like, "restore", status, what);
  return save(*static_cast<const Hosted*>(service->sm));
}

const raftcs_sm_type_t* Side::find(const std::string& type_id) {
  const auto& types = loaded_->types;
  const auto real = std::find_if(types.begin(), types.end(),
                                 [&](const raftcs_sm_type_t* t) { return type_id == t->id; });
  opening_ = real == types.end() ? nullptr : *real;
  if (opening_ == nullptr && needed_.count(type_id) != 0) return nullptr;
  auto& seen = seen_[type_id];
  if (!seen) {
    seen = std::make_unique<Seen>();
    seen->id = type_id;
    seen->type = opening_ != nullptr ? forwarding_type(*opening_) : stand_in_type(seen->id.c_str());
  }
  return &seen->type;
}

}  // namespace raftcs::replay
