// inspect.cpp: see inspect.hpp. Uses the same scanner and replay as opening does.
#include "storage/inspect.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "storage/call_note.hpp"
#include "storage/divergence_mark.hpp"
#include "storage/healing.hpp"
#include "storage/history.hpp"
#include "storage/identity_file.hpp"
#include "storage/log_replay.hpp"
#include "storage/reseed_mark.hpp"
#include "storage/secured_mark.hpp"
#include "storage/shared_mark.hpp"
#include "storage/skips.hpp"
#include "storage/snapshot_format.hpp"
#include "storage/stale_feeds_mark.hpp"
#include "storage/witness_dir.hpp"

namespace raftcs::storage {
namespace {

// Besides log and snapshots. The last six are of src/server.
constexpr std::string_view kLasting[] = {kIdentityName, kSharedName, kCallNoteName, kHistoryName,
                                         kSnapshotNoteName,
                                         kSkipsName,    "addresses", "restored",    "plugins",
                                         "passed",      "imported",  "code"};

std::string number(const char* name, uint64_t value) {
  return std::string("\"") + name + "\":" + std::to_string(value);
}

const char* kind_name(RecordKind kind) {
  switch (kind) {
    case RecordKind::write:
      return "write";
    case RecordKind::segment:
      return "segment";
    case RecordKind::hard_state:
      return "hard_state";
    case RecordKind::reset:
      return "reset";
    case RecordKind::truncate:
      return "truncate";
    case RecordKind::entry:
      return "entry";
  }
  return "unknown";
}

const char* entry_type_name(uint8_t type) {
  static constexpr const char* kNames[] = {"unknown", "noop", "config", "ops"};
  return kNames[type <= 3 ? type : 0];
}

std::string record_line(uint64_t segment, const ScannedRecord& r) {
  const RecordHeader& h = r.header;
  std::string out = std::string("{\"record\":\"") + kind_name(h.kind) + "\"," +
                    number("segment", segment) + "," + number("offset", r.offset) + "," +
                    number("session", h.session);
  switch (h.kind) {
    case RecordKind::entry:
      out += "," + number("index", h.a) + "," + number("term", h.b) + ",\"type\":\"" +
             entry_type_name(h.detail) +
             "\",\"time\":" + std::to_string(static_cast<int64_t>(h.c)) + "," +
             number("size", h.length);
      break;
    case RecordKind::hard_state:
      out += "," + number("term", h.b) + "," + number("vote", h.c);
      if (h.a != 0) out += "," + number("commit", h.a);
      break;
    case RecordKind::reset:
      out += "," + number("index", h.a) + "," + number("term", h.b);
      break;
    case RecordKind::truncate:
      out += "," + number("index", h.a);
      break;
    case RecordKind::write:
    case RecordKind::segment:
      out += "," + number("size", h.c);
      break;
  }
  return out + "}";
}

Result<SegmentScan> scan_file(sys::FileSystem& fs, const std::string& path, uint64_t number_of,
                              const Uuid& incarnation, uint32_t session) {
  RCS_ASSIGN(file, fs.open(path, sys::OpenMode::read));
  return scan_segment(*file, number_of, incarnation, session);
}

std::string position_line(const WitnessPosition& kept) {
  const raft::SnapshotMeta at = kept.position.value_or(raft::SnapshotMeta());
  return std::string("{\"file\":\"") + kPositionName + "\"," + number("index", at.index.value) +
         "," + number("term", at.term.value) + "," +
         number("current_term", kept.hard_state.term.value) + "," +
         number("vote", kept.hard_state.vote.value) + "}";
}

// What it has in the place of a log.
Result<std::vector<Finding>> verify_witness(sys::FileSystem& fs, const std::string& path,
                                            const Uuid& incarnation) {
  std::vector<std::pair<uint64_t, std::string>> damaged;
  const auto kept = read_position(fs, path, incarnation, &damaged);
  if (!kept) return std::vector<Finding>{{true, kPositionName, 0, kept.status().text()}};
  const std::string reached =
      kept->position ? "entry " + to_string(kept->position->index) + " of term " +
                           to_string(kept->position->term)
                     : "nothing yet";
  std::vector<Finding> findings{
      {false, kPositionName, 0, "a witness keeps no data; it has confirmed " + reached}};
  for (const auto& [offset, text] : damaged)
    findings.push_back({false, kPositionName, offset, text});
  return findings;
}

}  // namespace

Status dump_directory(sys::FileSystem& fs, const std::string& path,
                      const std::function<void(const std::string&)>& line) {
  RCS_ASSIGN(identity, read_identity(fs, path));
  line("{\"file\":\"identity\",\"cluster\":\"" + identity.cluster.hex() + "\"," +
       number("node", identity.node.value) + ",\"incarnation\":\"" + identity.incarnation.hex() +
       "\"}");
  if (identity.witness) {
    std::vector<std::pair<uint64_t, std::string>> damaged;
    RCS_ASSIGN(kept, read_position(fs, path, identity.incarnation, &damaged));
    line(position_line(kept));
    return Status::ok();
  }
  RCS_ASSIGN(names, fs.list(path));
  uint32_t session = 0;
  for (const std::string& name : names) {
    Index index;
    uint64_t segment = 0;
    if (parse_snapshot_name(name, &index)) {
      RCS_ASSIGN(snapshot, open_snapshot_file(fs, join_path(path, name), index));
      line("{\"file\":\"" + name + "\"," + number("index", index.value) + "," +
           number("term", snapshot.meta.term.value) + "," + number("size", snapshot.meta.size) +
           "," + number("checksum", snapshot.meta.checksum) + "}");
    } else if (parse_segment_name(name, &segment)) {
      RCS_ASSIGN(scan,
                 scan_file(fs, join_path(path, name), segment, identity.incarnation, session));
      session = scan.session;
      line("{\"file\":\"" + name + "\"," + number("size", scan.file_bytes) +
           ",\"begun\":" + (scan.begun ? "true" : "false") + "," + number("end", scan.end) +
           ",\"damaged\":" + (scan.damaged ? "true" : "false") + "}");
      for (const ScannedRecord& r : scan.records) line(record_line(segment, r));
    }
  }
  return Status::ok();
}

Result<std::vector<Finding>> verify_directory(sys::FileSystem& fs, const std::string& path) {
  std::vector<Finding> findings;
  const auto damage = [&](const std::string& file, uint64_t offset, const std::string& text) {
    findings.push_back({true, file, offset, text});
  };
  RCS_ASSIGN(names, fs.list(path));
  auto identity = read_identity(fs, path);
  if (!identity) {
    damage(kIdentityName, 0, identity.status().text());
    return findings;  // without the incarnation no segment can be read
  }
  if (identity->witness) return verify_witness(fs, path, identity->incarnation);
  std::optional<raft::SnapshotMeta> latest;
  LogReplay replay(path);
  bool log_whole = true;
  for (const std::string& name : names) {
    const std::string file = join_path(path, name);
    Index index;
    uint64_t segment = 0;
    if (parse_snapshot_name(name, &index)) {
      auto snapshot = open_snapshot_file(fs, file, index);
      const Status status = snapshot ? verify_snapshot_body(*snapshot) : snapshot.status();
      if (!status.is_ok()) damage(name, snapshot ? snapshot->body_offset : 0, status.text());
      if (snapshot && (!latest || latest->index < index)) latest = snapshot->meta;
    } else if (parse_segment_name(name, &segment)) {
      auto scan = scan_file(fs, file, segment, identity->incarnation, replay.session());
      const Status status = scan ? replay.add(*scan) : scan.status();
      if (!status.is_ok()) {
        damage(name, scan ? scan->end : 0, status.text());
        log_whole = false;
      } else if (scan->torn) {
        findings.push_back({false, name, scan->end,
                            "the last write was not finished; the next start truncates it"});
      }
    } else if (name == kHealingName) {
      auto healing = read_healing(fs, path);
      if (!healing) damage(name, 0, healing.status().text());
    } else if (name == kSkipsName || name == kFencesName) {
      if (auto skips = read_skips(fs, path, name.c_str()); !skips)
        damage(name, 0, skips.status().text());
    } else if (name == kReseedName) {
      findings.push_back({false, name, 0, "the node is reseeded at its next start"});
    } else if (name == kSecuredName) {
      findings.push_back({false, name, 0, "the data belongs to a secured cluster"});
    } else if (name == kDivergedName) {
      findings.push_back({false, name, 0, "the state has diverged, and needs a reseed"});
    } else if (name == kStaleFeedsName) {
      findings.push_back({false, name, 0, "change feeds get new ids when the node next leads"});
    } else if (name == kDamagedName) {
      findings.push_back({false, name, 0, "corrupt data that was set aside"});
    } else if (name.starts_with("files-")) {
      continue;  // of services: server/backup/files_check.hpp
    } else if (std::find(std::begin(kLasting), std::end(kLasting), name) == std::end(kLasting)) {
      findings.push_back({false, name, 0, "temporary or unknown file"});
    }
  }
  if (!log_whole) return findings;
  bool needs_reset = false;
  auto state = replay.finish(latest, &needs_reset);
  if (!state) damage(path, 0, state.status().text());
  if (state && state->lost_end.segment != 0)
    damage(segment_name(state->lost_end.segment), state->lost_end.file_bytes,
           state->lost_end.status.text());
  return findings;
}

}  // namespace raftcs::storage
