// files_receiver.cpp: see files_receiver.hpp.
#include "server/transfers/files_receiver.hpp"

#include <utility>

namespace raftcs::server {
namespace {

// Whether the checkpoint is already on this disk. Only the service's own checkpoints could have
// removed it, and the service takes no more.
bool is_here(const files::Home& home, Index at, const files::CopyList& list) {
  const auto store = files::Store::open_to_read(*home.fs, home.where, {at.value, 0});
  return store && files::list_of(**store).digest == list.digest;
}

bool is_unusable(const Status& opened) {
  return opened.code() == RAFTCS_ERR_NOT_FOUND || opened.code() == RAFTCS_ERR_CORRUPT;
}

}  // namespace

Status FilesReceiver::begin() {
  if (!first_.own_digest) return begin_copy();
  auto own = files::Store::open_to_read(*home_.fs, home_.where, {first_.keep.value, 0});
  if (own && (*own)->digest() == *first_.own_digest) {
    repair_ = std::make_unique<files::Repair>(std::move(*own), list_);
    return Status::ok();
  }
  if (!own && !is_unusable(own.status())) return own.status();
  first_.keep = {};
  return begin_copy();
}

Status FilesReceiver::begin_copy() {
  repair_.reset();
  if (first_.keep) {
    auto beside =
        files::Copy::begin_preserving(*home_.fs, home_.where, {first_.keep.value, 0},
                                      {first_.at.value, 0}, home_.bounds, list_, first_.doubts);
    if (beside) copy_ = std::move(*beside);
    if (!is_unusable(beside.status())) return beside.status();
  }
  RCS_ASSIGN(copy, files::Copy::begin(*home_.fs, home_.where, home_.bounds, list_, first_.doubts));
  copy_ = std::move(copy);
  return Status::ok();
}

void FilesReceiver::end() {
  if (copy_ != nullptr) (void)copy_->save();  // on failure the pages are fetched again
  copy_.reset();
  repair_.reset();
  directory_.reset();
}

// A repair that lacks a page becomes a copy of the other member's checkpoint.
Result<files::CopyRequest> FilesReceiver::next(const std::optional<files::CopyPart>& part) {
  if (repair_ != nullptr) {
    const Status taken = part ? repair_->take(*part) : Status::ok();
    Result<files::CopyRequest> ask = taken.is_ok() ? repair_->next() : taken;
    if (ask.status().code() != RAFTCS_ERR_NOT_FOUND) return ask;
    RCS_TRY(begin_copy());
  } else if (part) {
    RCS_TRY(copy_->take(*part));
  }
  return copy_->next();
}

// Returns the next request to send, or no bytes if the transfer is complete.
Result<Bytes> FilesReceiver::go_on(const ApplyFiles& job) {
  std::optional<files::CopyPart> part;
  if (job.begins) {
    end();
    // An interrupted merge may have overwritten pages of a checkpoint before the member's own.
    if (job.keep && job.at >= job.keep && !job.doubts && is_here(home_, job.at, list_))
      return Bytes();
    RCS_TRY(begin());
  } else {
    if ((copy_ == nullptr && repair_ == nullptr) || job.round != first_.round)
      return Status(RAFTCS_ERR_CANCELLED, "another transfer has started");
    RCS_ASSIGN(decoded, files::decode_part(job.data));
    part = std::move(decoded);
  }
  RCS_ASSIGN(ask, next(part));
  if (ask.count > 0) return files::encode(ask);
  if (copy_ != nullptr) RCS_TRY(copy_->finish({first_.at.value, 0}));
  return Bytes();
}

// A new round for the same checkpoint continues, also within a file.
Status FilesReceiver::go_on_with_directory(const ApplyFiles& job, FilesTaken* done) {
  const files::DirectoryRoot root = files::DirectoryRoot::of(home_.where);
  const files::CheckpointId id = files::id_of(first_.at.value, list_);
  if (!job.begins) {
    if (directory_ == nullptr || job.round != first_.round)
      return {RAFTCS_ERR_CANCELLED, "another transfer has started"};
    RCS_ASSIGN(piece, files::decode_piece(job.data));
    RCS_TRY(directory_->take(std::move(piece)));
  } else if (directory_ != nullptr && directory_->id() == id) {
    directory_->forget_requests();
  } else {
    end();
    RCS_ASSIGN(copy, files::DirectoryCopy::begin(*home_.fs, root, id.index, list_));
    directory_ = std::move(copy);
  }
  RCS_ASSIGN(pieces, directory_->next(job.window_bytes));
  for (const files::Piece& piece : pieces) done->asks.push_back(files::encode(piece));
  done->bytes = directory_->bytes();
  done->bytes_all = directory_->bytes_all();
  done->bytes_done = directory_->bytes_done();
  done->is_complete = directory_->is_complete();
  if (!done->is_complete) return Status::ok();
  if (job.is_engine_corrupt) root.set_engine_corrupt(*home_.fs, true);
  RCS_TRY(directory_->finish());
  if (!job.is_engine_corrupt) root.set_engine_corrupt(*home_.fs, false);
  return Status::ok();
}

FilesTaken FilesReceiver::take(const ApplyFiles& job) {
  FilesTaken done;
  done.round = job.round;
  if (job.begins) {
    ++home_.openings;
    first_ = job;
    Result<files::CopyList> list = files::decode_list(job.data);
    done.status = list.status();
    if (!list) end();
    if (!list) return done;
    list_ = std::move(*list);
  }
  if (list_.is_directory()) {
    done.status = go_on_with_directory(job, &done);
    if (job.round == first_.round && (done.is_complete || !done.status.is_ok())) end();
    return done;
  }
  Result<Bytes> ask = go_on(job);
  done.status = ask.status();
  done.is_complete = ask && ask->empty();
  if (ask && !ask->empty()) done.asks.push_back(std::move(*ask));
  if (copy_ != nullptr) {
    done.bytes = copy_->bytes();
    done.bytes_all = copy_->bytes_all();
    done.bytes_done = copy_->bytes_done();
  }
  if (repair_ != nullptr) {
    done.bytes_all = repair_->bytes_all();
    done.bytes_done = repair_->bytes_done();
    done.is_repaired = done.is_complete;
  }
  if (!done.asks.empty()) return done;
  copy_.reset();
  repair_.reset();
  return done;
}

}  // namespace raftcs::server
