// imported.cpp: see imported.hpp.
#include "table_store/imported.hpp"

#include <utility>

#include "table_store/layout.hpp"

namespace raftcs::store {

ImportState ImportState::of(const Tree& tree) {
  const std::optional<std::string_view> row = tree.get(kImportStateKey);
  if (!row) return {};
  ByteReader in(Bytes::borrow(row->data(), row->size()));
  return {.stage = static_cast<ImportStage>(in.u8()),
          .export_id = in.u64(),
          .received_bytes = in.u64(),
          .clock_offset_ms = static_cast<int64_t>(in.u64())};
}

std::string ImportState::encode() const {
  ByteWriter out;
  out.u8(static_cast<uint8_t>(stage));
  out.u64(export_id);
  out.u64(received_bytes);
  out.u64(static_cast<uint64_t>(clock_offset_ms));
  return out.take_bytes().str();
}

SessionAliases::SessionAliases(Bytes row) : row_(std::move(row)) {
  if (row_.size() < sizeof(uint64_t)) return;
  first_ = SessionNum(number_in(row_.view().substr(0, sizeof(uint64_t))));
  count_ = row_.size() / sizeof(uint64_t) - 1;
}

SessionAliases SessionAliases::of(const Tree& tree) {
  return SessionAliases(Bytes::copy(tree.get(kSessionAliasesKey).value_or("")));
}

std::string SessionAliases::encode(SessionNum first_alias, const std::vector<SessionNum>& open) {
  std::string row;
  append_number(&row, first_alias.value);
  for (const SessionNum session : open) append_number(&row, session.value);
  return row;
}

SessionNum SessionAliases::at(uint64_t rank) const {
  return SessionNum(number_in(row_.view().substr((1 + rank) * sizeof(uint64_t), sizeof(uint64_t))));
}

SessionNum SessionAliases::find_alias(SessionNum session) const {
  for (uint64_t low = 0, high = count_; low < high;) {
    const uint64_t middle = (low + high) / 2;
    if (at(middle) == session) return SessionNum(first_.value + middle);
    if (at(middle) < session)
      low = middle + 1;
    else
      high = middle;
  }
  return {};
}

SessionNum SessionAliases::in_cluster(SessionNum session) const {
  if (is_exported(session)) return {};
  const uint64_t rank = session.value - first_.value;
  return rank < count_ ? at(rank) : session;
}

}  // namespace raftcs::store
