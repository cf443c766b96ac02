// files_sender.cpp: see files_sender.hpp.
#include "server/lanes/files_sender.hpp"

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "server/lanes/service_home.hpp"
#include "state_files/copy.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kOpenMax = 4;  // open services; each holds a descriptor per file

}  // namespace

bool FilesSender::has_any() const {
  const auto names = fs_.list(directory_);
  return names && std::any_of(names->begin(), names->end(), [](const std::string& name) {
           return name.starts_with(files::kStateFiles);
         });
}

// Service numbers only grow, so a concurrently created service has a higher one than all in
// `there`, and keeps its files.
void FilesSender::sweep(const std::set<ServiceNum>& there) {
  close();
  if (there.empty()) return;
  const auto names = fs_.list(directory_);
  if (!names) return;
  for (const std::string& name : *names) {
    if (!name.starts_with(files::kStateFiles)) continue;
    const ServiceNum service(
        std::strtoull(name.c_str() + std::strlen(files::kStateFiles), nullptr, 10));
    if (service < *there.rbegin() && !there.contains(service))
      (void)fs_.remove(directory_ + "/" + name);
  }
}

Result<files::Store*> FilesSender::store_of(ServiceNum service, Index at) {
  Open& open = open_[service];
  open.used = ++uses_;
  if (open.store == nullptr || open.at != at) {
    open.store.reset();
    open.at = at;
    auto store = files::Store::open_to_read(fs_, files_of(directory_, service), {at.value, 0});
    if (!store) {
      open_.erase(service);
      return store.status();
    }
    open.store = std::move(*store);
  }
  if (open_.size() > kOpenMax)
    open_.erase(std::min_element(open_.begin(), open_.end(), [](const auto& a, const auto& b) {
      return a.second.used < b.second.used;
    }));
  return open_.at(service).store.get();
}

Result<files::Store*> FilesSender::open_anew(ServiceNum service, Index at) {
  open_.erase(service);
  return store_of(service, at);
}

Status FilesSender::answer(const FilesRead& job, FilesWereRead* done) {
  RCS_ASSIGN(store, store_of(job.service, job.at));
  const files::CopyList list = files::list_of(*store);
  done->bytes_all = files::bytes_before(list, UINT32_MAX, 0);
  if (job.ask.empty()) {
    done->data = files::encode(list);
    return Status::ok();
  }
  RCS_ASSIGN(ask, files::decode_copy_request(job.ask));
  RCS_ASSIGN(part, files::part_of(*store, ask, files::pages_of(job.bytes_max)));
  done->bytes_done = files::bytes_before(list, ask.file, part.next);
  done->data = files::encode(part);
  return Status::ok();
}

// Pages that were merged since the store was opened look corrupt, so the files are reopened before
// corruption is reported.
FilesScrubbed FilesSender::scrub(const FilesScrub& job) {
  FilesScrubbed done;
  done.next = job;
  // Only opening reads meta, the hashes and the layers' tables, so each pass opens the files.
  if (job.file == 0 && job.page == 0) open_.erase(job.service);
  for (bool is_new = !open_.contains(job.service) || open_.at(job.service).at != job.at;;) {
    const auto store = store_of(job.service, job.at);
    done.status = store.status();
    if (!store) return done;
    done.status = read_again(**store, &done);
    if (done.is_over) open_.erase(job.service);  // a merged layer takes space while it is open
    if (done.status.code() != RAFTCS_ERR_CORRUPT || is_new) return done;
    open_.erase(job.service);
    is_new = true;
  }
}

Status FilesSender::read_again(files::Store& store, FilesScrubbed* done) {
  const std::vector<files::Store::Named> all = store.files();
  files::Page page;
  for (FilesScrub& at = done->next; done->bytes < at.bytes; ++at.page) {
    while (at.file < all.size() && at.page >= files::pages_of(all[at.file].size)) {
      ++at.file;
      at.page = 0;
    }
    done->is_over = at.file >= all.size();
    if (done->is_over) return Status::ok();
    RCS_TRY(store.read(at.file, at.page * files::kPageBytes, &page, sizeof page).status());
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
