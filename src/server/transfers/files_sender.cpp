// files_sender.cpp: see files_sender.hpp.
#include "server/transfers/files_sender.hpp"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "checkpoints/directory_root.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kOpenMax = 4;  // open services; each holds a descriptor per file
constexpr uint64_t kTrashBytesPerJob = 128 << 20;

}  // namespace

void FilesSender::remove_dead_trials() {
  const auto root = files::DirectoryRoot::of(files_of(directory_, {}));
  if (root.discard_dead_instances(fs_)) (void)root.empty_trash(fs_, nullptr);
}

bool FilesSender::has_any() const {
  const auto names = fs_.list(directory_);
  return names && std::any_of(names->begin(), names->end(), [](const std::string& name) {
           return name.starts_with(files::kStateFiles);
         });
}

// Service numbers only grow, so a concurrently created service has a higher one than `last`, and
// keeps its files.
FilesSwept FilesSender::sweep(const std::set<ServiceNum>& there, ServiceNum last) {
  close();
  if (!last) return FilesSwept::done;
  const auto names = fs_.list(directory_);
  if (!names) return FilesSwept::failed;
  FilesSwept swept = FilesSwept::done;
  for (const std::string& name : *names) {
    if (!name.starts_with(files::kStateFiles)) continue;
    const ServiceNum service(
        std::strtoull(name.c_str() + std::strlen(files::kStateFiles), nullptr, 10));
    // Trials use this number, and a restore leaves a record there for later services.
    if (!service && (files::is_directory_root(name) || there.empty())) continue;
    if (service > last || there.contains(service)) continue;
    if (!files::remove_entry(fs_, directory_, name).is_ok()) swept = FilesSwept::failed;
  }
  return swept;
}

// The thread also serves transfers, which must not time out meanwhile.
FilesSwept FilesSender::empty_trash() {
  const auto names = fs_.list(directory_);
  if (!names) return FilesSwept::failed;
  FilesSwept swept = FilesSwept::done;
  uint64_t budget_bytes = kTrashBytesPerJob;
  for (const std::string& name : *names) {
    if (!files::is_directory_root(name)) continue;
    const files::DirectoryRoot root{directory_ + "/" + name};
    if (!root.empty_trash(fs_, &budget_bytes).is_ok()) swept = FilesSwept::failed;
  }
  for (Readers* readers : {&sent_, &scrubbed_})  // a deleted file takes space while it is open
    std::erase_if(readers->open, [](const auto& each) {
      return each.second.id.kind() == files::CheckpointKind::directory;
    });
  return budget_bytes == 0 ? FilesSwept::has_more_trash : swept;
}

Result<files::CheckpointReader*> FilesSender::reader_of(Readers& readers, ServiceNum service,
                                                        const files::CheckpointId& id) {
  Open& open = readers.open[service];
  open.used = ++uses_;
  if (open.reader == nullptr || open.id != id) {
    open.reader.reset();
    open.id = id;
    auto reader = files::open_checkpoint(readers.fs, files_of(directory_, service), id);
    if (!reader) {
      readers.open.erase(service);
      return reader.status();
    }
    open.reader = std::move(*reader);
  }
  if (readers.open.size() > kOpenMax)
    readers.open.erase(
        std::ranges::min_element(readers.open, {}, [](auto& each) { return each.second.used; }));
  return readers.open.at(service).reader.get();
}

Result<files::CheckpointReader*> FilesSender::reopen(ServiceNum service,
                                                     const files::CheckpointId& id) {
  sent_.open.erase(service);
  return reader_of(service, id);
}

Status FilesSender::answer(const FilesRead& job, FilesWereRead* done) {
  RCS_ASSIGN(reader, reader_of(job.service, job.id));
  done->bytes_all = reader->bytes_all();
  if (job.ask.empty()) {
    done->data = files::encode(reader->list().in_format(job.format));
    return Status::ok();
  }
  RCS_ASSIGN(part, reader->answer(job.ask, job.bytes_max));
  done->bytes_done = part.bytes_done;
  done->data = std::move(part.data);
  return Status::ok();
}

FilesScrubbed FilesSender::scrub(const FilesScrub& job) {
  FilesScrubbed done = scrub_slice(job);
  const bool is_corrupt = done.status.code() == RAFTCS_ERR_CORRUPT;
  if (is_corrupt || (job.is_check && done.is_over))
    files::store_of(job.id.kind(), fs_, files_of(directory_, job.service))->set_suspect(is_corrupt);
  return done;
}

// Pages that were merged since the store was opened look corrupt, so the files are reopened before
// corruption is reported.
FilesScrubbed FilesSender::scrub_slice(const FilesScrub& job) {
  FilesScrubbed done;
  done.next = job;
  std::map<ServiceNum, Open>& open = scrubbed_.open;
  // Only opening reads meta, the hashes and the layers' tables, so each pass opens the files.
  if (job.cursor.file == 0 && job.cursor.offset == 0) open.erase(job.service);
  for (bool is_new = !open.contains(job.service) || open.at(job.service).id != job.id;;) {
    const auto reader = reader_of(scrubbed_, job.service, job.id);
    done.status = reader ? read_again(**reader, &done) : reader.status();
    const bool is_corrupt = done.status.code() == RAFTCS_ERR_CORRUPT;
    // A merged layer takes space while it is open, and a repair replaces files.
    if (done.is_over || is_corrupt) open.erase(job.service);
    if (!is_corrupt || std::exchange(is_new, true)) return done;
  }
}

Status FilesSender::read_again(files::CheckpointReader& reader, FilesScrubbed* done) {
  while (done->bytes < done->next.bytes && !done->is_over) {
    RCS_ASSIGN(bytes, reader.verify_next(&done->next.cursor));
    done->bytes += files::pages_of(bytes) * files::kPageBytes;  // the disk reads no less
    done->is_over = bytes == 0;
  }
  return Status::ok();
}

FilesWereRead FilesSender::read(const FilesRead& job) {
  FilesWereRead done;
  done.token = job.token;
  done.status = answer(job, &done);
  if (done.status.code() != RAFTCS_ERR_CORRUPT) return done;
  sent_.open.erase(job.service);  // a repair may have replaced the files
  done.status = answer(job, &done);
  return done;
}

}  // namespace raftcs::server
