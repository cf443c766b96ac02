// files_type.cpp: see files_type.hpp.
//
// A snapshot begins with a mark, the digest of the files, and whether their contents follow. Then
// comes what the plugin itself writes, if anything.
#include "plugin/files_type.hpp"

#include <algorithm>
#include <cstring>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "base/byte_io.hpp"
#include "checkpoints/copy.hpp"
#include "checkpoints/home.hpp"
#include "checkpoints/no_disk.hpp"
#include "plugin/directory_type.hpp"
#include "plugin/host_with.hpp"
#include "plugin/readers.hpp"
#include "plugin/store_files.hpp"
#include "plugin/wrapped_type.hpp"
#include "rsm/services.hpp"

namespace raftcs::plugin {
namespace {

using files::Store;
constexpr uint32_t kStreamMagic = 0x31534652;  // "RFS1"
constexpr char kChangedInCreate[] =
    "the plugin changed its state files in create (begin() in C++), so they differ from the "
    "checkpoint. The stored data is intact. Correct the plugin: create runs at each restart, and "
    "may change only the files of a new service";

template <class Out>
raftcs_writer_t writer_into(Out* out) {
  raftcs_writer_t writer{};
  writer.struct_size = sizeof writer;
  writer.ctx = out;
  writer.write = [](const raftcs_writer_t* w, const void* data, size_t size) -> raftcs_status_t {
    if (data == nullptr && size != 0) return RAFTCS_ERR_INVALID_ARGUMENT;
    static_cast<Out*>(w->ctx)->raw(data, size);
    return RAFTCS_OK;
  };
  return writer;
}

class Instance {
 public:
  // A snapshot in progress. It is written concurrently with later calls.
  struct Frozen {
    void* of_plugin = nullptr;
    bool is_open = false;  // the plugin's snapshot has not been ended
    ByteWriter head, rest;
    files::Label durable;
  };

  Instance(const raftcs_sm_type_t& type, const raftcs_host_t* host)
      : type_(type),
        files_(numbers_, [this](const Status& status) { return lose(status); }),
        outer_(host),
        place_(files::home_of(host)),
        home_(place_ == nullptr || place_->to_read ? nullptr : place_),
        long_calls_(
            host, home_ == nullptr ? ScratchDirectory{} : ScratchDirectory{home_->fs, home_->where},
            home_ == nullptr ? nullptr : home_->activity),
        host_(long_calls_.host(), RAFTCS_FILES_EXTENSION, files_.functions()),
        opening_(home_ == nullptr ? 0 : ++home_->openings) {}
  ~Instance() {
    if (readers_ != nullptr) readers_->end();
    if (sm_ != nullptr) type_.destroy(sm_);
  }
  Instance(const Instance&) = delete;
  Instance& operator=(const Instance&) = delete;

  raftcs_status_t create(const raftcs_sm_args_t* args) {
    static files::NoDisk no_disk;
    files::Bounds in_memory;
    in_memory.pages_in_memory = SIZE_MAX;
    auto store = home_ != nullptr ? Store::open(*home_->fs, home_->where, home_->at, home_->bounds)
                 : place_ != nullptr
                     ? Store::open_to_read(*place_->fs, place_->where, place_->at, in_memory)
                     : Store::open(no_disk, {}, {}, in_memory);
    if (!store) return lose(store.status());
    store_ = std::move(*store);
    digest_before_create_ = store_->digest();
    if (home_ != nullptr) store_->tell(home_->activity);
    files_.use(store_.get());
    service_ = args->service;
    apply_version_ = args->apply_version;
    const raftcs_status_t status = call([&] { return open(); });
    offer_readers();
    return status;
  }
  bool is_created() const { return sm_ != nullptr; }

  // Runs a plugin call. Its writes are rolled back if it fails or throws, or if it is a query.
  template <class F>
  raftcs_status_t call(F&& run, bool keeps = true) {
    if (!trouble_.is_ok()) return give(trouble_);
    if (const Status found = store_->corruption(); !found.is_ok()) return lose(found);
    const auto no_query_begins =
        readers_ == nullptr ? std::unique_lock<std::mutex>() : readers_->call();
    store_->mark();
    struct Undo {
      Instance& of;
      bool keeps = false;
      // NOLINTNEXTLINE(bugprone-exception-escape): std::get throws only for a valueless change.
      ~Undo() {
        if (!keeps) of.files_.note(of.store_->undo());
      }
    } undo{*this};
    const raftcs_status_t status = run();
    undo.keeps = keeps && status == RAFTCS_OK;
    if (home_ != nullptr) home_->sizes = {store_->bytes(), store_->changed_bytes()};
    return trouble_.is_ok() ? status : give(trouble_);
  }

  template <class F>
  raftcs_status_t query(F&& run) {
    return call(run, false);
  }

  void expire_views(int64_t cluster_time_ns) {
    if (readers_ != nullptr) readers_->expire_views(cluster_time_ns);
  }

  // Replaces the readers after a create or restore, because they cache the previous files.
  void offer_readers() {
    if ((type_.flags & RAFTCS_SM_CONCURRENT_QUERY) == 0) return;
    if (readers_ != nullptr) readers_->end();
    readers_ = std::make_shared<Readers>(type_, outer_, service_, store_, numbers_,
                                         long_calls_.directory());
    beside_ = readers_;
  }

  raftcs_status_t begin_snapshot(void** out);
  raftcs_status_t write(Frozen& frozen, const raftcs_writer_t* writer);
  void end(Frozen* frozen);
  raftcs_status_t restore(const raftcs_snapshot_info_t* info, const raftcs_reader_t* reader);
  uint64_t digest() {
    const uint64_t own = type_.digest == nullptr ? 0 : type_.digest(sm_);
    return own ^ store_->digest();
  }

  const raftcs_sm_type_t& type() const { return type_; }
  void* sm() { return sm_; }
  const void* extension(const char* id) {
    if (std::strcmp(id, rsm::kBesideExtension) == 0) return beside_ == nullptr ? nullptr : &beside_;
    if (std::strcmp(id, rsm::kLevelExtension) == 0) return &set_level_;
    if (std::strcmp(id, RAFTCS_SM_LEAP_EXTENSION) != 0)
      return type_.extension == nullptr ? nullptr : type_.extension(sm_, id);
    // The caller has only the wrapper's handle, but the plugin's function needs the plugin's own.
    static constexpr raftcs_leap_functions_t kLeap{
        sizeof(raftcs_leap_functions_t), 0, [](void* sm, const raftcs_leap_t* to) {
          Instance& self = *static_cast<Instance*>(sm);
          return self.call([&] { return self.leap_functions()->leap(self.sm_, to); });
        }};
    return leap_functions() != nullptr ? &kLeap : nullptr;
  }

 private:
  const raftcs_leap_functions_t* leap_functions() {
    if (type_.extension == nullptr) return nullptr;
    return static_cast<const raftcs_leap_functions_t*>(
        type_.extension(sm_, RAFTCS_SM_LEAP_EXTENSION));
  }
  raftcs_status_t lose(const Status& status) {
    if (home_ != nullptr && status.code() == RAFTCS_ERR_NOT_FOUND)
      home_->lost = files::Lost::absent;
    if (home_ != nullptr && status.code() == RAFTCS_ERR_CORRUPT) home_->lost = files::Lost::damaged;
    trouble_ = {RAFTCS_ERR_PLUGIN_FAILED, "its files: " + status.text()};
    return give(trouble_);
  }
  // The files are not lost, so the host must not replace them. A host without a directory for them,
  // such as raftcs-plugin-check, learns the reason only from the log.
  raftcs_status_t blame_create() {
    trouble_ = {RAFTCS_ERR_PLUGIN_FAILED, kChangedInCreate};
    if (place_ == nullptr)
      outer_->log(outer_, RAFTCS_LOG_ERROR, kChangedInCreate, sizeof kChangedInCreate - 1);
    return give(trouble_);
  }
  // Returns the previous rule.
  files::FreeSlots set_free_slots(files::FreeSlots rule) {
    const auto no_query_begins =
        readers_ == nullptr ? std::unique_lock<std::mutex>() : readers_->call();
    const files::FreeSlots before = store_->free_slots();
    store_->set_free_slots(rule);
    return before;
  }
  raftcs_status_t open() {
    raftcs_sm_args_t args{};
    args.struct_size = sizeof args;
    args.apply_version = apply_version_;
    args.service = service_.c_str();
    return type_.create(host_.get(), &args, &sm_);
  }
  raftcs_status_t restore_older(const raftcs_snapshot_info_t* info, const Bytes& beginning,
                                const raftcs_reader_t* rest);
  Status put_contents(ByteWriter* out);
  Status take_contents(ByteReader in);

  const raftcs_sm_type_t& type_;
  std::string service_;
  uint32_t apply_version_ = 0;
  const rsm::SetLevel set_level_ = [this](uint32_t level) -> raftcs_status_t {
    set_free_slots(level >= rsm::kLevelFileCount ? files::FreeSlots::reused
                                                 : files::FreeSlots::kept);
    return RAFTCS_OK;
  };
  const std::shared_ptr<FileNumbers> numbers_ = std::make_shared<FileNumbers>();
  StoreFiles files_;
  const raftcs_host_t* const outer_;
  files::Home* const place_;  // null if the host offers no location
  files::Home* const home_;   // null if changes stay in memory
  const LongCalls long_calls_;
  const HostWith host_;
  const uint64_t opening_;  // snapshots are cancelled once the files are reopened
  std::shared_ptr<Store> store_;
  uint64_t digest_before_create_ = 0;
  std::shared_ptr<Readers> readers_;  // null without concurrent queries
  std::shared_ptr<rsm::Beside> beside_;
  std::mutex saving_;  // serialises checkpoints and merges
  Status trouble_;     // a state file error; all later calls fail with it
  void* sm_ = nullptr;
};

// --- snapshots ----------------------------------------------------------------------------------

raftcs_status_t Instance::begin_snapshot(void** out) {
  auto frozen = std::make_unique<Frozen>();
  return call([&]() -> raftcs_status_t {
    if (type_.snapshot_begin != nullptr) {
      const raftcs_status_t begun = type_.snapshot_begin(sm_, &frozen->of_plugin);
      if (begun != RAFTCS_OK) return begun;
      frozen->is_open = true;
      if ((type_.flags & RAFTCS_SM_CONCURRENT_SNAPSHOT) == 0) {
        const raftcs_writer_t writer = writer_into(&frozen->rest);
        const raftcs_status_t written = type_.snapshot_write(sm_, frozen->of_plugin, &writer);
        type_.snapshot_end(sm_, frozen->of_plugin);
        frozen->is_open = false;
        if (written != RAFTCS_OK) return written;
      }
    }
    frozen->head.u32(kStreamMagic);
    frozen->head.u64(store_->digest());
    if (home_ == nullptr) {
      ByteWriter contents;
      if (const Status put = put_contents(&contents); !put.is_ok()) return lose(put);
      frozen->head.u64(contents.size());
      frozen->head.raw(contents.data(), contents.size());
    } else {
      frozen->head.u64(0);
      frozen->durable = home_->durable;
      const Status named = store_->freeze(home_->begin_snapshot());
      if (!named.is_ok()) return lose(named);
    }
    *out = frozen.release();
    return RAFTCS_OK;
  });
}

raftcs_status_t Instance::write(Frozen& frozen, const raftcs_writer_t* writer) {
  if (home_ != nullptr) {
    const std::lock_guard lock(saving_);
    if (home_->openings != opening_) return RAFTCS_ERR_CANCELLED;
    const Status saved = store_->checkpoint(frozen.durable);
    if (saved.code() == RAFTCS_ERR_CORRUPT) home_->lost = files::Lost::damaged;
    if (!saved.is_ok()) return give(saved);
  }
  for (const ByteWriter* part : {&frozen.head, &frozen.rest}) {
    const raftcs_status_t status = writer->write(writer, part->data(), part->size());
    if (status != RAFTCS_OK) return status;
  }
  return frozen.is_open ? type_.snapshot_write(sm_, frozen.of_plugin, writer) : RAFTCS_OK;
}

// A failed merge is retried later. Corruption fails the next call.
void Instance::end(Frozen* frozen) {
  if (frozen->is_open) type_.snapshot_end(sm_, frozen->of_plugin);
  const files::Label durable = frozen->durable;
  delete frozen;
  const std::lock_guard lock(saving_);
  if (home_ == nullptr || home_->openings != opening_) return;
  const Status merged = store_->merge(durable);
  if (merged.is_ok()) return;
  const std::string text = "merging state files failed and will be retried: " + merged.text();
  host_.get()->log(host_.get(), RAFTCS_LOG_WARNING, text.data(), text.size());
}

Status Instance::put_contents(ByteWriter* out) {
  const files::CopyList list = files::list_of(*store_);
  out->blob(files::encode(list));
  for (uint32_t file = 0; file < list.files.size(); ++file) {
    for (uint64_t page = 0; page < files::pages_of(list.files[file].size);) {
      RCS_ASSIGN(part, files::part_of(*store_, {file, page, files::kAskedPagesMax, {}}));
      out->blob(files::encode(part));
      page = part.next;
    }
  }
  return Status::ok();
}

Status Instance::take_contents(ByteReader in) {
  RCS_ASSIGN(list, files::decode_list(in.blob()));
  const std::vector<Store::Named> of_create = store_->files();
  for (Store::FileId id = 0; id < of_create.size(); ++id)
    if (of_create[id].exists) RCS_TRY(store_->remove(id));
  for (const files::CopyList::File& file : list.files) {
    RCS_ASSIGN(id, store_->open_file(file.name, true));
    for (uint64_t page = 0; page < files::pages_of(file.size);) {
      RCS_ASSIGN(part, files::decode_part(in.blob()));
      if (part.next <= page) return {RAFTCS_ERR_CORRUPT, "a chunk is duplicated"};
      for (const auto& [number, bytes] : part.pages)
        RCS_TRY(store_->write(id, number * files::kPageBytes, bytes.bytes, files::kPageBytes));
      page = part.next;
    }
    RCS_TRY(store_->truncate(id, file.size));
  }
  return in.at_end() ? Status::ok() : Status(RAFTCS_ERR_CORRUPT, "they have trailing data");
}

// Restores a snapshot in an earlier format, from before the type had state files. The plugin builds
// its files from it.
raftcs_status_t Instance::restore_older(const raftcs_snapshot_info_t* info, const Bytes& beginning,
                                        const raftcs_reader_t* rest) {
  if (type_.restore == nullptr || info->snapshot_version >= type_.snapshot_version_write)
    return give({RAFTCS_ERR_CORRUPT, "the snapshot is of a state machine without files"});
  return restore_from(type_, sm_, info, beginning, rest);
}

raftcs_status_t Instance::restore(const raftcs_snapshot_info_t* info,
                                  const raftcs_reader_t* reader) {
  raftcs_status_t status = RAFTCS_OK;
  const auto read = [&](size_t size) { return read_bytes(reader, size, &status); };
  // The snapshot may be of any feature level.
  const files::FreeSlots rule = set_free_slots(files::FreeSlots::reused_when_full);
  const raftcs_status_t restored = call([&]() -> raftcs_status_t {
    const Bytes beginning = read(sizeof(uint32_t) + 2 * sizeof(uint64_t));
    ByteReader head(beginning);
    const uint32_t magic = head.u32();
    const uint64_t digest = head.u64(), contents = head.u64();
    if (status != RAFTCS_OK) return status;
    if (!head.at_end() || magic != kStreamMagic) return restore_older(info, beginning, reader);
    if (contents != 0) {
      const Bytes bytes = read(contents);
      if (status != RAFTCS_OK) return status;
      if (const Status taken = take_contents(ByteReader(bytes)); !taken.is_ok()) return lose(taken);
      digest_before_create_ = store_->digest();
      // Recreate the instance: it may have cached the files while they were empty.
      type_.destroy(std::exchange(sm_, nullptr));
      if (const raftcs_status_t opened = open(); opened != RAFTCS_OK) return opened;
    }
    if (store_->digest() != digest)
      return digest_before_create_ == digest
                 ? blame_create()
                 : lose({RAFTCS_ERR_CORRUPT, "they do not match the snapshot"});
    if (type_.restore != nullptr) return type_.restore(sm_, info, reader);
    return read(1).empty() ? status : give({RAFTCS_ERR_CORRUPT, "the snapshot has trailing data"});
  });
  set_free_slots(rule);
  if (restored == RAFTCS_OK) offer_readers();
  return restored;
}

}  // namespace

std::optional<uint64_t> digest_of_files(const Bytes& beginning) {
  ByteReader in(beginning);
  const uint32_t magic = in.u32();
  const uint64_t digest = in.u64(), contents = in.u64();
  if (in.failed() || magic != kStreamMagic || contents != 0) return std::nullopt;
  return digest;
}

Result<const raftcs_sm_type_t*> with_files(const raftcs_sm_type_t* type) {
  if ((type->flags & RAFTCS_SM_OWN_DIRECTORY) != 0) return with_directory(type);
  if ((type->flags & RAFTCS_SM_ON_DISK) == 0) return type;
  return WrappedType<Instance>::of(type, RAFTCS_SM_CONCURRENT_SNAPSHOT | RAFTCS_SM_HAS_DIGEST,
                                   "state files");
}

}  // namespace raftcs::plugin
