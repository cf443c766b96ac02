// store.hpp: files that are recovered from the log, for state that outgrows memory.
//
// A state machine reads and writes them, and never syncs. After a restart they are exactly as they
// were at a snapshot, and log replay does the rest.
//
//   main     the pages of the last snapshot that was merged (main_pages.hpp)
//   layers   what has changed since: one for each later snapshot, and one for current changes
//
// freeze() seals the newest layer as a checkpoint, at no cost. save() makes it durable; then the
// host may reference it in a snapshot. Once that snapshot is durable, older checkpoints are
// obsolete, and merge() applies the layer to main. Until then the files can be opened at any saved
// checkpoint.
//
// Invariant: only durable layers are merged into main, and only up to a checkpoint that the host
// references durably. So an interrupted merge is simply repeated.
//
// Threads: save() and merge() belong to one thread, views (view.hpp) to any, all else to another,
// that of the state machine.
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "checkpoints/activity.hpp"
#include "checkpoints/layer.hpp"
#include "checkpoints/main_pages.hpp"
#include "checkpoints/views.hpp"

namespace raftcs::files {

struct Bounds {
  size_t pages_in_memory = 16'384;  // changed pages beyond this are spilled to disk
  size_t stale_max = 1'024;         // pages whose hashing may be deferred
  size_t pages_for_views = 16'384;  // old pages kept for views; more cancel the oldest view
  size_t pages_behind = 98'304;     // with a larger layer, save and merge are not throttled
  bool shares_disk = false;         // save and merge leave the disk idle half of the time
};

constexpr size_t kFilesMax = 1'024;
constexpr size_t kNameBytesMax = 255;

// What becomes of a removed file's slot, which is its number and name on disk.
enum class FreeSlots : uint8_t {
  kept,              // for the same name, so it counts against kFilesMax
  reused_when_full,  // where the feature level is not known: release 0.8 cannot merge a reused slot
  reused,
};

class View;

class Store {
 public:
  // Opens the latest checkpoint before `before` that builds on `keep`, or else `keep` itself, which
  // stays intact. NOT_FOUND: `keep` does not exist.
  static Result<std::unique_ptr<Store>> open_preserving(sys::FileSystem& fs, const Where& where,
                                                        const Label& keep, const Label& before,
                                                        const Bounds& bounds);
  // Opens the checkpoint `at`: a label that was saved, or the zero label for an empty store.
  // NOT_FOUND: that checkpoint does not exist.
  static Result<std::unique_ptr<Store>> open(sys::FileSystem& fs, const Where& where,
                                             const Label& at, const Bounds& bounds);
  // Opens read-only, while another process or thread may write the files. Requires: the writer
  // merges no checkpoint after `at` meanwhile.
  static Result<std::unique_ptr<Store>> open_to_read(sys::FileSystem& fs, const Where& where,
                                                     const Label& at, const Bounds& bounds = {});
  // Opens the existing files as the basis of a transfer. Earlier checkpoints can then no longer be
  // opened. The label has index 0, below all entries, and its part grows with each save.
  static Result<std::unique_ptr<Store>> open_for_transfer(sys::FileSystem& fs, const Where& where,
                                                          const Bounds& bounds);
  // Creates a store whose writes stay in memory until the next begin_on(). Call that before use.
  static std::unique_ptr<Store> above_views(const Bounds& bounds);
  void begin_on(std::shared_ptr<const View> view);
  void leave_view() { below_.reset(); }

  // Counts the store's activity in `activity`. Requires: the store is not in use yet.
  void tell(std::shared_ptr<Activity> activity) { activity_ = std::move(activity); }

  const Label& label() const { return layers_.back()->parent; }  // the latest checkpoint

  // Requires: no view begins meanwhile.
  void set_free_slots(FreeSlots rule) { free_slots_ = rule; }
  FreeSlots free_slots() const { return free_slots_; }

  using FileId = uint32_t;  // a slot; valid until the file is removed or its creation is undone
  std::optional<FileId> find(const std::string& name) const;
  Result<FileId> open_file(const std::string& name, bool create);  // NOT_FOUND without `create`
  uint64_t size(FileId file) const { return files_[file].size; }
  struct Named {
    std::string name;
    uint64_t size = 0;
    bool exists = false;
  };
  std::vector<Named> files() const;  // by number
  // Returns the hash of a page, which is 0 for a page of zeros.
  Result<uint64_t> hash(FileId file, uint64_t page);
  Result<size_t> read(FileId file, uint64_t offset, void* out, size_t size);
  Status write(FileId file, uint64_t offset, const void* data, size_t size);
  Status truncate(FileId file, uint64_t size);
  Status remove(FileId file);

  // undo() reverts all files to the last mark().
  void mark();
  Status undo();

  // Equal contents have equal digests, whatever writes produced them.
  uint64_t digest();

  // BAD_STATE: a later checkpoint exists. The last label may be repeated only if nothing changed.
  Status freeze(const Label& label);
  // Freezes under an earlier label, received from another member. Later labels may then be reused.
  Status freeze_earlier(const Label& label);
  Status save();                       // makes all frozen layers durable
  Status merge(const Label& durable);  // merges the saved layers up to `durable`

  // save(), after merge() if that is quick or disk space is short. Fails if there is corruption().
  Status checkpoint(const Label& durable);

  // The first corruption that a view, save() or merge() has found. Any thread may call this.
  Status corruption() const;
  // Overwrites a corrupt page where it is stored. False: `intact` is another version of the page.
  // Requires: open_to_read(), and no store writes these files.
  Result<bool> repair(FileId file, uint64_t page, const Page& intact);

  size_t pages_in_memory() const { return in_memory_; }
  uint64_t bytes() const;          // of all files
  uint64_t changed_bytes() const;  // approximate, since the last checkpoint

  // For View. begin_view() requires that no call changes the files meanwhile.
  Views::Place begin_view();
  void end_view(Views::Place moment);
  Status read_page_at(Views::Place moment, FileId file, uint64_t page, const PagePart& out);
  void end_views(const Status& why);

 private:
  using File = FileState;
  struct ChangedPage {
    FileId file;
    uint64_t page;
    Layer::Place before;
  };
  struct ChangedPart {  // undo record for a file's size or existence
    FileId file;
    bool was_touched, existed;
    uint64_t size, base;
    uint64_t cut;  // the sum of the hashes of the truncated pages
  };
  struct ChangedName {
    FileId file;
    std::string before;
  };
  using Change = std::variant<ChangedPage, ChangedPart, ChangedName>;
  using Place = Layer::Place;

  Store(sys::FileSystem& fs, const Where& where, const Bounds& bounds)
      : fs_(fs),
        where_(where),
        bounds_(bounds),
        main_(fs, where, mutex_),
        views_(bounds.pages_for_views) {}
  using State = std::pair<Label, uint64_t>;  // a checkpoint and the number of its layer
  using States = std::map<State, Label>;     // maps each checkpoint to its parent
  Status load(const Label& at, bool to_read);
  Status check_hashes();
  Result<FileId> slot_for(const std::string& name);
  void set_name(FileId file, const std::string& name);
  Label newest(const States& states) const;
  Result<States> find_states();
  Status end_layer(const Label& label);
  std::optional<std::vector<State>> way_to(const Label& at, const States& states) const;
  Status load_layers(const Label& at);
  Status remove_strays();
  void remove_unfinished();
  Status note(Status status);
  std::vector<std::shared_ptr<Layer>> mergeable(const Label& durable) const;
  Status judge_bad_page(const Label& durable, FileId file, uint64_t page, const Status& why);
  void begin_layer();
  Layer& live() { return *layers_.back(); }

  Status read_page(FileId id, const File& file, uint64_t page, const PagePart& out);
  Status keep_for_views(FileId file, uint64_t from, uint64_t to);
  Result<uint64_t> hash_below(FileId file, uint64_t page, size_t layers);
  Layer::Part& touch(FileId file, uint64_t cut = 0);
  void remember(FileId file, uint64_t page, Place* place, bool is_replaced = false);
  Status change(FileId file, uint64_t page, size_t at, const void* data, size_t size);
  Status cut(FileId file, uint64_t size);
  Status undo(ChangedPage* change);
  void undo(const ChangedPart& change);
  void refresh(FileId file, uint64_t page, Place* place);
  void refresh_all();
  Status free_memory();
  void update_is_behind();
  Status merge(Layer& layer, const Label& durable);

  sys::FileSystem& fs_;
  const Where where_;
  const Bounds bounds_;
  std::shared_ptr<Activity> activity_ = std::make_shared<Activity>();
  mutable std::mutex mutex_;  // guards layers_, their contents, and the hashes of main_
  MainPages main_;
  std::shared_ptr<const View> below_;          // if set, it is read instead of main_
  std::deque<std::shared_ptr<Layer>> layers_;  // oldest first; the last one changes
  Views views_;                                // guarded by mutex_
  // Caches the last page that was partly read from disk, and its hash; guarded by mutex_. A plugin
  // reads a file's header in each call, and each disk read verifies a whole page.
  Page cached_page_{};
  uint64_t cached_page_hash_ = 0;
  std::atomic<bool> is_behind_{false};
  uint64_t layer_number_ = 0;
  std::vector<std::string> strays_;      // layer files that the opened checkpoint does not need
  std::vector<std::string> unfinished_;  // the strays that have no trailer
  std::atomic<bool> is_corrupt_{false};
  Status corruption_;           // written once, before is_corrupt_
  uint64_t frozen_digest_ = 0;  // the digest at the checkpoint label()
  std::vector<File> files_;
  std::map<std::string, FileId> names_;  // of all slots, also of those whose file is removed
  FreeSlots free_slots_ = FreeSlots::reused_when_full;

  uint64_t sum_ = 0;  // the sum of all page hashes; a stale page counts with its old hash
  std::vector<std::pair<FileId, uint64_t>> stale_;
  std::deque<std::pair<FileId, uint64_t>> order_;  // pages in memory, the oldest first
  size_t in_memory_ = 0;
  uint64_t mark_ = 1;
  std::vector<Change> changes_;  // since the mark
};

}  // namespace raftcs::files
