// backup_sender.cpp: see backup_sender.hpp.
#include "server/backup/backup_sender.hpp"

#include <algorithm>

#include "base/base64.hpp"
#include "server/core/admin_json.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kOpenedMax = 16;                // snapshots that backups may read concurrently
constexpr size_t kAttributesBytesMax = 3 << 20;  // the head still fits a backup and a reply

Status past_the_end() {
  return {RAFTCS_ERR_INVALID_ARGUMENT, "the offset is past the end of the backup"};
}

// Builds the JSON by hand, because the JSON library would scan every byte again.
void put_part(const BackupRead& job, const Bytes& data, bool is_last, BackupPart* out) {
  if (is_last) out->step = BackupPart::Step::last;
  out->json = "{\"last\":" + std::string(is_last ? "true" : "false");
  if (job.is_raw)
    out->json.append("}\n").append(data.view());
  else
    out->json.append(",\"data\":\"").append(to_base64(data)).append("\"}");
}

}  // namespace

BackupPart BackupSender::read(const BackupRead& job) {
  BackupPart part = read_once(job);
  if (!part.unreadable) return part;
  files_.close();  // a repair may have replaced the files
  return read_once(job);
}

BackupPart BackupSender::read_once(const BackupRead& job) {
  BackupPart part;
  part.token = job.token;
  part.reader = job.reader;
  if (job.bytes_max == 0) part.step = BackupPart::Step::first;
  if (job.releases)
    put_part(job, {}, true, &part);
  else if (job.service)
    part.status = read_service(job, &part);
  else
    part.status = job.index ? read_part(job, &part) : begin(job, &part);
  // Only an export reads a checkpoint that the client chose, and that need not exist.
  if (job.service && part.status.code() != RAFTCS_ERR_CORRUPT) part.unreadable = {};
  if (job.service && part.status.code() == RAFTCS_ERR_NOT_FOUND) part.files.clear();
  return part;
}

std::map<ServiceNum, Index> BackupSender::files_of(Index snapshot) {
  std::map<ServiceNum, Index> states;
  if (const auto opened = open(snapshot))
    for (const ServiceFiles& each : (*opened)->files) states[each.service] = each.at;
  return states;
}

auto BackupSender::open(Index snapshot) -> Result<Opened*> {
  const std::optional<raft::SnapshotMeta> latest = dir_.latest_snapshot();
  if (const auto known = opened_.find(snapshot); known != opened_.end()) {
    if (!latest || latest->index != snapshot || latest->checksum == known->second.checksum)
      return &known->second;
    opened_.erase(known);
  }
  RCS_ASSIGN(reader, dir_.open_snapshot(snapshot));
  RCS_ASSIGN(contents, rsm::contents_of_snapshot(
                           [&](void* out, size_t size) { return reader->read(out, size); }));
  Opened opened{reader->meta().size, files_named_in(contents)};
  for (const auto& service : contents.services) opened.services.push_back(service.num);
  opened.checksum = reader->meta().checksum;
  if (opened_.size() == kOpenedMax) opened_.erase(opened_.begin());
  return &(opened_[snapshot] = std::move(opened));
}

auto BackupSender::open_with_files(Index snapshot, files::ListFormat format, BackupPart* out)
    -> Result<const Opened*> {
  RCS_ASSIGN(opened, open(snapshot));
  for (const ServiceFiles& each : opened->files) out->files[each.service] = each.at;
  if (opened->streams.contains(format)) return opened;
  Streams streams;
  for (const ServiceFiles& each : opened->files) {
    out->unreadable = each.service;
    RCS_ASSIGN(reader, files_.reader_of(each.service, each.id()));
    files::CopyList list = reader->list().in_format(format);
    if (list.digest != each.list.digest)
      return Status(RAFTCS_ERR_CORRUPT, "the state files of service " + to_string(each.service) +
                                            " are not those of the snapshot at entry " +
                                            to_string(snapshot));
    streams.bytes += streams.layouts.emplace_back(list).bytes();
    streams.files.push_back({each.service, each.at, std::move(list)});
  }
  out->unreadable = {};
  opened->streams[format] = std::move(streams);
  return opened;
}

Status BackupSender::add_libraries(const BackupRead& job, const Opened& opened,
                                   storage::BackedUpFiles* files) {
  // For services whose first command is in the archived log after this backup.
  if (plugin::names_library(job.engine_plugin))
    files->libraries.push_back({0, UINT32_MAX, job.engine_plugin});
  for (const ServiceNum service : opened.services) {
    RCS_ASSIGN(record, files_.library_record(service));
    if (record)
      files->libraries.push_back({service.value, record->apply_version_max, record->version});
  }
  return Status::ok();
}

Status BackupSender::begin(const BackupRead& job, BackupPart* out) {
  const std::optional<raft::SnapshotMeta> latest = dir_.latest_snapshot();
  if (!latest)
    return {RAFTCS_ERR_NOT_FOUND, "this node has no snapshot yet: ask for the verb snapshot first"};
  RCS_TRY(dir_.read_snapshot_chunk(latest->index, 0, 0).status());  // keeps it open
  RCS_ASSIGN(opened, open_with_files(latest->index, job.format, out));
  const Streams& streams = opened->streams.at(job.format);
  storage::BackedUpFiles files{encode(streams.files), streams.bytes};
  if (job.with_libraries) RCS_TRY(add_libraries(job, *opened, &files));
  const bool is_extended = job.format == files::ListFormat::extended;
  if (files.list.size() > storage::kBackedUpListBytesMax + (is_extended ? kAttributesBytesMax : 0))
    return {RAFTCS_ERR_RESOURCE_LIMIT, "the names of all state files are too long for a backup"};
  out->json = text_of(
      nlohmann::json{{"index", latest->index.value},
                     {"term", latest->term.value},
                     {"cluster", job.origin.cluster.hex()},
                     {"size", latest->size + files.bytes},
                     {"extended", is_extended},
                     {"head", to_base64(storage::encode_backup_head(job.origin, *latest, files))}});
  return Status::ok();
}

// A part spans files, because each one costs a round trip.
Result<Bytes> BackupSender::read_files(const Streams& streams, uint64_t offset, uint64_t bytes_max,
                                       BackupPart* out) {
  for (size_t i = 0; i < streams.files.size(); offset -= streams.layouts[i++].bytes()) {
    const files::StreamLayout& layout = streams.layouts[i];
    if (offset >= layout.bytes()) continue;
    out->unreadable = streams.files[i].service;
    RCS_ASSIGN(reader, files_.reader_of(streams.files[i].service, streams.files[i].id()));
    std::vector<uint8_t> data(std::min(bytes_max, layout.bytes() - offset));
    for (size_t done = 0; done < data.size();) {
      RCS_ASSIGN(n, layout.read(*reader, offset + done, data.data() + done, data.size() - done));
      if (n == 0) return Status(RAFTCS_ERR_CORRUPT, "a state file is shorter than its list says");
      done += n;
    }
    out->unreadable = {};
    return Bytes::adopt(std::move(data));
  }
  return past_the_end();
}

Status BackupSender::read_service(const BackupRead& job, BackupPart* out) {
  ServiceFiles one{job.service, job.index, {}};
  out->files[one.service] = one.at;
  out->unreadable = one.service;
  RCS_ASSIGN(reader, files_.reader_of(one.service, one.id()));
  one.list = reader->list();
  if (job.bytes_max > 0) {  // it ends with its file, so another file's corruption is no gap in it
    const files::StreamLayout layout(one.list);
    if (job.offset >= layout.bytes()) return past_the_end();
    std::vector<uint8_t> data(job.bytes_max);
    RCS_ASSIGN(n, layout.read(*reader, job.offset, data.data(), data.size()));
    data.resize(n);
    out->unreadable = {};
    put_part(job, Bytes::adopt(std::move(data)), job.offset + n == layout.bytes(), out);
    return Status::ok();
  }
  nlohmann::json list = nlohmann::json::array();
  for (const files::CopyList::File& file : one.list.files)
    list.push_back({{"name", file.name}, {"bytes", file.size}});
  out->json = text_of(nlohmann::json{{"index", job.index.value}, {"files", std::move(list)}});
  return Status::ok();
}

Status BackupSender::read_part(const BackupRead& job, BackupPart* out) {
  RCS_ASSIGN(opened, open_with_files(job.index, job.format, out));
  const Streams& streams = opened->streams.at(job.format);
  const uint64_t all = opened->bytes + streams.bytes;
  Bytes data;
  if (job.offset < opened->bytes || all == opened->bytes) {
    RCS_ASSIGN(chunk, dir_.read_snapshot_chunk(job.index, job.offset, job.bytes_max));
    data = std::move(chunk.data);
  } else {
    RCS_ASSIGN(part, read_files(streams, job.offset - opened->bytes, job.bytes_max, out));
    data = std::move(part);
  }
  put_part(job, data, job.offset + data.size() == all, out);
  return Status::ok();
}

}  // namespace raftcs::server
