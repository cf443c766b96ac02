// store_checkpoints.cpp: the part of Store that creates checkpoints, makes them durable, and merges
// obsolete ones.
#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/mutant.hpp"
#include "checkpoints/store.hpp"

namespace raftcs::files {
namespace {

// A longer merge follows the checkpoint, for which commands, backups and shutdowns may be waiting.
constexpr uint64_t kQuickMergeBytes = 32 << 20;
constexpr uint64_t kAmpleSpaceBytes = uint64_t{2} << 30;

uint64_t layer_bytes(const std::vector<std::shared_ptr<Layer>>& layers) {
  uint64_t bytes = 0;
  for (const std::shared_ptr<Layer>& layer : layers) bytes += layer->slots() * kPageBytes;
  return bytes;
}

}  // namespace

Status Store::freeze(const Label& label) {
  const uint64_t current = digest();
  mark();
  const std::lock_guard lock(mutex_);
  const Label& last = live().parent;
  if (label < last || (label == last && current != frozen_digest_))
    return {RAFTCS_ERR_BAD_STATE,
            "the state files are newer than entry " + std::to_string(label.index)};
  frozen_digest_ = current;
  return label == last ? Status::ok() : end_layer(label);
}

Status Store::freeze_earlier(const Label& label) {
  frozen_digest_ = digest();
  mark();
  const std::lock_guard lock(mutex_);
  return end_layer(label);
}

// Requires: the mutex is locked.
Status Store::end_layer(const Label& label) {
  RCS_CHECK(stale_.empty() && changes_.empty());  // sum_ is exact, and undo() cannot reach back
  for (FileId id = 0; id < live().parts(); ++id)
    if (live().part(id) != nullptr) live().part_at(id).name = files_[id].name;
  live().label = label;
  live().sum = sum_;
  order_.clear();
  in_memory_ = 0;
  begin_layer();
  return Status::ok();
}

// Runs only once a later checkpoint exists: until then, an instance may still be using these files.
Status Store::remove_strays() {
  for (; !strays_.empty(); strays_.pop_back()) {
    const std::string path = where_.path(strays_.back());
    RCS_ASSIGN(there, fs_.exists(path));
    if (there) RCS_TRY(fs_.remove(path));
  }
  return Status::ok();
}

// Sets is_behind_ if a layer is larger than the host normally allows, which means that its
// checkpoint was delayed. Requires: the mutex is locked.
void Store::update_is_behind() {
  is_behind_ = std::any_of(layers_.begin(), layers_.end(), [this](const auto& layer) {
    return (layer == layers_.back() || layer->is_complete) && layer->slots() > bounds_.pages_behind;
  });
}

Status Store::save() {
  WriteThrottle pace(bounds_.shares_disk, is_behind_);
  for (;;) {
    std::shared_ptr<Layer> layer;
    size_t older = 0;
    {
      const std::lock_guard lock(mutex_);
      while (older + 1 < layers_.size() && layers_[older]->is_complete) ++older;
      if (older + 1 >= layers_.size()) break;
      layer = layers_[older];
      RCS_CHECK(older == 0 || layer->parent == layers_[older - 1]->label);
    }
    RCS_TRY(note(layer->save(
        [&](uint32_t file, uint64_t page) -> Result<uint64_t> {
          const std::lock_guard lock(mutex_);
          const Layer::Part* part = layer->part(file);
          return page >= part->base ? Result<uint64_t>(0) : hash_below(file, page, older);
        },
        pace)));
    layer->drop_pages(mutex_);
    const std::lock_guard lock(mutex_);
    layer->is_complete = true;
    update_is_behind();
  }
  return remove_strays();
}

Status Store::checkpoint(const Label& durable) {
  const uint64_t bytes = layer_bytes(mergeable(durable));
  const auto is_space_short = [&] {
    const Result<uint64_t> free = fs_.free_bytes(where_.directory);
    return !free || *free < bytes + kAmpleSpaceBytes;
  };
  if (bytes <= kQuickMergeBytes || is_space_short()) (void)merge(durable);  // tried again later
  RCS_TRY(corruption());
  return save();
}

// The oldest first.
std::vector<std::shared_ptr<Layer>> Store::mergeable(const Label& durable) const {
  std::vector<std::shared_ptr<Layer>> found;
  const std::lock_guard lock(mutex_);
  for (const std::shared_ptr<Layer>& layer : layers_) {
    const bool is_needed = layer->label > durable && !RCS_MUTANT("PS-16");
    if (!layer->is_complete || is_needed) break;
    found.push_back(layer);
  }
  return found;
}

// Each layer is closed at once, because the next one may need its space.
Status Store::merge(const Label& durable) {
  std::vector<std::shared_ptr<Layer>> todo = mergeable(durable);
  activity_->merge_bytes = layer_bytes(todo);
  Status merged;
  for (std::shared_ptr<Layer>& layer : todo) {
    merged = merge(*layer, durable);
    if (!merged.is_ok()) break;
    WriteThrottle pace(bounds_.shares_disk, is_behind_);
    if (layer.use_count() == 1) layer->shrink(pace);  // else a page is being read from it
    layer.reset();
  }
  activity_->merge_bytes = activity_->merged_bytes = 0;
  return merged;
}

// A corrupt page of the oldest layer needs no repair if a later checkpoint replaces it. The merge
// skips it once that checkpoint is durable.
Status Store::judge_bad_page(const Label& durable, FileId file, uint64_t page, const Status& why) {
  if (why.code() != RAFTCS_ERR_CORRUPT) return why;
  const size_t durable_layers = mergeable(durable).size();
  {
    const std::lock_guard lock(mutex_);
    for (size_t i = 1; i + 1 < layers_.size(); ++i)
      if (layers_[i]->replaces(file, page)) return i < durable_layers ? Status::ok() : why;
  }
  return note(why);
}

// Requires: `layer` is the oldest layer.
Status Store::merge(Layer& layer, const Label& durable) {
  {
    const std::lock_guard lock(mutex_);
    RCS_CHECK(layers_.size() > 1 && &layer == layers_.front().get());
  }
  RCS_CHECK(layer.is_complete && layer.label <= durable);  // the invariant of store.hpp
  // A merge that failed after it had replaced meta is repeated.
  RCS_CHECK(main_.label() == layer.parent || main_.label() == layer.label);
  if (RCS_MUTANT("PS-16-layer")) RCS_TRY(layer.remove());
  WriteThrottle pace(bounds_.shares_disk, is_behind_);
  const auto wrote = [&](sys::File& pages, size_t bytes) {
    activity_->merged_bytes += bytes;
    return pace.wrote(pages, bytes);
  };
  const auto bad_page = [&](FileId file, uint64_t page, const Status& why) {
    return judge_bad_page(durable, file, page, why);
  };
  RCS_TRY(main_.merge(layer, wrote, bad_page));
  {
    const std::lock_guard lock(mutex_);
    layers_.pop_front();
    update_is_behind();
  }
  ++activity_->merges;
  RCS_CHECK(main_.label() == layer.label);  // meta is durable before the layer is removed
  return layer.remove();
}

}  // namespace raftcs::files
