// snapshot.cpp: writing and restoring, with the services' own streams inside.
//
// The writer may run beside apply: it reads only its own copies, the services' snapshot
// handles (the plugin promised that this is allowed) and fields of Service that never
// change. Restore builds a new state and gives it away only when all of it was read.
#include "rsm/snapshot.hpp"

#include <algorithm>
#include <optional>

#include "rsm/snapshot_format.hpp"
#include "rsm/table_state.hpp"

namespace raftcs::rsm {
namespace {

class StateSnapshot final : public Snapshot {
 public:
  explicit StateSnapshot(const State& state) {
    head_.limits = state.limits;
    head_.applied = state.applied;
    head_.term = state.term;
    head_.time = state.time;
    head_.ops_hash = state.ops_hash;
    head_.pushes_hash = state.pushes_hash;
    head_.pushes_dropped = state.pushes_dropped;
    head_.next_session = state.sessions.next_num();
    head_.sessions = state.sessions.size();
    head_.services = state.services.size();
    head_.services_made = state.services_made;
    head_.service_changes = state.service_changes;
    head_.level = state.level;
    head_.table_quota = state.table_quota;
    head_.time_of_day = state.time_of_day;
    sessions_.reserve(state.sessions.size());
    for (const Session* s : state.sessions.sorted()) sessions_.push_back(*s);
    if (head_.version() >= 4) names_ = state.names.view();
  }
  ~StateSnapshot() override {
    for (Part& p : parts_)
      if (!p.apart && !p.buffered) end(p);
  }

  Status begin(const std::shared_ptr<Service>& service) {
    if (const Apart* apart = service->apart.get(); apart != nullptr) {
      SnapshotApart copy{{apart->open.begin(), apart->open.end()},
                         apart->answered,
                         apart->at,
                         apart->part,
                         apart->commands,
                         apart->stands,
                         apart->base,
                         apart->base_at,
                         {apart->work.begin(), apart->work.end()},
                         apart->writers,
                         apart->engines,
                         apart->early_until,
                         {apart->logged.begin(), apart->logged.end()}};
      parts_.push_back({service, nullptr, service->apply_version, service->name, std::move(copy),
                        service->capabilities, {}});
      return Status::ok();
    }
    Result<SnapshotCalls> calls = SnapshotCalls();
    if (service->calls != nullptr && !service->has_tables)  // tables run no code of the user here
      calls = service->calls->snapshot_calls({"", Index(), service->name, service->type_id});
    if (!calls)
      return service->failure("snapshot_begin", head_.applied, calls.status().code(),
                              calls.status().text());
    if (!*calls) *calls = [](std::string_view, const auto& call) { return call(); };
    void* handle = nullptr;
    std::string what;
    const raftcs_status_t status = (*calls)("snapshot_begin", [&] {
      return service->call("snapshot_begin", Index(), &what, [&] {
        return service->type->snapshot_begin(service->sm, &handle);
      });
    });
    if (status != RAFTCS_OK) return service->failure("snapshot_begin", head_.applied, status, what);
    concurrent_ = concurrent_ && service->concurrent_snapshot();
    parts_.push_back({service, handle, service->apply_version, service->name, {},
                      service->capabilities, service->callers, std::move(*calls)});
    return Status::ok();
  }

  // The caller would buffer the whole of a snapshot that is not concurrent. That must not bring a
  // backlog back from the disk, so only the services that need it are buffered here.
  Status buffer_if_backlog_is_stored() {
    const auto has_stored = [](const Part& p) {
      return p.apart && std::ranges::any_of(p.apart->work, [](const BacklogEntry& entry) {
               return entry.stored != nullptr;
             });
    };
    if (concurrent_ || std::ranges::none_of(parts_, has_stored)) return Status::ok();
    for (Part& p : parts_) {
      if (p.apart || p.service->concurrent_snapshot()) continue;
      std::string bytes;
      RCS_TRY(write_stream(p, [&](const void* data, size_t size) {
        bytes.append(static_cast<const char*>(data), size);
        return true;
      }));
      p.buffered = std::move(bytes);
      end(p);
    }
    concurrent_ = true;
    return Status::ok();
  }

  Index index() const override { return head_.applied; }
  bool concurrent() const override { return concurrent_; }

  Status write(const WriteFn& write) override {
    if (written_) return Status(RAFTCS_ERR_BAD_STATE, "a snapshot is written once");
    written_ = true;
    ChunkWriter out(write, head_.version());
    ByteWriter piece;
    encode(head_, &piece);
    out.add(piece);
    for (const Session& s : sessions_) {
      piece.clear();
      encode(s, head_.version(), &piece);
      if (!out.add(piece)) break;
    }
    out.end_section();
    if (head_.version() >= 4 && (!rsm::write(names_, head_.level, &out) || !out.end_section()))
      return cancelled();
    for (const Part& p : parts_) {
      if (!out.ok()) break;
      RCS_TRY(write_service(p, &out));
    }
    piece.clear();
    piece.u32(kSnapshotMagic);
    piece.varint(out.sections());
    out.add(piece);
    if (!out.end_section()) return cancelled();
    return Status::ok();
  }

 private:
  struct Part {
    std::shared_ptr<Service> service;
    void* handle;
    uint32_t apply_version;  // the service's own may be raised meanwhile ...
    std::string name;        // ... and changed
    std::optional<SnapshotApart> apart;
    std::optional<ServiceCapabilities> capabilities;
    std::optional<std::set<SessionNum>> callers;
    SnapshotCalls calls{};
    std::optional<std::string> buffered{};  // its stream; `handle` has ended
  };

  struct ServiceStream {
    const WriteFn& write;
    uint64_t bytes = 0;
    bool is_stopped = false;
  };

  static void end(const Part& p) {
    std::string what;  // nothing can be done about a failure here
    (void)guarded(&what, [&] {
      p.service->type->snapshot_end(p.service->sm, p.handle);
      return RAFTCS_OK;
    });
  }

  static Status cancelled() {
    return Status(RAFTCS_ERR_CANCELLED, "the snapshot was abandoned while it was written");
  }

  static raftcs_status_t write_fn(const raftcs_writer_t* writer, const void* data, size_t len) {
    if (data == nullptr && len != 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto* stream = static_cast<ServiceStream*>(writer->ctx);
    stream->bytes += len;
    stream->is_stopped = !stream->write(data, len);
    return stream->is_stopped ? RAFTCS_ERR_CANCELLED : RAFTCS_OK;
  }

  Status write_service(const Part& p, ChunkWriter* out) {
    SnapshotService about;
    about.num = p.service->num.value;
    about.name = p.name;
    about.type = p.service->type_id;
    about.apply_version = p.apply_version;
    about.apart = p.apart.has_value();
    about.tables = p.service->has_tables;
    about.capabilities = p.capabilities;
    about.callers = p.callers;
    if (!about.apart) about.snapshot_version = p.service->type->snapshot_version_write;
    ByteWriter piece;
    encode(about, head_.version(), &piece);
    out->add(piece);
    if (!out->end_section()) return cancelled();
    const WriteFn to_chunks = [out](const void* data, size_t size) { return out->raw(data, size); };
    if (p.buffered)
      to_chunks(p.buffered->data(), p.buffered->size());
    else
      RCS_TRY(p.apart ? rsm::write(*p.apart, head_.version(), out) : write_stream(p, to_chunks));
    return out->ok() && out->end_section() ? Status::ok() : cancelled();
  }

  Status write_stream(const Part& p, const WriteFn& to) {
    ServiceStream stream{to};
    raftcs_writer_t writer{};
    writer.struct_size = sizeof writer;
    writer.ctx = &stream;
    writer.write = &write_fn;
    std::string what;
    const raftcs_status_t status = p.calls("snapshot_write", [&] {
      return guarded(
        &what, [&] { return p.service->type->snapshot_write(p.service->sm, p.handle, &writer); });
    });
    if (stream.is_stopped) return cancelled();
    if (p.service->has_tables && status == RAFTCS_ERR_CORRUPT) return corrupt_tables(p.name);
    if (status != RAFTCS_OK)
      return p.service->failure("snapshot_write", head_.applied, status, what);
    *p.service->snapshot_bytes = stream.bytes;
    return Status::ok();
  }

  SnapshotHead head_;
  std::vector<Session> sessions_;
  NamesView names_;
  std::vector<Part> parts_;
  bool concurrent_ = true;
  bool written_ = false;
};

raftcs_status_t read_fn(const raftcs_reader_t* reader, void* buf, size_t cap, size_t* out_n) {
  auto* in = static_cast<ChunkReader*>(reader->ctx);
  *out_n = in->read(buf, cap);
  return in->ok() ? RAFTCS_OK : in->status().code();
}

// They come by number; format 2 knows none that lack.
SnapshotService next_service(ChunkReader* in, const SnapshotHead& head, uint64_t* last) {
  const SnapshotService about = decode_service(in);
  const bool follows = in->version() >= 3 ? about.num > *last && about.num <= head.services_made
                                          : about.num == *last + 1;
  if (in->ok() && !follows) in->fail("services are not in order");
  *last = about.num;
  in->end_section();
  return about;
}

Status restore_service(TypeSource& types, ChunkReader* in, const SnapshotHead& head, uint64_t* last,
                       State* state) {
  const SnapshotService about = next_service(in, head, last);
  RCS_TRY(in->status());
  if (about.apart) {
    auto apart = std::make_shared<Service>();
    apart->num = ServiceNum(about.num);
    apart->name = about.name;
    apart->type_id = about.type;
    apart->apply_version = about.apply_version;
    apart->capabilities = about.capabilities;
    apart->apart = decode_apart(in, head, apart->num, state->backlog_store);
    in->end_section();
    state->services.push_back(std::move(apart));
    return in->status();
  }
  if (!about.tables)
    (void)types.find_for(about.type, {about.apply_version, about.snapshot_version});
  RCS_ASSIGN(service, about.tables ? open_table_service(about.name, about.type)
                                   : open_service(types, about.name, about.type,
                                                  about.apply_version, state->applied));
  service->num = ServiceNum(about.num);
  service->capabilities = about.capabilities;
  service->callers = about.callers;
  const raftcs_sm_type_t& type = *service->type;
  RCS_TRY(check_format(type, about.name, about.snapshot_version));
  raftcs_snapshot_info_t info{};
  info.struct_size = sizeof info;
  info.snapshot_version = about.snapshot_version;
  info.index = state->applied.value;
  raftcs_reader_t reader{};
  reader.struct_size = sizeof reader;
  reader.ctx = in;
  reader.read = &read_fn;
  const uint64_t begin = in->taken();
  std::string what;
  const raftcs_status_t status = service->call(
      "restore", state->applied, &what, [&] { return type.restore(service->sm, &info, &reader); });
  RCS_TRY(in->status());  // the cause, if the stream was damaged
  if (status != RAFTCS_OK) return service->failure("restore", state->applied, status, what);
  *service->snapshot_bytes = in->taken() - begin;
  in->end_section();
  RCS_TRY(in->status().with_context("the stream of service '" + about.name + "'"));
  RCS_TRY(service->set_level(head.level, state->applied));
  state->services.push_back(std::move(service));
  return Status::ok();
}

Status read_end(ChunkReader* in) {
  const uint64_t sections = in->sections();
  uint32_t mark = 0;
  for (unsigned shift = 0; shift < 32; shift += 8) mark |= static_cast<uint32_t>(in->u8()) << shift;
  if (in->varint() != sections || mark != kSnapshotMagic) in->fail("its last section is wrong");
  in->end_section();
  in->expect_end_of_source();
  return in->status();
}

Result<SnapshotContents> read_contents(const ReadFn& read, bool is_base);

Bytes beginning_of(ChunkReader* in) {
  uint8_t beginning[kBeginningBytes];
  size_t got = 0;
  while (const size_t n = in->read(beginning + got, sizeof beginning - got)) got += n;
  return Bytes::copy(beginning, got);
}

// Of one that runs apart what it wrote is in its base, which is a snapshot of its own.
Status read_beginning(ChunkReader* in, const SnapshotHead& head, bool is_apart,
                             SnapshotContents::Service* service) {
  if (!is_apart) {
    service->beginning = beginning_of(in);
    return Status::ok();
  }
  service->base_at = decode_before_base(in, head)->base_at;
  uint64_t left = in->varint();
  if (left == 0 || !in->ok()) return Status::ok();
  const ReadFn base = [&](void* out, size_t size) -> Result<size_t> {
    const size_t n = in->read(out, static_cast<size_t>(std::min<uint64_t>(size, left)));
    left -= n;
    return n;
  };
  const auto contents = read_contents(base, true);
  RCS_TRY(in->status());
  RCS_TRY(contents.status());
  if (!contents->services.empty()) service->beginning = contents->services.front().beginning;
  return Status::ok();
}

Result<SnapshotContents> read_contents(const ReadFn& read, bool is_base) {
  ChunkReader in(read);
  const SnapshotHead head = decode_head(&in);
  SnapshotContents contents;
  contents.applied = head.applied;
  for (uint64_t i = 0; i < head.sessions && in.ok(); ++i)
    if (auto session = decode_session(&in, head)) contents.sessions.push_back(session->num);
  in.end_section();
  std::vector<uint8_t> skipped(kSnapshotChunk);
  if (in.version() >= 4) {
    while (in.read(skipped.data(), skipped.size()) > 0) continue;
    in.end_section();
  }
  uint64_t last = 0;
  while (contents.services.size() < head.services && in.ok()) {
    const SnapshotService about = next_service(&in, head, &last);
    SnapshotContents::Service service{about.name, about.type, about.apply_version,
                                      about.snapshot_version};
    service.num = ServiceNum(about.num);
    const uint64_t begin = in.taken();
    if (about.apart && is_base) in.fail("a service checkpoint contains a nested decoupled service");
    if (in.ok()) RCS_TRY(read_beginning(&in, head, about.apart, &service));
    while (in.read(skipped.data(), skipped.size()) > 0) continue;
    service.bytes = in.taken() - begin;
    in.end_section();
    contents.services.push_back(std::move(service));
  }
  RCS_TRY(in.status());
  RCS_TRY(read_end(&in));
  return contents;
}

}  // namespace

Result<std::unique_ptr<Snapshot>> take_snapshot(const State& state) {
  auto snapshot = std::make_unique<StateSnapshot>(state);
  for (const auto& service : state.services) RCS_TRY(snapshot->begin(service));
  RCS_TRY(snapshot->buffer_if_backlog_is_stored());
  return std::unique_ptr<Snapshot>(std::move(snapshot));
}

Result<SnapshotSessions> sessions_in_snapshot(const ReadFn& read) {
  ChunkReader in(read);
  const SnapshotHead head = decode_head(&in);
  SnapshotSessions held;
  held.next_session = head.next_session;
  for (uint64_t i = 0; i < head.sessions && in.ok(); ++i)
    if (auto session = decode_session(&in, head)) held.sessions.push_back(session->num);
  in.end_section();
  RCS_TRY(in.status());
  return held;
}

Result<SnapshotContents> contents_of_snapshot(const ReadFn& read) {
  return read_contents(read, false);
}

Result<Bytes> first_beginning(const ReadFn& read) {
  ChunkReader in(read);
  const SnapshotHead head = decode_head(&in);
  for (uint64_t i = 0; i < head.sessions && in.ok(); ++i) (void)decode_session(&in, head);
  in.end_section();
  if (in.version() >= 4 && in.ok()) (void)decode_names(&in, head);
  uint64_t last = 0;
  if (head.services == 0 || next_service(&in, head, &last).apart)
    in.fail("it does not start with a service checkpoint");
  Bytes beginning = beginning_of(&in);
  RCS_TRY(in.status());
  return beginning;
}

Result<std::unique_ptr<State>> read_snapshot(TypeSource& types, const ReadFn& read,
                                             BacklogStore* backlog_store) {
  ChunkReader in(read);
  const SnapshotHead head = decode_head(&in);
  auto state = std::make_unique<State>();
  state->backlog_store = backlog_store;
  state->limits = head.limits;
  state->applied = head.applied;
  state->term = head.term;
  state->time = head.time;
  state->ops_hash = head.ops_hash;
  state->pushes_hash = head.pushes_hash;
  state->pushes_dropped = head.pushes_dropped;
  state->services_made = head.services_made;
  state->service_changes = head.service_changes;
  state->level = head.level;
  state->table_quota = head.table_quota;
  state->time_of_day = head.time_of_day;
  SessionNum before;
  for (uint64_t i = 0; i < head.sessions && in.ok(); ++i) {
    std::unique_ptr<Session> session = decode_session(&in, head);
    if (session == nullptr) break;
    const SessionNum num = session->num;
    if (num <= before || !state->sessions.insert(std::move(session)))
      in.fail("its sessions are not in order");
    before = num;
  }
  state->sessions.set_next_num(head.next_session);
  in.end_section();
  if (in.version() >= 4 && in.ok()) state->names = decode_names(&in, head);
  RCS_TRY(in.status());
  uint64_t last = 0;
  while (state->services.size() < head.services)
    RCS_TRY(restore_service(types, &in, head, &last, state.get()));
  RCS_TRY(read_end(&in));
  state->count_bytes();
  return state;
}

}  // namespace raftcs::rsm
