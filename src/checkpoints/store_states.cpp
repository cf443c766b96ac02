// store_states.cpp: the part of Store that tracks the available checkpoints and the chain of layers
// from main to each.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "checkpoints/store.hpp"

namespace raftcs::files {
namespace {

constexpr char kLayerName[] = "layer-";

}  // namespace

void Store::begin_layer() {
  auto layer = std::make_shared<Layer>(fs_, where_, kLayerName + std::to_string(++layer_number_));
  layer->parent = layers_.empty() ? main_.label() : layers_.back()->label;
  layers_.push_back(std::move(layer));
}

Result<Store::States> Store::find_states() {
  RCS_ASSIGN(names, where_.list(fs_));
  States states;
  for (const std::string& name : names) {
    if (!name.starts_with(kLayerName)) continue;
    strays_.push_back(name);
    const uint64_t number = std::strtoull(name.c_str() + sizeof kLayerName - 1, nullptr, 10);
    layer_number_ = std::max(layer_number_, number);
    const auto head = Layer::read_head(fs_, where_.path(name));
    if (!head && head.status().code() != RAFTCS_ERR_CORRUPT) return head.status();
    if (head && *head) states[{(*head)->label, number}] = (*head)->parent;
    if (head && !*head) unfinished_.push_back(name);
  }
  return states;
}

// Replay spills the same pages again, so each restart would add a file until the next checkpoint.
// A store that still writes a layer has locked it. After a failure, save() removes the file.
void Store::remove_unfinished() {
  for (const std::string& name : std::exchange(unfinished_, {})) {
    const auto file = fs_.open(where_.path(name), sys::OpenMode::read);
    if (file && (*file)->lock_alone() && fs_.remove(where_.path(name)).is_ok())
      std::erase(strays_, name);
  }
}

// Returns the chain of layers from `at` down to main, the newest first. A label may occur twice: in
// a stray, or after freeze_earlier(). So a layer's parent is the last earlier layer with that
// label. The longest chain is chosen, because its oldest layer may be partly merged.
std::optional<std::vector<Store::State>> Store::way_to(const Label& at,
                                                       const States& states) const {
  std::optional<std::vector<State>> longest;
  std::vector<State> way;
  for (State below{at, UINT64_MAX};;) {
    if (below.first == main_.label()) longest = way;
    auto state = states.lower_bound(below);
    if (state == states.begin() || (--state)->first.first != below.first) return longest;
    way.push_back(state->first);
    below = {state->second, state->first.second};
  }
}

Label Store::newest(const States& states) const {
  for (auto state = states.rbegin(); state != states.rend(); ++state)
    if (way_to(state->first.first, states)) return state->first.first;
  return main_.label();
}

Result<std::unique_ptr<Store>> Store::open_preserving(sys::FileSystem& fs, const Where& where,
                                                      const Label& keep, const Label& before,
                                                      const Bounds& bounds) {
  Store here(fs, where, bounds);
  RCS_TRY(here.main_.open(true));
  RCS_ASSIGN(states, here.find_states());
  Label best = keep;
  for (const auto& [state, parent] : states) {
    const auto way = here.way_to(state.first, states);
    if (state.first >= before || !way) continue;
    const auto is_kept = [&](const State& each) { return each.first == keep; };
    if (keep == here.main_.label() || std::any_of(way->begin(), way->end(), is_kept))
      best = std::max(best, state.first);
  }
  return open(fs, where, best, bounds);
}

// An interrupted transfer leaves a checkpoint with index 0, from which this one resumes. Any other
// checkpoint is first merged, and then gets such a label.
Result<std::unique_ptr<Store>> Store::open_for_transfer(sys::FileSystem& fs, const Where& where,
                                                        const Bounds& bounds) {
  const auto remake = [&]() -> Result<std::unique_ptr<Store>> {
    for (;;) {
      Store here(fs, where, bounds);
      RCS_TRY(here.main_.open(true));
      RCS_ASSIGN(states, here.find_states());
      const Label newest = here.newest(states);
      if (newest.index == 0) return open(fs, where, newest, bounds);
      if (newest == here.main_.label()) {
        RCS_TRY(here.main_.rename({0, here.layer_number_ + 1}));
      } else {
        RCS_ASSIGN(all, open(fs, where, newest, bounds));
        RCS_TRY(all->merge(newest));
      }
    }
  };
  Result<std::unique_ptr<Store>> store = remake();
  return store.status().code() == RAFTCS_ERR_CORRUPT ? open(fs, where, {}, bounds)
                                                     : std::move(store);
}

Status Store::load_layers(const Label& at) {
  RCS_ASSIGN(states, find_states());
  const auto found = way_to(at, states);
  if (!found)
    return {RAFTCS_ERR_NOT_FOUND, "the files " + where_.path("*") + " are not those of entry " +
                                      std::to_string(at.index)};
  std::vector<std::string> way;
  for (const auto& [label, number] : *found) way.push_back(kLayerName + std::to_string(number));
  std::erase_if(strays_, [&](const std::string& name) {
    return std::find(way.begin(), way.end(), name) != way.end();
  });
  for (auto name = way.rbegin(); name != way.rend(); ++name) {
    auto layer = std::make_shared<Layer>(fs_, where_, *name);
    const size_t before = layers_.size();
    RCS_TRY(layer->load([&](uint32_t file, uint64_t page, uint64_t hash) -> Status {
      // Restore the hashes of main, which an interrupted merge may have corrupted on disk.
      for (size_t i = 0; i < before; ++i)
        if (layers_[i]->replaces(file, page)) return Status::ok();
      return main_.set_hash(file, page, hash);
    }));
    for (uint32_t id = 0; id < layer->parts(); ++id) {
      const Layer::Part* part = layer->part(id);
      if (part == nullptr) continue;
      if (id >= files_.size()) files_.resize(id + 1);
      files_[id] = {part->name, hash_name(part->name), part->size, part->exists};
    }
    sum_ = layer->sum;
    layers_.push_back(std::move(layer));
  }
  return Status::ok();
}

}  // namespace raftcs::files
