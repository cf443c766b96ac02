// store_saving.cpp: the part of Store that gives states their names, makes them durable, and merges
// those that nobody needs any more.
#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "files/store.hpp"

namespace raftcs::files {

Status Store::freeze(const Label& label) {
  refresh_all();
  mark();
  const std::lock_guard lock(mutex_);
  const Label& last = live().parent;
  if (label < last || (label == last && !live().is_empty()))
    return {RAFTCS_ERR_BAD_STATE, "there is a later state of the files than that of entry " +
                                      std::to_string(label.index)};
  return label == last ? Status::ok() : end_layer(label);
}

Status Store::freeze_earlier(const Label& label) {
  refresh_all();
  mark();
  const std::lock_guard lock(mutex_);
  return end_layer(label);
}

// Requires: the mutex is locked.
Status Store::end_layer(const Label& label) {
  live().label = label;
  live().sum = sum_;
  order_.clear();
  in_memory_ = 0;
  begin_layer();
  return Status::ok();
}

// Not before there is a later state: an instance that has these open may still go on.
Status Store::remove_strays() {
  for (; !strays_.empty(); strays_.pop_back()) {
    const std::string path = where_.path(strays_.back());
    RCS_ASSIGN(there, fs_.exists(path));
    if (there) RCS_TRY(fs_.remove(path));
  }
  return Status::ok();
}

// A layer is larger than the host lets it become, so its snapshot has had to wait. Requires: the
// mutex is locked.
void Store::look_behind() {
  is_behind_ = std::any_of(layers_.begin(), layers_.end(), [this](const auto& layer) {
    return (layer == layers_.back() || layer->is_complete) && layer->slots() > bounds_.pages_behind;
  });
}

Status Store::save() {
  Pace pace(bounds_.shares_disk, is_behind_);
  for (;;) {
    std::shared_ptr<Layer> layer;
    size_t older = 0;
    std::vector<std::string> names;
    {
      const std::lock_guard lock(mutex_);
      while (older + 1 < layers_.size() && layers_[older]->is_complete) ++older;
      if (older + 1 >= layers_.size()) break;
      layer = layers_[older];
      for (const File& file : files_) names.push_back(file.name);
    }
    RCS_TRY(layer->save(
        names,
        [&](uint32_t file, uint64_t page) -> Result<uint64_t> {
          const std::lock_guard lock(mutex_);
          const Layer::Part* part = layer->part(file);
          return page >= part->base ? Result<uint64_t>(0) : hash_below(file, page, older);
        },
        pace));
    layer->drop_pages(mutex_);
    const std::lock_guard lock(mutex_);
    layer->is_complete = true;
    look_behind();
  }
  return remove_strays();
}

// The oldest state first.
Status Store::merge(const Label& durable) {
  std::vector<std::shared_ptr<Layer>> todo;
  {
    const std::lock_guard lock(mutex_);
    for (const std::shared_ptr<Layer>& layer : layers_) {
      const bool is_needed = layer->label > durable && !RCS_MUTANT("PS-16");
      if (!layer->is_complete || is_needed) break;
      todo.push_back(layer);
    }
  }
  uint64_t bytes = 0;
  for (const std::shared_ptr<Layer>& layer : todo) bytes += layer->slots() * kPageBytes;
  activity_->merge_bytes = bytes;
  Status merged;
  size_t done = 0;
  while (done < todo.size() && (merged = merge(*todo[done])).is_ok()) ++done;
  activity_->merge_bytes = activity_->merged_bytes = 0;
  Pace pace(bounds_.shares_disk, is_behind_);
  for (size_t i = 0; i < done; ++i)
    if (todo[i].use_count() == 1) todo[i]->shrink(pace);  // else a page is being read from it
  return merged;
}

// Requires: it is the oldest.
Status Store::merge(Layer& layer) {
  std::vector<std::string> names;
  {
    const std::lock_guard lock(mutex_);
    for (const File& file : files_) names.push_back(file.name);
  }
  if (RCS_MUTANT("PS-16-layer")) RCS_TRY(layer.remove());
  Pace pace(bounds_.shares_disk, is_behind_);
  const auto wrote = [&](sys::File& pages, size_t bytes) {
    activity_->merged_bytes += bytes;
    return pace.wrote(pages, bytes);
  };
  RCS_TRY(main_.merge(layer, names, wrote));
  {
    const std::lock_guard lock(mutex_);
    layers_.pop_front();
    look_behind();
  }
  ++activity_->merges;
  return layer.remove();
}

}  // namespace raftcs::files
