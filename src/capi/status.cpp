// status.cpp: the exported functions for statuses, and the version.
//
// A code that is not in the table (a newer library's, passed on) is never retriable, and its
// outcome is unknown: the careful answers.
#include <cstdint>

#include "base/statuses.hpp"
#include "raftcs.h"

namespace {

using Row = raftcs::StatusRow;
using raftcs::find_status;

bool same(const char* a, const char* b) {
  while (*a && *a == *b) ++a, ++b;
  return *a == *b;
}

#define RCS_TEXT_OF(x) #x
#define RCS_NUMBER_TEXT(x) RCS_TEXT_OF(x)

}  // namespace

const char* raftcs_status_name(raftcs_status_t status) {
  const Row* row = find_status(status);
  return row ? row->name : "UNKNOWN";
}

const char* raftcs_status_text(raftcs_status_t status) {
  const Row* row = find_status(status);
  return row ? row->text : "A status that this library does not know.";
}

raftcs_status_t raftcs_status_at(uint32_t i, raftcs_status_t* out_status) {
  if (!out_status) return RAFTCS_ERR_INVALID_ARGUMENT;
  if (i >= raftcs::status_rows().size()) return RAFTCS_ERR_NOT_FOUND;
  *out_status = raftcs::status_rows()[i].status;
  return RAFTCS_OK;
}

int32_t raftcs_status_is_retriable(raftcs_status_t status) {
  const Row* row = find_status(status);
  return row && row->flag == Row::kRetriable ? 1 : 0;
}

int32_t raftcs_status_is_fatal(raftcs_status_t status) {
  const Row* row = find_status(status);
  return row && row->flag == Row::kFatal ? 1 : 0;
}

int32_t raftcs_status_outcome(raftcs_status_t status) {
  const Row* row = find_status(status);
  return row ? row->outcome : RAFTCS_OUTCOME_UNKNOWN;
}

uint32_t raftcs_version(void) {
  return RAFTCS_VERSION_MAJOR << 24 | RAFTCS_VERSION_MINOR << 16 | RAFTCS_VERSION_PATCH << 8;
}

const char* raftcs_version_string(void) {
  return RCS_NUMBER_TEXT(RAFTCS_VERSION_MAJOR) "." RCS_NUMBER_TEXT(
      RAFTCS_VERSION_MINOR) "." RCS_NUMBER_TEXT(RAFTCS_VERSION_PATCH);
}

int32_t raftcs_has(const char* feature) {
  if (!feature) return 0;
#ifdef RAFTCS_CLIENT_ALONE
  return same(feature, "client") ? 1 : 0;
#else
  return same(feature, "client") || same(feature, "server") || same(feature, "plugins") ? 1 : 0;
#endif
}
