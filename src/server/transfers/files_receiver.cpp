// files_receiver.cpp: see files_receiver.hpp.
#include "server/transfers/files_receiver.hpp"

#include <utility>

namespace raftcs::server {

void FilesReceiver::resume(const std::optional<files::CheckpointId>& next) {
  if (receiver_ != nullptr && !receiver_->resume(next)) receiver_.reset();
}

Status FilesReceiver::begin(const files::ReceivePlan& plan, const Bytes& list) {
  ++home_.openings;
  Result<files::CopyList> decoded = files::decode_list(list);
  resume(decoded ? std::optional(files::id_of(plan.index, *decoded)) : std::nullopt);
  if (!decoded || receiver_ != nullptr) return decoded.status();
  const auto store = files::store_of(decoded->kind(), *home_.fs, home_.where);
  RCS_ASSIGN(receiver, store->receive(std::move(*decoded), plan, home_.bounds));
  receiver_ = std::move(receiver);
  return Status::ok();
}

Status FilesReceiver::step(const ApplyFiles& job, FilesTaken* done) {
  RCS_TRY(job.begins ? begin(*job.begins, job.data) : receiver_->take(job.data));
  RCS_ASSIGN(requests, receiver_->requests(job.window_bytes));
  done->asks = std::move(requests);
  return receiver_->progress().is_complete ? receiver_->finish(job.is_engine_corrupt)
                                           : Status::ok();
}

FilesTaken FilesReceiver::take(const ApplyFiles& job) {
  FilesTaken done;
  done.round = job.round;
  if (job.begins) round_ = job.round;
  if (job.round != round_ || (!job.begins && receiver_ == nullptr)) {
    done.status = {RAFTCS_ERR_CANCELLED, "another transfer has started"};
    return done;
  }
  done.status = step(job, &done);
  if (receiver_ != nullptr)
    static_cast<files::CheckpointReceiver::State&>(done) = receiver_->progress();
  if (!done.status.is_ok()) done.is_complete = done.is_repaired = false;
  if (done.is_complete || !done.status.is_ok()) receiver_.reset();
  return done;
}

}  // namespace raftcs::server
