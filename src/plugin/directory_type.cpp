// directory_type.cpp: see directory_type.hpp.
#include "plugin/directory_type.hpp"

#include <algorithm>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "base/byte_io.hpp"
#include "checkpoints/directory_reader.hpp"
#include "checkpoints/directory_sealer.hpp"
#include "checkpoints/home.hpp"
#include "plugin/files_type.hpp"
#include "plugin/host_with.hpp"
#include "plugin/long_calls.hpp"
#include "plugin/shared_queries.hpp"
#include "plugin/wrapped_type.hpp"
#include "rsm/snapshot.hpp"
#include "rsm/supervision.hpp"

namespace raftcs::plugin {
namespace {

constexpr uint32_t kReferenceMagic = 0x31524452;  // "RDR1"
constexpr size_t kReferenceBytes = 32;
static_assert(kReferenceBytes <= rsm::kBeginningBytes);

// Where instances and checkpoints are, and where else a checkpoint may be read.
struct DirectoryPlace {
  sys::FileSystem* fs = nullptr;  // null: the host offers no location
  files::DirectoryRoot root;
  files::Home* home = nullptr;  // null in a scratch directory
  const files::Home* read_only = nullptr;
};

DirectoryPlace place_of(const raftcs_host_t* host) {
  files::Home* const home = files::home_of(host);
  if (home != nullptr && !home->to_read)
    return {home->fs, files::DirectoryRoot::of(home->where), home};
  const auto* scratch =
      static_cast<const raftcs_directory_t*>(host->extension(host, RAFTCS_DIRECTORY_EXTENSION));
  if (scratch == nullptr) return {};
  static sys::FileSystem* const disk = sys::posix_file_system().release();
  return {home != nullptr ? home->fs : disk, {scratch->path}, nullptr, home};
}

// Zeros that the engine has written cost as much time and space as its other bytes.
DirectoryReference reference_to(const DirectoryPlace& place, uint64_t index,
                                const files::Manifest& sealed) {
  DirectoryReference reference{files::id_of(index, sealed.list), files::bytes_of(sealed.list),
                               sealed.copied_bytes()};
  for (const files::CopyList::File& file : sealed.list.files) {
    if (file.holes.empty()) continue;
    const auto info =
        place.fs->info(files::files_in(place.root.checkpoint(reference.id)) + "/" + file.name);
    const uint64_t zero_bytes =
        std::max(info ? info->allocated_bytes : 0, file.data_bytes()) - file.data_bytes();
    reference.bytes += zero_bytes;
    if (file.kind == files::FileKind::copied) reference.copied_bytes += zero_bytes;
  }
  return reference;
}

class DirectoryInstance {
 public:
  // A checkpoint in progress.
  struct Frozen {
    void* of_plugin = nullptr;
    bool is_open = false;  // the plugin's snapshot has not been ended
    std::string draft;
    uint64_t index = 0;
    std::optional<files::CopyList> list;  // once the plugin has written the files
  };

  DirectoryInstance(const raftcs_sm_type_t& type, const raftcs_host_t* host)
      : type_(type),
        place_(place_of(host)),
        home_(place_.home),
        supervision_(rsm::supervision_of(host)),
        long_calls_(
            host, home_ == nullptr ? ScratchDirectory{} : ScratchDirectory{home_->fs, home_->where},
            home_ == nullptr ? nullptr : home_->activity),
        host_(long_calls_.host(), RAFTCS_DIRECTORY_EXTENSION, &offered_),
        opening_(home_ == nullptr ? 0 : ++home_->openings) {}
  ~DirectoryInstance() { close(); }
  DirectoryInstance(const DirectoryInstance&) = delete;
  DirectoryInstance& operator=(const DirectoryInstance&) = delete;

  // If a checkpoint is to be restored, only the snapshot says which. So the engine opens then.
  raftcs_status_t create(const raftcs_sm_args_t* args) {
    if (place_.fs == nullptr)
      return fail({RAFTCS_ERR_UNSUPPORTED,
                   "a type with its own directory runs only as a decoupled service, and this one "
                   "is inline. Install the previous plugin file, and move the data to a new "
                   "service"});
    service_ = args->service;
    apply_version_ = args->apply_version;
    const files::Home* const origin = home_ != nullptr ? home_ : place_.read_only;
    return origin != nullptr && origin->at != files::Label{} ? RAFTCS_OK : open(nullptr);
  }
  static bool is_created() { return true; }

  template <class F>
  raftcs_status_t call(F&& run) {
    return change_state([&] { return note(run()); });
  }
  template <class F>
  raftcs_status_t query(F&& run) {
    const Status usable = check_usable();
    return usable.is_ok() ? note(run()) : fail(usable);
  }

  raftcs_status_t begin_snapshot(void** out);
  raftcs_status_t write(Frozen& frozen, const raftcs_writer_t* writer);
  void end(Frozen* frozen);
  raftcs_status_t restore(const raftcs_snapshot_info_t* info, const raftcs_reader_t* reader);
  uint64_t digest() { return sm_ == nullptr ? 0 : type_.digest(sm_); }

  const raftcs_sm_type_t& type() const { return type_; }
  void* sm() { return sm_; }
  const void* extension(const char* id) {
    if (sm_ == nullptr || std::strcmp(id, RAFTCS_SM_CHECKPOINT_EXTENSION) == 0) return nullptr;
    if (std::strcmp(id, rsm::kBesideExtension) == 0) return beside_ == nullptr ? nullptr : &beside_;
    if (std::strcmp(id, rsm::kReadableExtension) == 0)
      return static_cast<rsm::Readable*>(queries_.get());
    const void* const found = type_.extension(sm_, id);
    if (found == nullptr || std::strcmp(id, RAFTCS_SM_LEAP_EXTENSION) != 0) return found;
    // The caller has only the wrapper's handle, but the plugin's function needs the plugin's own.
    static constexpr raftcs_leap_functions_t kLeap{
        sizeof(raftcs_leap_functions_t), 0, [](void* sm, const raftcs_leap_t* to) {
          return static_cast<DirectoryInstance*>(sm)->leap(to);
        }};
    return &kLeap;
  }

 private:
  // Nothing undoes a call that fails or throws, so the instance then refuses all others.
  template <class F>
  raftcs_status_t change_state(F&& run) {
    if (const Status usable = check_usable(); !usable.is_ok()) return fail(usable);
    struct Change {
      DirectoryInstance& of;
      bool has_succeeded = false;
      ~Change() {
        if (!has_succeeded) of.give_up({RAFTCS_ERR_PLUGIN_FAILED, "an earlier call has failed"});
        if (of.queries_ != nullptr) of.queries_->end_change(has_succeeded);
      }
    } change{*this};
    if (queries_ != nullptr) queries_->begin_change();
    const raftcs_status_t status = run();
    change.has_succeeded = status == RAFTCS_OK;
    return status;
  }
  // Takes a status of the engine, on any thread. The node reads the marker after a failed call.
  raftcs_status_t note(raftcs_status_t status) const {
    if (status == RAFTCS_ERR_CORRUPT && home_ != nullptr)
      place_.root.set_engine_corrupt(*place_.fs, true);
    return status;
  }
  raftcs_status_t open(files::DirectoryReader* from);
  void close();
  raftcs_status_t restore_checkpoint(const files::CheckpointId& id);
  raftcs_status_t write_files(Frozen& frozen);

  raftcs_status_t leap(const raftcs_leap_t* to) {
    const auto* functions =
        static_cast<const raftcs_leap_functions_t*>(type_.extension(sm_, RAFTCS_SM_LEAP_EXTENSION));
    raftcs_status_t status = RAFTCS_OK;
    const raftcs_status_t called = call([&]() -> raftcs_status_t {
      status = functions->leap(sm_, to);
      return status == RAFTCS_ERR_UNSUPPORTED ? RAFTCS_OK : status;
    });
    return called == RAFTCS_OK ? status : called;
  }
  // A host without a home, such as raftcs-plugin-check, learns the reason only from the log.
  raftcs_status_t fail(const Status& why) const {
    if (home_ == nullptr)
      host_.get()->log(host_.get(), RAFTCS_LOG_ERROR, why.text().data(), why.text().size());
    return give(why);
  }
  void give_up(Status why) {
    const std::lock_guard lock(mutex_);
    if (trouble_.is_ok()) trouble_ = std::move(why);
  }
  Status check_usable() {
    if (sm_ == nullptr) return {RAFTCS_ERR_BAD_STATE, "its checkpoint has not been restored"};
    const std::lock_guard lock(mutex_);
    return trouble_;
  }
  raftcs_status_t lose(const Status& status) {
    if (home_ != nullptr && status.code() == RAFTCS_ERR_NOT_FOUND)
      home_->lost = files::Lost::absent;
    if (home_ != nullptr && status.code() == RAFTCS_ERR_CORRUPT) home_->lost = files::Lost::damaged;
    return fail({RAFTCS_ERR_PLUGIN_FAILED, "its directory: " + status.text()});
  }
  files::Progress progress() {
    return [this]() -> Status {
      if (home_ == nullptr) return Status::ok();
      if (home_->openings != opening_ ||
          (supervision_ != nullptr && supervision_->is_cancelled && supervision_->is_cancelled()))
        return {RAFTCS_ERR_CANCELLED, "the instance was discarded"};
      return Status::ok();
    };
  }

  const raftcs_sm_type_t& type_;
  const DirectoryPlace place_;
  files::Home* const home_;
  const rsm::Supervision* const supervision_;
  const LongCalls long_calls_;
  raftcs_directory_t offered_{sizeof(raftcs_directory_t), 0, nullptr};
  const HostWith host_;
  const uint64_t opening_;  // a checkpoint is cancelled once there is a newer instance
  std::string service_;
  uint32_t apply_version_ = 0;

  std::optional<files::DirectoryRoot::Instance> directory_;
  std::string data_path_;
  uint64_t drafts_ = 0;
  void* sm_ = nullptr;
  const raftcs_checkpoint_functions_t* checkpoints_ = nullptr;
  std::shared_ptr<SharedQueries> queries_;  // null without concurrent queries
  std::shared_ptr<rsm::Beside> beside_;     // the same object, as its base type

  std::mutex sealing_;  // guards sealer_
  std::optional<files::DirectorySealer> sealer_;
  std::mutex removing_;                    // guards ended_drafts_
  std::vector<std::string> ended_drafts_;  // that a disk error has left
  std::mutex mutex_;                       // guards trouble_, which a checkpoint's thread may set
  Status trouble_;
};

// --- the engine ---------------------------------------------------------------------------------

raftcs_status_t DirectoryInstance::open(files::DirectoryReader* from) {
  sys::FileSystem& fs = *place_.fs;
  const Status prepared = [&]() -> Status {
    RCS_ASSIGN(made, place_.root.create_instance(fs));
    data_path_ = directory_.emplace(std::move(made)).path + "/data";
    RCS_TRY(fs.create_directory(data_path_));
    sealer_.emplace(fs, place_.root);
    if (from == nullptr) {  // no file of an earlier instance is used
      place_.root.set_engine_corrupt(fs, false);
      return Status::ok();
    }
    const bool is_own = from->path().starts_with(place_.root.path + "/");
    RCS_TRY(from->fill(data_path_, is_own, [&, go_on = progress()] {
      if (home_ != nullptr) ++home_->activity->heartbeats;  // a long copy is not a stall
      return go_on();
    }));
    return is_own ? sealer_->remember(from->path(), from->manifest()) : Status::ok();
  }();
  if (!prepared.is_ok()) return lose(prepared);
  offered_.path = data_path_.c_str();
  const raftcs_sm_args_t args{sizeof args, apply_version_, service_.c_str()};
  void* made = nullptr;
  const raftcs_status_t status = note(type_.create(host_.get(), &args, &made));
  if (status != RAFTCS_OK) return status;
  if (made == nullptr) return fail({RAFTCS_ERR_PLUGIN_FAILED, "create gave no instance"});
  sm_ = made;
  checkpoints_ = static_cast<const raftcs_checkpoint_functions_t*>(
      type_.extension(sm_, RAFTCS_SM_CHECKPOINT_EXTENSION));
  if (checkpoints_ == nullptr || checkpoints_->struct_size < sizeof *checkpoints_ ||
      checkpoints_->write == nullptr) {
    close();
    return fail({RAFTCS_ERR_PLUGIN_ABI,
                 "a type with RAFTCS_SM_OWN_DIRECTORY needs RAFTCS_SM_CHECKPOINT_EXTENSION, with "
                 "its function write"});
  }
  if ((type_.flags & RAFTCS_SM_CONCURRENT_QUERY) != 0)
    beside_ = queries_ = std::make_shared<SharedQueries>(
        type_, sm_, [this](raftcs_status_t failure) { note(failure); });
  return RAFTCS_OK;
}

// In a home, the service's executor finds the unlocked directory, and has it deleted.
void DirectoryInstance::close() {
  if (queries_ != nullptr) queries_->end();
  beside_ = queries_ = nullptr;
  if (sm_ != nullptr) type_.destroy(std::exchange(sm_, nullptr));
  if (directory_ && home_ == nullptr) (void)files::remove_tree(*place_.fs, directory_->path);
  directory_.reset();
}

// --- checkpoints --------------------------------------------------------------------------------

raftcs_status_t DirectoryInstance::write_files(Frozen& frozen) {
  const std::string directory = files::files_in(frozen.draft);
  const raftcs_status_t status = checkpoints_->write(sm_, frozen.of_plugin, directory.c_str());
  if (status != RAFTCS_OK) return note(status);
  Result<files::CopyList> list = sealer_->scan(frozen.draft, type_.snapshot_version_write);
  if (!list) return fail(list.status());
  frozen.list = std::move(*list);
  if (std::exchange(frozen.is_open, false)) type_.snapshot_end(sm_, frozen.of_plugin);
  return RAFTCS_OK;
}

raftcs_status_t DirectoryInstance::begin_snapshot(void** out) {
  if (const Status usable = check_usable(); !usable.is_ok()) return fail(usable);
  const auto ender = [this](Frozen* unfinished) { end(unfinished); };
  std::unique_ptr<Frozen, decltype(ender)> frozen(new Frozen, ender);
  frozen->draft = directory_->path + "/next-" + std::to_string(++drafts_);
  frozen->index = home_ == nullptr ? 0 : home_->begin_snapshot().index;
  for (const std::string& path : {frozen->draft, files::files_in(frozen->draft)})
    if (const Status made = place_.fs->create_directory(path); !made.is_ok()) return fail(made);
  if (type_.snapshot_begin != nullptr) {
    const raftcs_status_t begun = type_.snapshot_begin(sm_, &frozen->of_plugin);
    if (begun != RAFTCS_OK) return note(begun);
    frozen->is_open = true;
  }
  if ((type_.flags & RAFTCS_SM_CONCURRENT_SNAPSHOT) == 0)
    if (const raftcs_status_t written = write_files(*frozen); written != RAFTCS_OK) return written;
  *out = frozen.release();
  return RAFTCS_OK;
}

raftcs_status_t DirectoryInstance::write(Frozen& frozen, const raftcs_writer_t* writer) {
  if (!frozen.list)
    if (const raftcs_status_t written = write_files(frozen); written != RAFTCS_OK) return written;
  const std::lock_guard lock(sealing_);
  const Result<files::Manifest> sealed =
      sealer_->seal(frozen.draft, *frozen.list, frozen.index, progress());
  if (sealed.status().code() == RAFTCS_ERR_IO)
    give_up({RAFTCS_ERR_PLUGIN_FAILED, "its directory: " + sealed.status().text()});
  if (!sealed) return fail(sealed.status());
  // An interrupted transfer is of no use to a replica that takes checkpoints again. But this
  // instance may have been discarded for a new transfer during the syncs.
  if (const Result<bool> has = place_.fs->exists(place_.root.incoming());
      has && *has && progress()().is_ok())
    place_.root.discard(*place_.fs, place_.root.incoming());
  const Bytes reference = encode(reference_to(place_, frozen.index, *sealed));
  return writer->write(writer, reference.data(), reference.size());
}

void DirectoryInstance::end(Frozen* frozen) {
  const std::unique_ptr<Frozen> owned(frozen);
  if (frozen->is_open) type_.snapshot_end(sm_, frozen->of_plugin);
  // A draft is gone if it became a checkpoint. Any other would keep its linked files on the disk.
  const std::lock_guard lock(removing_);
  ended_drafts_.push_back(frozen->draft);
  std::erase_if(ended_drafts_, [this](const std::string& draft) {
    return files::remove_tree(*place_.fs, draft).is_ok();
  });
}

raftcs_status_t DirectoryInstance::restore_checkpoint(const files::CheckpointId& id) {
  close();
  auto reader = files::DirectoryReader::open(*place_.fs, place_.root, id);
  if (reader.status().code() == RAFTCS_ERR_NOT_FOUND && place_.read_only != nullptr)
    reader = files::DirectoryReader::open(*place_.fs,
                                          files::DirectoryRoot::of(place_.read_only->where), id);
  return reader ? open(reader->get()) : lose(reader.status());
}

raftcs_status_t DirectoryInstance::restore(const raftcs_snapshot_info_t* info,
                                           const raftcs_reader_t* reader) {
  raftcs_status_t status = RAFTCS_OK;
  const Bytes beginning = read_bytes(reader, kReferenceBytes + 1, &status);
  if (status != RAFTCS_OK) return status;
  if (const auto reference = directory_reference(beginning))
    return beginning.size() == kReferenceBytes
               ? restore_checkpoint(reference->id)
               : fail({RAFTCS_ERR_CORRUPT, "the snapshot has trailing data"});
  if (digest_of_files(beginning))
    return fail({RAFTCS_ERR_UNSUPPORTED,
                 "the service has state files, which a type with its own directory cannot read. "
                 "Install the previous plugin file, and move the data to a new service"});
  if (type_.restore == nullptr || info->snapshot_version >= type_.snapshot_version_write)
    return fail({RAFTCS_ERR_CORRUPT,
                 "the snapshot is a stream. To migrate it, a type with its own directory needs "
                 "restore, and a higher snapshot version than " +
                     std::to_string(info->snapshot_version)});
  if (sm_ == nullptr)
    if (const raftcs_status_t opened = open(nullptr); opened != RAFTCS_OK) return opened;
  // Here CORRUPT is about the stream, not the directory.
  return change_state([&] { return restore_from(type_, sm_, info, beginning, reader); });
}

}  // namespace

Bytes encode(const DirectoryReference& reference) {
  ByteWriter out;
  out.u32(kReferenceMagic);
  out.u64(reference.id.index);
  out.u64(reference.id.manifest);
  out.u64(reference.bytes);
  const uint64_t copied_kib = (reference.copied_bytes + 1023) >> 10;
  out.u32(static_cast<uint32_t>(std::min<uint64_t>(copied_kib, UINT32_MAX)));
  return out.take_bytes();
}

std::optional<DirectoryReference> directory_reference(const Bytes& beginning) {
  ByteReader in(beginning);
  const uint32_t magic = in.u32();
  DirectoryReference reference;
  reference.id.index = in.u64();
  reference.id.manifest = in.u64();
  reference.bytes = in.u64();
  reference.copied_bytes = uint64_t{in.u32()} << 10;
  if (in.failed() || magic != kReferenceMagic || reference.id.manifest == 0) return std::nullopt;
  return reference;
}

Result<const raftcs_sm_type_t*> with_directory(const raftcs_sm_type_t* type) {
  return WrappedType<DirectoryInstance>::of(type, RAFTCS_SM_CONCURRENT_SNAPSHOT,
                                            "their own directory");
}

}  // namespace raftcs::plugin
