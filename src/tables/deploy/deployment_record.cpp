// deployment_record.cpp: see deployment_record.hpp. Readers ignore further fields at the end.
#include "tables/deploy/deployment_record.hpp"

#include <algorithm>
#include <array>

#include "table_store/store.hpp"
#include "tables/deploy/declarations.hpp"
#include "tables/types/batch.hpp"

namespace raftcs::tables {
namespace {

constexpr std::string_view kHistoryPrefix("\0\0deployment.history.", 21);
constexpr std::string_view kSupersededPrefix("\0\0deployment.superseded.", 24);
constexpr std::string_view kLayoutPrefix("\0\0deployment.layout.", 20);
constexpr size_t kHistoryLinesMax = 50, kHistoryLineBytesMax = 500;
constexpr size_t kReportReasonBytesMax = 3000;  // a contact's text has at most 4096 bytes
constexpr size_t kReportFilesBytesMax = 300;

std::string history_key(uint64_t number) {
  std::string key(kHistoryPrefix);
  store::append_number(&key, number);
  return key;
}

void write_history_lines(ByteWriter* out, std::vector<std::string> lines) {
  if (const size_t count = lines.size(); count > kHistoryLinesMax) {
    lines.resize(kHistoryLinesMax);
    lines.push_back("and " + std::to_string(count - kHistoryLinesMax) + " more");
  }
  out->varint(lines.size());
  for (const std::string& line : lines) out->text(message_of(line, kHistoryLineBytesMax));
}

std::vector<std::string> read_history_lines(ByteReader* in) {
  std::vector<std::string> lines;
  for (uint64_t left = in->varint(); left > 0 && !in->failed(); --left) lines.push_back(in->text());
  return lines;
}

}  // namespace

bool DeploymentRecord::has_changed_to(NodeId member, const std::string& digest) const {
  const auto found = members.find(member);
  return found != members.end() && found->second.has_changed && found->second.digest == digest;
}

const char* text_of(Activation cause) {
  constexpr std::array kNames{"adopted", "majority", "reachable", "accepted", "leader", "reloaded"};
  return static_cast<size_t>(cause) < kNames.size() ? kNames[static_cast<size_t>(cause)] : "other";
}

DeploymentRecord decode_record(std::string_view bytes) {
  ByteReader in(Bytes::copy(bytes));
  DeploymentRecord record{.revision = in.varint(),
                          .cluster = in.text(),
                          .number = in.varint(),
                          .active = in.text(),
                          .protection = static_cast<Protection>(in.u8()),
                          .may_hold = in.u8() != 0,
                          .accepted = in.text()};
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    MemberFile& file = record.members[NodeId(in.varint())];
    file = {in.text(), in.text(), in.u8() != 0, in.u8() != 0};
  }
  record.was_copied = in.u8() != 0;
  if (in.failed() || in.at_end()) return record;
  record.shared = in.text();
  for (auto& [id, file] : record.members) file.sharing = static_cast<Sharing>(in.u8());
  return record;
}

DeploymentRecord read_record(const store::Tree& tree) {
  return decode_record(tree.get(kDeploymentKey).value_or(""));
}

void append_record(ByteWriter* writes, const DeploymentRecord& record) {
  ByteWriter out;
  out.varint(record.revision);
  out.text(record.cluster);
  out.varint(record.number);
  out.text(record.active);
  out.u8(static_cast<uint8_t>(record.protection));
  out.u8(record.may_hold ? 1 : 0);
  out.text(record.accepted);
  out.varint(record.members.size());
  for (const auto& [id, file] : record.members) {
    out.varint(id.value);
    out.text(file.incarnation);
    out.text(file.digest);
    out.u8(file.had_active ? 1 : 0);
    out.u8(file.has_changed ? 1 : 0);
  }
  out.u8(record.was_copied ? 1 : 0);
  if (!record.shared.empty()) {
    out.text(record.shared);
    for (const auto& [id, file] : record.members) out.u8(static_cast<uint8_t>(file.sharing));
  }
  store::append_write(writes, kDeploymentKey, out.take_bytes().view());
}

std::vector<Deployment> read_history(const store::Tree& tree) {
  std::vector<Deployment> all;
  tree.for_each_from(kHistoryPrefix, [&all](const store::Row& row) {
    if (!row.key.starts_with(kHistoryPrefix)) return false;
    ByteReader in(Bytes::copy(row.value));
    all.push_back({.number = store::number_in(row.key.substr(kHistoryPrefix.size())),
                   .wall_ms = static_cast<int64_t>(in.varint()),
                   .digest = in.text(),
                   .label = in.text(),
                   .cause = static_cast<Activation>(in.u8()),
                   .changes = read_history_lines(&in),
                   .warnings = read_history_lines(&in)});
    return true;
  });
  return all;
}

void append_history(ByteWriter* writes, const Deployment& deployment) {
  ByteWriter out;
  out.varint(static_cast<uint64_t>(deployment.wall_ms));
  out.text(deployment.digest);
  out.text(message_of(deployment.label, kHistoryLineBytesMax));
  out.u8(static_cast<uint8_t>(deployment.cause));
  write_history_lines(&out, deployment.changes);
  write_history_lines(&out, deployment.warnings);
  store::append_write(writes, history_key(deployment.number), out.take_bytes().view());
  if (deployment.number > kDeploymentsListed)
    store::append_write(writes, history_key(deployment.number - kDeploymentsListed), std::nullopt);
}

std::string layout_key(std::string_view digest) {
  return std::string(kLayoutPrefix).append(digest);
}

std::string superseded_key(std::string_view digest) {
  return std::string(kSupersededPrefix).append(digest);
}

bool is_superseded(const store::Tree& tree, std::string_view digest) {
  return tree.get(superseded_key(digest)).has_value();
}

uint64_t deployment_bytes(const store::Tree& tree) {
  uint64_t bytes = 0;
  tree.for_each_from(kDeploymentKey, [&bytes](const store::Row& row) {
    if (!row.key.starts_with(kDeploymentKey)) return false;
    bytes += row.key.size() + row.value.size() + store::kRowOverheadBytes;
    return true;
  });
  return bytes;
}

std::string encode_report(const CodeReport& report) {
  ByteWriter out;
  out.varint(report.revision);
  out.u8(static_cast<uint8_t>(report.verdict));
  out.text(report.digest);
  out.text(message_of(report.label, kHistoryLineBytesMax));
  // The last field means that the member is drained, so no field can follow it.
  out.text((report.declarations.empty() ? "" : report.declarations + " ") +
           message_of(report.reason, kReportReasonBytesMax));
  out.text(report.running);
  out.u8(report.can_run_commands ? 1 : 0);
  out.varint(report.unserved);
  out.text(message_of(report.other_files, kReportFilesBytesMax));
  if (report.check || report.unserved_as_last_resort) out.varint(report.check.value_or(0));
  if (report.unserved_as_last_resort) out.varint(*report.unserved_as_last_resort);
  return out.take_bytes().str();
}

std::optional<CodeReport> decode_report(std::string_view bytes) {
  constexpr size_t kDigestBytesMax = 64;
  ByteReader in(Bytes::copy(bytes));
  CodeReport report{.revision = in.varint(),
                    .verdict = static_cast<CodeReport::Verdict>(in.u8()),
                    .digest = in.text(),
                    .label = in.text(),
                    .reason = in.text(),
                    .running = in.text(),
                    .can_run_commands = in.u8() != 0,
                    .unserved = in.varint(),
                    .other_files = in.text()};
  if (!in.at_end()) report.check = in.varint();
  if (!in.at_end()) report.unserved_as_last_resort = in.varint();
  if (in.failed() || report.verdict > CodeReport::Verdict::fits ||
      report.digest.size() > kDigestBytesMax)
    return std::nullopt;
  if (const std::string id = report.reason.substr(0, kDeclarationsIdBytes);
      report.verdict == CodeReport::Verdict::held && is_declarations_id(id)) {
    report.declarations = id;
    report.reason.erase(0, id.size() + 1);
  }
  return report;
}

}  // namespace raftcs::tables
