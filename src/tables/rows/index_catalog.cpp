// index_catalog.cpp: see index_catalog.hpp.
#include "tables/rows/index_catalog.hpp"

#include <algorithm>
#include <array>

#include "base/check.hpp"
#include "tables/rows/sweep.hpp"

namespace raftcs::tables {
namespace {

using IndexState = StoredIndex::State;
using IndexOwner = StoredIndex::Owner;

constexpr size_t kFormerIndexesMax = 32;  // they slow every write, and the catalog is one row

bool serves_any_of(const StoredIndex& stored, const Definition& bound) {
  return std::ranges::any_of(bound.indexes,
                             [&stored](const TableIndex& index) { return stored.serves(index); });
}

}  // namespace

// The slots of a pending index may have gone to other fields, with other defaults.
bool StoredIndex::serves(const TableIndex& bound) const {
  return owner == Owner::pending ? layout == bound.layout
                                 : layout.equals_but_for_defaults(bound.layout);
}

std::string StoredIndex::progress_key() const {
  return std::string(kIndexCatalogKey) + prefix.substr(store::kSpaceBytes);
}

std::string StoredIndex::failure_text() const {
  return "index '" + name + "' cannot be built: " + failure;
}

const char* text_of(StoredIndex::State state) {
  return std::array{"building", "ready", "failed"}.at(static_cast<size_t>(state));
}

const char* text_of(StoredIndex::Owner owner) {
  return std::array{"active", "pending", "former"}.at(static_cast<size_t>(owner));
}

// --- the stored form ----------------------------------------------------------------------------

IndexCatalog::IndexCatalog(std::string_view bytes) : stored_(bytes) {
  if (bytes.empty()) return;
  ByteReader in(Bytes::borrow(bytes.data(), bytes.size()));
  next_id_ = in.varint();
  pending_digest_ = in.text();
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    StoredIndex index{.prefix = in.text(),
                      .state = std::min(static_cast<IndexState>(in.u8()), IndexState::failed),
                      .owner = std::min(static_cast<IndexOwner>(in.u8()), IndexOwner::former),
                      .name = in.text(),
                      .layout = IndexLayout::decode(&in),
                      .failure = in.text()};
    for (uint64_t fields = in.varint(); fields > 0 && !in.failed(); --fields)
      index.fields.push_back(in.text());
    indexes_.push_back(std::move(index));
  }
}

std::string IndexCatalog::encode() const {
  if (next_id_ == 0) return {};
  ByteWriter out;
  out.varint(next_id_);
  const bool has_pending =
      std::ranges::count(indexes_, IndexOwner::pending, &StoredIndex::owner) > 0;
  out.text(has_pending ? pending_digest_ : "");
  out.varint(indexes_.size());
  for (const StoredIndex& index : indexes_) {
    RCS_CHECK(index.owner != IndexOwner::former || index.state == IndexState::ready);
    RCS_CHECK(index.failure.empty() != (index.state == IndexState::failed));
    out.text(index.prefix);
    out.u8(static_cast<uint8_t>(index.state));
    out.u8(static_cast<uint8_t>(index.owner));
    out.text(index.name);
    index.layout.encode(&out);
    out.text(index.failure);
    out.varint(index.fields.size());
    for (const std::string& field : index.fields) out.text(field);
  }
  return out.take_bytes().str();
}

IndexCatalog IndexCatalog::of(const store::Tree& tree) {
  return IndexCatalog(tree.get(kIndexCatalogKey).value_or(""));
}

std::string_view IndexCatalog::bytes_in(const store::Version& tables) {
  if (tables.space_bytes(store::Space::indexes) == 0) return {};
  return tables.tree().get(kIndexCatalogKey).value_or("");
}

Bytes IndexCatalog::writes() const {
  const std::string bytes = encode();
  if (bytes == stored_) return {};
  ByteWriter out;
  store::append_write(&out, kIndexCatalogKey, bytes);
  for (const StoredIndex& index : emptied_) {
    store::append_write(&out, index.progress_key(), std::nullopt);
    start_sweep(index.prefix, &out);
  }
  return out.take_bytes();
}

void IndexCatalog::write_to(Overlay* rows) const {
  store::for_each_write(writes(), [rows](std::string_view key, Overlay::Value value) {
    rows->set(key, value);
    return true;
  });
}

// --- questions ----------------------------------------------------------------------------------

const StoredIndex* IndexCatalog::find(const TableIndex& bound) const {
  for (const StoredIndex& index : indexes_)
    if (index.serves(bound)) return &index;
  return nullptr;
}

const StoredIndex* IndexCatalog::find(StoredIndex::Owner owner, StoredIndex::State state) const {
  for (const StoredIndex& index : indexes_)
    if (index.owner == owner && index.state == state) return &index;
  return nullptr;
}

// Calls wait for an active one. The other indexes of a refused deployment may never be needed.
const StoredIndex* IndexCatalog::next_to_build() const {
  if (const StoredIndex* awaited = find(IndexOwner::active, IndexState::building)) return awaited;
  if (find(IndexOwner::pending, IndexState::failed) != nullptr) return nullptr;
  return find(IndexOwner::pending, IndexState::building);
}

bool IndexCatalog::delays(const Definition& bound) const {
  return std::ranges::any_of(bound.indexes, [this](const TableIndex& index) {
    const StoredIndex* stored = find(index);
    return stored == nullptr ||
           (stored->owner == IndexOwner::pending && stored->state != IndexState::ready);
  });
}

std::string IndexCatalog::refusal_of(const Definition& bound, const std::string& digest) const {
  const StoredIndex* failed = find(IndexOwner::pending, IndexState::failed);
  if (failed == nullptr || digest != pending_digest_ || !serves_any_of(*failed, bound)) return {};
  return failed->failure_text();
}

// --- changes ------------------------------------------------------------------------------------

StoredIndex& IndexCatalog::find_or_add(const TableIndex& bound, StoredIndex::Owner owner) {
  for (StoredIndex& index : indexes_)
    if (index.serves(bound)) return index;
  ByteWriter id;
  id.varint(next_id_++);  // no such number is the beginning of another
  indexes_.push_back({.prefix = store::key_in(store::Space::index_entries, id.take_bytes().view()),
                      .owner = owner,
                      .name = bound.name,
                      .fields = bound.fields,
                      .layout = bound.layout});
  return indexes_.back();
}

void IndexCatalog::set_pending(const Definition& bound, const std::string& digest) {
  remove_if([&](const StoredIndex& index) {
    const bool has_refused_other = index.state == IndexState::failed && digest != pending_digest_;
    return index.owner == IndexOwner::pending &&
           (has_refused_other || !serves_any_of(index, bound));
  });
  pending_digest_ = digest;
  for (const TableIndex& index : bound.indexes) find_or_add(index, IndexOwner::pending);
}

void IndexCatalog::cancel_pending() {
  remove_if([](const StoredIndex& index) { return index.owner == IndexOwner::pending; });
}

void IndexCatalog::set_active(const Definition& bound) {
  for (StoredIndex& index : indexes_)
    if (index.owner == IndexOwner::active) index.owner = IndexOwner::former;
  for (const TableIndex& index : bound.indexes) {
    StoredIndex& stored = find_or_add(index, IndexOwner::active);
    stored.owner = IndexOwner::active;
    stored.name = index.name;
    stored.fields = index.fields;
  }
  auto former =
      static_cast<size_t>(std::ranges::count(indexes_, IndexOwner::former, &StoredIndex::owner));
  remove_if([&](const StoredIndex& index) {
    if (index.owner != IndexOwner::former) return false;
    return former-- > kFormerIndexesMax || index.state != IndexState::ready ||
           std::ranges::count(bound.indexes, index.name, &TableIndex::name) > 0;
  });
}

void IndexCatalog::set_ready(const std::string& prefix) {
  for (StoredIndex& index : indexes_)
    if (index.prefix == prefix && index.state == IndexState::building)
      index.state = IndexState::ready;
}

void IndexCatalog::fail(const std::string& prefix, std::string reason) {
  const auto index = std::ranges::find(indexes_, prefix, &StoredIndex::prefix);
  if (index == indexes_.end() || index->state == IndexState::failed) return;
  emptied_.push_back(*index);
  index->state = IndexState::failed;
  index->failure = std::move(reason);
  if (index->owner == IndexOwner::former) indexes_.erase(index);
}

size_t IndexCatalog::forget_failures() {
  return remove_if([](const StoredIndex& index) { return index.state == IndexState::failed; });
}

size_t IndexCatalog::remove_if(const std::function<bool(const StoredIndex&)>& matches) {
  return std::erase_if(indexes_, [&](const StoredIndex& index) {
    if (!matches(index)) return false;
    if (index.state != IndexState::failed) emptied_.push_back(index);
    return true;
  });
}

}  // namespace raftcs::tables
