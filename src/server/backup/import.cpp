// import.cpp: see import.hpp.
#include "server/backup/import.hpp"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "checkpoints/directory_sealer.hpp"
#include "plugin/descriptor.hpp"
#include "server/backup/import_source.hpp"
#include "server/backup/prefilled_directory.hpp"
#include "server/decoupled/service_home.hpp"
#include "server/services/services.hpp"
#include "storage/identity_file.hpp"
#include "storage/record.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kImportMarkerBytesMax = 64 << 10;
constexpr ServiceNum kImportedService{1};
constexpr Term kImportTerm{1};
constexpr Index kLevelIndex{1}, kCreationIndex{2};  // the temporary checkpoint has the first

// Stands in for the service's type, to produce the snapshot of a service whose state is a given
// checkpoint. No call reaches it, because a new cluster has neither sessions nor commands.
class ReferenceType final : public rsm::TypeSource {
 public:
  ReferenceType(const raftcs_sm_type_t& real, const plugin::DirectoryReference& reference)
      : reference_(plugin::encode(reference)) {
    host_.struct_size = sizeof host_;
    host_.ctx = &reference_;
    type_.struct_size = sizeof type_;
    type_.flags = RAFTCS_SM_OWN_DIRECTORY | RAFTCS_SM_CONCURRENT_SNAPSHOT;
    type_.id = real.id;
    type_.snapshot_version_read_min = type_.snapshot_version_write = real.snapshot_version_write;
    type_.apply_version_min = real.apply_version_min;
    type_.apply_version_max = real.apply_version_max;
    type_.create = [](const raftcs_host_t* host, const raftcs_sm_args_t*, void** out) {
      *out = host->ctx;
      return raftcs_status_t{RAFTCS_OK};
    };
    type_.destroy = [](void*) {};
    type_.snapshot_begin = [](void* sm, void** out) {
      *out = sm;
      return raftcs_status_t{RAFTCS_OK};
    };
    type_.snapshot_write = [](void* sm, void*, const raftcs_writer_t* writer) {
      const Bytes& bytes = *static_cast<const Bytes*>(sm);
      return writer->write(writer, bytes.data(), bytes.size());
    };
    type_.snapshot_end = [](void*, void*) {};
  }
  const raftcs_sm_type_t* find(const std::string&) override { return &type_; }
  const raftcs_host_t* host() override { return &host_; }

 private:
  Bytes reference_;
  raftcs_host_t host_{};
  raftcs_sm_type_t type_{};
};

Result<Bytes> snapshot_bytes_of(rsm::Machine& machine) {
  RCS_ASSIGN(snapshot, machine.begin_snapshot());
  ByteWriter out;
  RCS_TRY(snapshot->write([&](const void* data, size_t size) {
    out.raw(data, size);
    return true;
  }));
  return out.take_bytes();
}

// The whole state of the new cluster, and the files that it references.
class Importer {
 public:
  Importer(sys::FileSystem& fs, const Options& options, rsm::TypeSource& types)
      : fs_(fs),
        options_(options),
        types_(types),
        root_(files::DirectoryRoot::of(files_of(options.data_dir, kImportedService))),
        cluster_(types, {}) {}

  Status create_service();  // only in memory
  Status fill(const ImportSource& source, const storage::Identity& identity);

 private:
  Status apply(Index index, const rsm::Op& op);
  Result<plugin::DirectoryReference> copy(const ImportSource& source);
  Result<Bytes> first_checkpoint(const plugin::DirectoryReference& copied);
  Status write_node_snapshot(storage::DataDir& dir, const storage::Identity& identity);

  sys::FileSystem& fs_;
  const Options& options_;
  rsm::TypeSource& types_;
  const files::DirectoryRoot root_;
  rsm::Machine cluster_;
  const raftcs_sm_type_t* type_ = nullptr;
};

Status Importer::apply(Index index, const rsm::Op& op) {
  rsm::OpsWriter ops;
  ops.add(op);
  rsm::ApplyOutput out;
  return cluster_.apply({index, kImportTerm, raft::EntryType::ops, LogTime(), ops.take()}, &out);
}

Status Importer::create_service() {
  const Import& import = options_.import;
  RCS_TRY(check_service_name(import.service));
  type_ = types_.find(import.type);
  if (type_ == nullptr) {
    const std::string why = types_.why_none(import.type);
    return {RAFTCS_ERR_PLUGIN_LOAD,
            "the type '" + import.type + "' is not available: " +
                (why.empty() ? "no plugin offers it. Check server.plugins" : why)};
  }
  if ((type_->flags & RAFTCS_SM_OWN_DIRECTORY) == 0)
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "the type '" + import.type + "' has no directory of its own (RAFTCS_SM_OWN_DIRECTORY)"};
  rsm::CreateService op{import.service, import.type, type_->apply_version_max, true, true};
  RCS_TRY(cluster_.try_service(&op));
  const auto declared = plugin::capabilities_of(*type_, types_.origin(import.type).version);
  if (declared != rsm::ServiceCapabilities()) op.capabilities = declared;
  RCS_TRY(apply(kLevelIndex, rsm::RaiseLevel{rsm::kLevelMax}));
  return apply(kCreationIndex, op);
}

Result<plugin::DirectoryReference> Importer::copy(const ImportSource& source) {
  const std::string draft = root_.incoming();
  const std::string& into = options_.import.into;
  const std::string target = files::files_in(draft) + (into.empty() ? "" : "/" + into);
  RCS_TRY(fs_.make_directories(target));
  RCS_TRY(source.copy_to(target));
  files::DirectorySealer sealer(fs_, root_);
  RCS_ASSIGN(list, sealer.scan(draft, type_->snapshot_version_write));
  for (files::CopyList::File& file : list.files)
    if (file.kind == files::FileKind::copied) file.kind = files::FileKind::linked;
  RCS_ASSIGN(sealed,
             sealer.seal(draft, std::move(list), kLevelIndex.value, [] { return Status::ok(); }));
  return plugin::DirectoryReference{files::id_of(kLevelIndex.value, sealed.list),
                                    files::bytes_of(sealed.list)};
}

Result<Bytes> Importer::first_checkpoint(const plugin::DirectoryReference& copied) {
  ReferenceType stand_in(*type_, copied);
  rsm::Machine referencing(stand_in, {}, true);
  rsm::ApplyOutput out;
  const rsm::Beginning beginning = cluster_.beginnings().at(0);
  for (const raft::Entry& entry : beginning.work) RCS_TRY(referencing.apply(entry, &out));
  RCS_ASSIGN(state, snapshot_bytes_of(referencing));

  ServiceHome home(types_, fs_, options_.data_dir, kImportedService, {});
  home.home().at = {copied.id.index, 0};
  rsm::Machine service(home, {}, true);
  RCS_TRY(service.restore([&, at = size_t{0}](void* to, size_t size) mutable -> Result<size_t> {
    const size_t n = std::min(size, state.size() - at);
    std::copy_n(state.data() + at, n, static_cast<uint8_t*>(to));
    at += n;
    return n;
  }));
  // The engine may have changed any of these files, and must now be their only owner.
  RCS_TRY(files::remove_tree(fs_, root_.checkpoint(copied.id)));
  RCS_TRY(home.note_library());
  home.home().next = {kCreationIndex.value, 0};
  return snapshot_bytes_of(service);
}

Status Importer::write_node_snapshot(storage::DataDir& dir, const storage::Identity& identity) {
  raft::SnapshotMeta meta;
  meta.index = kCreationIndex;
  meta.term = kImportTerm;
  raft::Member& self = meta.membership.members.emplace_back();
  self.id = identity.node;
  self.incarnation = identity.incarnation;
  self.peer_address = options_.peer_advertise;
  self.client_address = options_.client_advertise;
  RCS_ASSIGN(state, snapshot_bytes_of(cluster_));
  RCS_ASSIGN(writer, dir.begin_snapshot(meta));
  RCS_TRY(writer->write(state.data(), state.size()));
  RCS_ASSIGN(published, writer->publish());
  storage::WriteBatch begin;
  begin.hard_state = {kImportTerm, NodeId()};
  begin.reset_log = published;
  return dir.write(begin);
}

Status Importer::fill(const ImportSource& source, const storage::Identity& identity) {
  storage::Options storage_options;
  storage_options.segment_bytes = options_.segment_bytes;
  storage_options.bounds = options_.storage_bounds;
  RCS_ASSIGN(dir, storage::DataDir::open(fs_, options_.data_dir, storage_options, nullptr));
  RCS_ASSIGN(copied, copy(source));
  Result<Bytes> checkpoint = first_checkpoint(copied);
  RCS_TRY(checkpoint.status().with_context("the plugin does not accept the data"));
  if (root_.discard_dead_instances(fs_)) (void)root_.empty_trash(fs_, nullptr);
  cluster_.advance(kImportedService, kCreationIndex, std::move(*checkpoint));
  return write_node_snapshot(*dir, identity);
}

Status check_outside_source(const Options& options) {
  std::error_code error;
  const auto real = [&](const std::string& path) {
    return (std::filesystem::weakly_canonical(path, error) / "").string();
  };
  if (!real(options.data_dir).starts_with(real(options.import.source)) || error) return {};
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "the data directory is inside the database, which must not change. Give another one"};
}

std::string describe_import(const Import& import) {
  return import.source + " as service '" + import.service + "' (" + import.type + ")" +
         (import.into.empty() ? "" : ", into " + import.into + "/");
}

// The source is not read again: it may have been deleted since.
Status check_same_import(sys::FileSystem& fs, const Options& options) {
  RCS_ASSIGN(marker,
             storage::read_small_file(fs, storage::join_path(options.data_dir, kImportedName),
                                      kImportMarkerBytesMax));
  if (marker.view() == describe_import(options.import)) return Status::ok();
  return {RAFTCS_ERR_BAD_STATE, "the data directory '" + options.data_dir +
                                    "' began with another import, of " +
                                    std::string(marker.view()) +
                                    ": nothing was changed. Remove server.import to keep its data, "
                                    "or give an empty directory"};
}

Status run_import(sys::FileSystem& fs, const Options& options, rsm::TypeSource& types,
                  sys::RandomSource& random, const std::function<void(const std::string&)>& log) {
  const PrefilledDirectory target(fs, options.data_dir, kImportingName, kImportedName);
  RCS_ASSIGN(found, target.examine());
  if (found.state == PrefilledDirectory::State::finished) {
    RCS_TRY(check_same_import(fs, options));
    log("server.import completed at an earlier start; remove the setting");
    return Status::ok();
  }
  if (found.state == PrefilledDirectory::State::other)
    return {RAFTCS_ERR_BAD_STATE,
            "the data directory '" + options.data_dir + "' is not empty, it holds " + found.file +
                ": nothing was changed. Give an empty one, or remove server.import to keep the "
                "existing data"};
  const std::string description = describe_import(options.import);
  if (!options.join_cluster.is_zero())
    return target.finish_as_member(Bytes::copy(description), options, random.uuid());
  Importer importer(fs, options, types);
  RCS_TRY(importer.create_service());
  RCS_ASSIGN(source, ImportSource::open(fs, options.import.source));
  RCS_TRY(check_outside_source(options));
  storage::Identity identity;
  identity.cluster = random.uuid();
  identity.node = options.id;
  identity.incarnation = random.uuid();
  log("importing " + description + ": " + std::to_string(source.bytes()) + " bytes");
  RCS_TRY(target.begin(Bytes::copy(description), identity));
  if (Status filled = importer.fill(source, identity); !filled.is_ok()) {
    (void)target.abandon();  // if this fails, the marker stays
    return filled;
  }
  RCS_TRY(target.finish());
  log("imported " + description + "; this is cluster " + identity.cluster.hex());
  return Status::ok();
}

}  // namespace

Status import_if_asked(sys::FileSystem& fs, const Options& options, rsm::TypeSource& types,
                       sys::RandomSource& random,
                       const std::function<void(const std::string& line)>& log) {
  if (!options.import.source.empty())
    return run_import(fs, options, types, random, log)
        .with_context("cannot import " + options.import.source);
  RCS_ASSIGN(is_begun, fs.exists(storage::join_path(options.data_dir, kImportingName)));
  if (!is_begun) return Status::ok();
  return {RAFTCS_ERR_BAD_STATE,
          "an import into the data directory '" + options.data_dir +
              "' was interrupted: give server.import again, or an empty directory"};
}

}  // namespace raftcs::server
