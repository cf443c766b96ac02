// statuses.cpp: see statuses.hpp.
#include "base/statuses.hpp"

#include "raftcs.h"

namespace raftcs {
namespace {

constexpr StatusRow::Flag kNo = StatusRow::kNo;
constexpr StatusRow::Flag kRetriable = StatusRow::kRetriable;
constexpr StatusRow::Flag kFatal = StatusRow::kFatal;

constexpr int32_t kApplied = RAFTCS_OUTCOME_APPLIED;
constexpr int32_t kNotApplied = RAFTCS_OUTCOME_NOT_APPLIED;
constexpr int32_t kUnknown = RAFTCS_OUTCOME_UNKNOWN;

constexpr StatusRow kStatusRows[] = {
    {RAFTCS_OK, "OK", kNo, kApplied, "Success."},
    {RAFTCS_ERR_INVALID_ARGUMENT, "INVALID_ARGUMENT", kNo, kNotApplied, "An argument is invalid."},
    {RAFTCS_ERR_BAD_HANDLE, "BAD_HANDLE", kFatal, kNotApplied,
     "The handle is NULL, of another type or destroyed."},
    {RAFTCS_ERR_UNKNOWN_OPTION, "UNKNOWN_OPTION", kNo, kNotApplied, "No setting has this name."},
    {RAFTCS_ERR_BAD_STATE, "BAD_STATE", kNo, kNotApplied,
     "The call is not valid in the object's current state."},
    {RAFTCS_ERR_WRONG_THREAD, "WRONG_THREAD", kNo, kNotApplied,
     "A blocking call was made on a library thread."},
    {RAFTCS_ERR_UNSUPPORTED, "UNSUPPORTED", kNo, kNotApplied,
     "This library or server does not support the operation."},
    {RAFTCS_ERR_TOO_LARGE, "TOO_LARGE", kNo, kNotApplied, "The data is over the limit."},
    {RAFTCS_ERR_FORKED, "FORKED", kFatal, kNotApplied,
     "The handle belongs to the process before fork."},
    {RAFTCS_ERR_NOT_FOUND, "NOT_FOUND", kNo, kNotApplied, "The requested item does not exist."},
    {RAFTCS_ERR_ALREADY_EXISTS, "ALREADY_EXISTS", kNo, kNotApplied, "The name is taken."},
    {RAFTCS_ERR_PERMISSION_DENIED, "PERMISSION_DENIED", kNo, kNotApplied,
     "The caller's key lacks the required role."},

    {RAFTCS_ERR_NO_MEMORY, "NO_MEMORY", kRetriable, kNotApplied, "Memory ran out."},
    {RAFTCS_ERR_IO, "IO", kNo, kUnknown, "A system call on a file or socket failed."},
    {RAFTCS_ERR_NO_SPACE, "NO_SPACE", kRetriable, kNotApplied,
     "The disk is full; writes resume when there is space."},
    {RAFTCS_ERR_RESOURCE_LIMIT, "RESOURCE_LIMIT", kRetriable, kNotApplied,
     "A configured limit is reached."},
    {RAFTCS_ERR_INTERNAL, "INTERNAL", kNo, kUnknown, "Internal error in raftcs; please report it."},

    {RAFTCS_ERR_BUSY, "BUSY", kRetriable, kNotApplied,
     "Too many requests are outstanding; try again later."},
    {RAFTCS_ERR_NO_LEADER, "NO_LEADER", kRetriable, kNotApplied,
     "The cluster has no leader at the moment."},
    {RAFTCS_ERR_UNREACHABLE, "UNREACHABLE", kRetriable, kNotApplied,
     "No server that can serve this was reached."},
    {RAFTCS_ERR_TIMED_OUT, "TIMED_OUT", kRetriable, kUnknown,
     "The deadline passed before an answer came."},
    {RAFTCS_ERR_CANCELLED, "CANCELLED", kNo, kUnknown, "The caller cancelled it."},
    {RAFTCS_ERR_CLOSED, "CLOSED", kFatal, kUnknown, "The object was closed first."},

    {RAFTCS_ERR_NOT_LEADER, "NOT_LEADER", kRetriable, kNotApplied,
     "This member is not the leader."},
    {RAFTCS_ERR_DROPPED, "DROPPED", kRetriable, kUnknown,
     "The leader changed after it had accepted the command."},
    {RAFTCS_ERR_SESSION_EXPIRED, "SESSION_EXPIRED", kFatal, kUnknown,
     "The session has expired, was closed or never existed."},
    {RAFTCS_ERR_CONFIG_IN_PROGRESS, "CONFIG_IN_PROGRESS", kRetriable, kNotApplied,
     "Another membership change is in progress."},
    {RAFTCS_ERR_NOT_MEMBER, "NOT_MEMBER", kNo, kNotApplied, "No member has this id."},
    {RAFTCS_ERR_COMPACTED, "COMPACTED", kNo, kNotApplied, "The log no longer holds this index."},
    {RAFTCS_ERR_STALE_READ_REFUSED, "STALE_READ_REFUSED", kRetriable, kNotApplied,
     "This member cannot provide the requested consistency."},
    {RAFTCS_ERR_EVICTED, "EVICTED", kNo, kUnknown,
     "No reply is available: it was discarded, or the service has stalled. Runs at most once."},
    {RAFTCS_ERR_MISUSE, "MISUSE", kNo, kNotApplied,
     "An earlier, different command holds this request id or idempotency key, and may have run."},
    {RAFTCS_ERR_SESSION_TAKEN, "SESSION_TAKEN", kFatal, kUnknown,
     "Another client continued this session."},
    {RAFTCS_ERR_SESSION_REJECTED, "SESSION_REJECTED", kFatal, kNotApplied,
     "The cluster refused to open the session. With keys, the client needs the role read, write or "
     "admin in security.allow on every server, and a queue worker needs write."},
    {RAFTCS_ERR_WRONG_CLUSTER, "WRONG_CLUSTER", kNo, kNotApplied,
     "The server belongs to another cluster."},

    {RAFTCS_ERR_CORRUPT, "CORRUPT", kNo, kNotApplied, "Stored data is corrupt."},
    {RAFTCS_ERR_CHECKSUM, "CHECKSUM", kNo, kNotApplied, "A checksum does not match its data."},
    {RAFTCS_ERR_VERSION_MISMATCH, "VERSION_MISMATCH", kNo, kNotApplied,
     "The data has an unsupported format version."},
    {RAFTCS_ERR_MALFORMED, "MALFORMED", kNo, kNotApplied,
     "A message, file or setting is malformed."},

    {RAFTCS_ERR_PLUGIN_LOAD, "PLUGIN_LOAD", kNo, kNotApplied, "The plugin file cannot be loaded."},
    {RAFTCS_ERR_PLUGIN_ABI, "PLUGIN_ABI", kNo, kNotApplied,
     "The plugin was built for an incompatible ABI."},
    {RAFTCS_ERR_PLUGIN_FAILED, "PLUGIN_FAILED", kNo, kUnknown,
     "The state machine has failed or stalled."},
    {RAFTCS_ERR_APPLY_REJECTED, "APPLY_REJECTED", kNo, kApplied,
     "The state machine refused the command, the same on every replica."},
};

}  // namespace

std::span<const StatusRow> status_rows() { return kStatusRows; }

const StatusRow* find_status(raftcs_status_t status) {
  for (const StatusRow& row : kStatusRows)
    if (row.status == status) return &row;
  return nullptr;
}

std::string status_in_words(raftcs_status_t status) {
  const StatusRow* row = find_status(status);
  if (row == nullptr) return std::to_string(status) + " (not a status of raftcs_status.h)";
  std::string text = row->text;
  text.front() = static_cast<char>(text.front() - 'A' + 'a');
  text.pop_back();
  return row->name + (" (status " + std::to_string(status) + ": " + text + ")");
}

}  // namespace raftcs
