// store.hpp: files that follow the log, for state that outgrows memory.
//
// A state machine reads and writes them, and never syncs. After a restart they are exactly as they
// were at a snapshot, and the log does the rest.
//
//   main     the pages of the last snapshot that was merged (main_pages.hpp)
//   layers   what has changed since: one for each snapshot behind it, and one for what changes now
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

#include "files/activity.hpp"
#include "files/layer.hpp"
#include "files/main_pages.hpp"
#include "files/views.hpp"

namespace raftcs::files {

struct Bounds {
  size_t pages_in_memory = 16'384;  // changed ones; more are put into a file
  size_t stale_max = 1'024;         // pages whose hash is computed later
  size_t pages_for_views = 16'384;  // as they were; more end the oldest view
  size_t pages_behind = 98'304;     // of one layer; with more, save and merge hurry
  bool shares_disk = false;         // save and merge leave it to others for half of the time
};

constexpr size_t kFilesMax = 1'024;
constexpr size_t kNameBytesMax = 255;

class View;

class Store {
 public:
  // A later state of `keep`, which stays as it is, or that one. NOT_FOUND: it is not here.
  static Result<std::unique_ptr<Store>> open_beside(sys::FileSystem& fs, const Where& where,
                                                    const Label& keep, const Label& before,
                                                    const Bounds& bounds);
  // As they were at `at`: a label that was saved, or the first one, for no files at all. NOT_FOUND:
  // that state is not here.
  static Result<std::unique_ptr<Store>> open(sys::FileSystem& fs, const Where& where,
                                             const Label& at, const Bounds& bounds);
  // To read only, while another process or thread may have them open to write. Requires: that one
  // merges nothing behind `at` meanwhile.
  static Result<std::unique_ptr<Store>> open_to_read(sys::FileSystem& fs, const Where& where,
                                                     const Label& at, const Bounds& bounds = {});
  // Whatever is here, for another state to be made of it: no earlier one can be opened then. Its
  // label is below those of all entries, and grows with each that is saved on the way.
  static Result<std::unique_ptr<Store>> open_to_remake(sys::FileSystem& fs, const Where& where,
                                                       const Bounds& bounds);
  // What is written is in memory and gone with the next beginning. Requires: begin_on() first.
  static std::unique_ptr<Store> above_views(const Bounds& bounds);
  void begin_on(std::shared_ptr<const View> view);
  void leave_view() { below_.reset(); }

  // Tells what it does there. Requires: nobody uses it yet.
  void tell(std::shared_ptr<Activity> activity) { activity_ = std::move(activity); }

  const Label& label() const { return layers_.back()->parent; }  // of the last state with a name

  using FileId = uint32_t;                                         // until the store is closed
  Result<FileId> open_file(const std::string& name, bool create);  // NOT_FOUND without `create`
  uint64_t size(FileId file) const { return files_[file].size; }
  struct Named {
    std::string name;
    uint64_t size = 0;
    bool exists = false;
  };
  std::vector<Named> files() const;  // by number
  bool has(FileId file) const { return file < files_.size(); }
  // Of a page; 0: zeros.
  Result<uint64_t> hash(FileId file, uint64_t page);
  Result<size_t> read(FileId file, uint64_t offset, void* out, size_t size);
  Status write(FileId file, uint64_t offset, const void* data, size_t size);
  Status truncate(FileId file, uint64_t size);
  Status remove(FileId file);

  // undo() makes all files as they were at the last mark().
  void mark();
  Status undo();

  // Equal for equal files, whatever led to them.
  uint64_t digest();

  // BAD_STATE: there is a later state. The last one's label again: nothing has changed since.
  Status freeze(const Label& label);
  // As an earlier state, which another member had. Labels behind it may then be given again.
  Status freeze_earlier(const Label& label);
  Status save();                       // all that was frozen
  Status merge(const Label& durable);  // what was saved, up to there

  // save(), after merge() if that is quick or disk space is short. Fails if there is corruption().
  Status checkpoint(const Label& durable);

  // What a view, save() or merge() has found corrupt. Any thread may ask.
  Status corruption() const;
  // Overwrites a corrupt page where it is stored. False: `intact` is another version of the page.
  // Requires: open_to_read(), and no store writes these files.
  Result<bool> repair(FileId file, uint64_t page, const Page& intact);

  size_t pages_in_memory() const { return in_memory_; }
  uint64_t bytes() const;          // of all files
  uint64_t changed_bytes() const;  // since the last state with a name, about

  // For View. The first one requires: nothing changes the files meanwhile.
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
  struct ChangedPart {  // its size, or whether it exists
    FileId file;
    bool was_touched, existed;
    uint64_t size, base;
    uint64_t cut;  // the sum of the hashes that went
  };
  using Change = std::variant<ChangedPage, ChangedPart>;
  using Place = Layer::Place;

  Store(sys::FileSystem& fs, const Where& where, const Bounds& bounds)
      : fs_(fs),
        where_(where),
        bounds_(bounds),
        main_(fs, where, mutex_),
        views_(bounds.pages_for_views) {}
  using State = std::pair<Label, uint64_t>;  // and the number of its layer
  using States = std::map<State, Label>;     // with the state that each follows
  Status load(const Label& at, bool to_read);
  Status check_hashes();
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
  void look_behind();
  Status merge(Layer& layer, const Label& durable);

  sys::FileSystem& fs_;
  const Where where_;
  const Bounds bounds_;
  std::shared_ptr<Activity> activity_ = std::make_shared<Activity>();
  mutable std::mutex mutex_;  // of layers_, what is in them, and hashes of main
  MainPages main_;
  std::shared_ptr<const View> below_;          // in the place of main
  std::deque<std::shared_ptr<Layer>> layers_;  // oldest first; the last one changes
  Views views_;                                // likewise
  // The last page of which a part was read from a file, and its hash; likewise. A plugin looks at
  // the head of a file in each call, and a page is checked whole.
  Page glimpsed_{};
  uint64_t glimpsed_hash_ = 0;
  std::atomic<bool> is_behind_{false};
  uint64_t layer_number_ = 0;
  std::vector<std::string> strays_;      // layers of states that nobody will ask for
  std::vector<std::string> unfinished_;  // those of them without a trailer
  std::atomic<bool> is_corrupt_{false};
  Status corruption_;           // written once, before is_corrupt_
  uint64_t frozen_digest_ = 0;  // of the state label()
  std::vector<File> files_;
  std::map<std::string, FileId> names_;

  uint64_t sum_ = 0;  // of the hashes of all pages; of stale ones, of the hash that they had
  std::vector<std::pair<FileId, uint64_t>> stale_;
  std::deque<std::pair<FileId, uint64_t>> order_;  // pages in memory, the oldest first
  size_t in_memory_ = 0;
  uint64_t mark_ = 1;
  std::vector<Change> changes_;  // since the mark
};

}  // namespace raftcs::files
