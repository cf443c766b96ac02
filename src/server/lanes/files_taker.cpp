// files_taker.cpp: see files_taker.hpp.
#include "server/lanes/files_taker.hpp"

#include <utility>

namespace raftcs::server {
namespace {

// Then it was only in danger from saves of the service, and those have ended.
bool is_here(const files::Home& home, Index at, const files::CopyList& list) {
  const auto store = files::Store::open_to_read(*home.fs, home.where, {at.value, 0});
  return store && files::list_of(**store).digest == list.digest;
}

}  // namespace

Result<std::unique_ptr<files::Copy>> FilesTaker::begin(const ApplyFiles& job,
                                                       files::CopyList list) {
  if (job.keep) {
    auto beside = files::Copy::begin_beside(*home_.fs, home_.where, {job.keep.value, 0},
                                            {job.at.value, 0}, home_.bounds, list);
    if (beside || (beside.status().code() != RAFTCS_ERR_NOT_FOUND &&
                   beside.status().code() != RAFTCS_ERR_CORRUPT))
      return beside;
  }
  return files::Copy::begin(*home_.fs, home_.where, home_.bounds, std::move(list), job.doubts);
}

void FilesTaker::end() {
  if (copy_ != nullptr) (void)copy_->save();  // else it comes again
  copy_.reset();
}

// Gives what to ask for next; nothing: all of it is here.
Result<Bytes> FilesTaker::go_on(const ApplyFiles& job) {
  if (job.begins) {
    end();
    ++home_.openings;
    round_ = job.round;
    at_ = job.at;
    RCS_ASSIGN(list, files::decode_list(job.data));
    if (job.keep && !job.doubts && is_here(home_, at_, list)) return Bytes();
    RCS_ASSIGN(copy, begin(job, std::move(list)));
    copy_ = std::move(copy);
  } else {
    if (copy_ == nullptr || job.round != round_)
      return Status(RAFTCS_ERR_CANCELLED, "another copy has begun");
    RCS_ASSIGN(part, files::decode_part(job.data));
    RCS_TRY(copy_->take(part));
  }
  RCS_ASSIGN(ask, copy_->next());
  if (ask.count > 0) return files::encode(ask);
  RCS_TRY(copy_->finish({at_.value, 0}));
  return Bytes();
}

FilesTaken FilesTaker::take(const ApplyFiles& job) {
  FilesTaken done;
  done.round = job.round;
  Result<Bytes> ask = go_on(job);
  done.status = ask.status();
  if (ask) done.ask = std::move(*ask);
  if (copy_ != nullptr) {
    done.bytes = copy_->bytes();
    done.bytes_all = copy_->bytes_all();
    done.bytes_done = copy_->bytes_done();
  }
  if (!ask || done.ask.empty()) copy_.reset();
  return done;
}

}  // namespace raftcs::server
