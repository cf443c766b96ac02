// files_sender.cpp: see files_sender.hpp.
#include "server/transfers/files_sender.hpp"

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "checkpoints/directory/directory_root.hpp"
#include "server/decoupled/service_home.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kOpenMax = 4;  // open services; each holds a descriptor per file
constexpr uint64_t kTrashBytesPerJob = 128 << 20;

}  // namespace

void FilesSender::remove_dead_trials() {
  const auto root = files::DirectoryRoot::of(files_of(directory_, {}));
  if (root.discard_dead_instances(fs_)) root.empty_trash(fs_, nullptr);
}

bool FilesSender::has_any() const {
  const auto names = fs_.list(directory_);
  return names && std::any_of(names->begin(), names->end(), [](const std::string& name) {
           return name.starts_with(files::kStateFiles);
         });
}

// Service numbers only grow, so a concurrently created service has a higher one than `last`, and
// keeps its files.
void FilesSender::sweep(const std::set<ServiceNum>& there, ServiceNum last) {
  close();
  if (!last) return;
  const auto names = fs_.list(directory_);
  if (!names) return;
  for (const std::string& name : *names) {
    if (!name.starts_with(files::kStateFiles)) continue;
    const ServiceNum service(
        std::strtoull(name.c_str() + std::strlen(files::kStateFiles), nullptr, 10));
    // Trials use this number, and a restore leaves a record there for later services.
    if (!service && (files::is_directory_root(name) || there.empty())) continue;
    if (service <= last && !there.contains(service))
      (void)files::remove_entry(fs_, directory_, name);
  }
}

// The thread also serves transfers, which must not time out meanwhile.
bool FilesSender::empty_trash() {
  const auto names = fs_.list(directory_);
  if (!names) return false;
  uint64_t budget_bytes = kTrashBytesPerJob;
  for (const std::string& name : *names)
    if (files::is_directory_root(name))
      files::DirectoryRoot{directory_ + "/" + name}.empty_trash(fs_, &budget_bytes);
  std::erase_if(open_, [](const auto& each) { return each.second.id.manifest != 0; });
  return budget_bytes == 0;
}

Result<files::CheckpointReader*> FilesSender::reader_of(ServiceNum service,
                                                        const files::CheckpointId& id) {
  Open& open = open_[service];
  open.used = ++uses_;
  if (open.reader == nullptr || open.id != id) {
    open.reader.reset();
    open.id = id;
    auto reader = files::open_checkpoint(fs_, files_of(directory_, service), id);
    if (!reader) {
      open_.erase(service);
      return reader.status();
    }
    open.reader = std::move(*reader);
  }
  if (open_.size() > kOpenMax)
    open_.erase(std::min_element(open_.begin(), open_.end(), [](const auto& a, const auto& b) {
      return a.second.used < b.second.used;
    }));
  return open_.at(service).reader.get();
}

Result<files::CheckpointReader*> FilesSender::reopen(ServiceNum service,
                                                     const files::CheckpointId& id) {
  open_.erase(service);
  return reader_of(service, id);
}

Status FilesSender::answer(const FilesRead& job, FilesWereRead* done) {
  RCS_ASSIGN(reader, reader_of(job.service, {job.at.value, job.manifest}));
  done->bytes_all = files::bytes_before(reader->list(), UINT32_MAX, 0);
  if (job.ask.empty()) {
    done->data = files::encode(reader->list());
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
  if (job.manifest != 0 && (is_corrupt || (job.is_check && done.is_over)))
    files::DirectoryRoot::of(files_of(directory_, job.service)).set_suspect(fs_, is_corrupt);
  return done;
}

// Pages that were merged since the store was opened look corrupt, so the files are reopened before
// corruption is reported.
FilesScrubbed FilesSender::scrub_slice(const FilesScrub& job) {
  FilesScrubbed done;
  done.next = job;
  // Only opening reads meta, the hashes and the layers' tables, so each pass opens the files.
  if (job.file == 0 && job.page == 0) open_.erase(job.service);
  const files::CheckpointId id{job.at.value, job.manifest};
  for (bool is_new = !open_.contains(job.service) || open_.at(job.service).id != id;;) {
    const auto reader = reader_of(job.service, id);
    done.status = reader.status();
    if (!reader) return done;
    done.status = read_again(**reader, &done);
    if (done.is_over) open_.erase(job.service);  // a merged layer takes space while it is open
    if (done.status.code() != RAFTCS_ERR_CORRUPT || is_new) return done;
    open_.erase(job.service);
    is_new = true;
  }
}

Status FilesSender::read_again(files::CheckpointReader& reader, FilesScrubbed* done) {
  const std::vector<files::CopyList::File>& all = reader.list().files;
  FilesScrub& at = done->next;
  if (reader.list().is_directory()) {
    const auto found = std::ranges::lower_bound(all, at.name, {}, &files::CopyList::File::name);
    at.file = static_cast<uint32_t>(found - all.begin());
    if (found == all.end() || found->name != at.name) at.page = 0;
  }
  files::Page page;
  for (; done->bytes < at.bytes; ++at.page) {
    while (at.file < all.size() && at.page >= files::pages_of(all[at.file].size)) {
      ++at.file;
      at.page = 0;
    }
    done->is_over = at.file >= all.size();
    if (done->is_over) return Status::ok();
    at.name = all[at.file].name;
    RCS_TRY(reader.read(at.file, at.page * files::kPageBytes, &page, sizeof page).status());
    done->bytes += sizeof page;
  }
  return Status::ok();
}

FilesWereRead FilesSender::read(const FilesRead& job) {
  FilesWereRead done;
  done.token = job.token;
  done.status = answer(job, &done);
  if (done.status.code() != RAFTCS_ERR_CORRUPT) return done;
  open_.erase(job.service);  // a repair may have replaced the files
  done.status = answer(job, &done);
  return done;
}

}  // namespace raftcs::server
