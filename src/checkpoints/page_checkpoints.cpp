// page_checkpoints.cpp: see page_checkpoints.hpp.
#include "checkpoints/page_checkpoints.hpp"

#include <algorithm>

#include "checkpoints/repair.hpp"

namespace raftcs::files {
namespace {

class PageReader final : public CheckpointReader {
 public:
  explicit PageReader(std::unique_ptr<Store> store)
      : store_(std::move(store)), list_(list_of(*store_)) {}

  const CopyList& list() const override { return list_; }
  uint64_t bytes_all() const override { return bytes_of(list_); }
  size_t hashed_bytes() const override { return kPageBytes; }
  Result<size_t> read(uint32_t file, uint64_t offset, void* out, size_t size) override {
    RCS_ASSIGN(id, store_->open_file(list_.files.at(file).name, false));
    return store_->read(id, offset, out, size);
  }
  Result<Answer> answer(const Bytes& request, uint64_t bytes_max) override {
    RCS_ASSIGN(ask, decode_copy_request(request));
    RCS_ASSIGN(part, part_of(*store_, ask, pages_of(bytes_max)));
    return Answer{encode(part), bytes_before(list_, ask.file, part.next)};
  }

 private:
  const std::unique_ptr<Store> store_;
  const CopyList list_;
};

// Repairs the local checkpoint if the plan allows that, and otherwise copies the sender's. It has
// one request in flight, whose size the sender limits.
class PageReceiver final : public CheckpointReceiver {
 public:
  PageReceiver(sys::FileSystem& fs, Where where, const Bounds& bounds, CopyList list,
               const ReceivePlan& plan)
      : fs_(fs), where_(std::move(where)), bounds_(bounds), list_(std::move(list)), plan_(plan) {}

  Status begin() {
    // An interrupted merge may have overwritten pages of a checkpoint before the member's own.
    is_complete_ = plan_.keep != 0 && plan_.index >= plan_.keep && !plan_.doubts && is_here();
    if (is_complete_) return Status::ok();
    if (plan_.doubts) drop_cache();
    if (!plan_.own_digest) return begin_copy();
    auto own = Store::open_to_read(fs_, where_, {plan_.keep, 0});
    if (own && (*own)->digest() == *plan_.own_digest) {
      repair_ = std::make_unique<Repair>(std::move(*own), list_);
      return Status::ok();
    }
    if (!own && !is_unusable(own.status())) return own.status();
    plan_.keep = 0;
    return begin_copy();
  }

  Result<std::vector<Bytes>> requests(uint64_t /*window_bytes*/) override {
    if (is_complete_) return std::vector<Bytes>();
    Result<CopyRequest> ask = repair_ != nullptr ? repair_->next() : copy_->next();
    if (lacks_page(ask.status())) {
      RCS_TRY(begin_copy());
      ask = copy_->next();
    }
    RCS_TRY(ask.status());
    is_complete_ = ask->count == 0;
    return is_complete_ ? std::vector<Bytes>() : std::vector{encode(*ask)};
  }

  Status take(const Bytes& answer) override {
    RCS_ASSIGN(part, decode_part(answer));
    const Status taken = repair_ != nullptr ? repair_->take(part) : copy_->take(part);
    return lacks_page(taken) ? begin_copy() : taken;
  }

  State progress() const override {
    if (repair_ != nullptr)
      return {0, repair_->bytes_done(), repair_->bytes_all(), is_complete_, is_complete_};
    if (copy_ == nullptr) return {.is_complete = is_complete_};
    return {copy_->bytes(), copy_->bytes_done(), copy_->bytes_all(), is_complete_};
  }

  Status finish(bool /*is_engine_corrupt*/) override {
    return copy_ == nullptr ? Status::ok() : copy_->finish({plan_.index, 0});
  }

  bool resume(const std::optional<CheckpointId>&) override {
    if (copy_ != nullptr) (void)copy_->save();  // on failure the pages are fetched again
    return false;
  }

 private:
  static bool is_unusable(const Status& opened) {
    return opened.code() == RAFTCS_ERR_NOT_FOUND || opened.code() == RAFTCS_ERR_CORRUPT;
  }
  // The sender has another version of a corrupt page, so the repair becomes a copy.
  bool lacks_page(const Status& status) const {
    return repair_ != nullptr && status.code() == RAFTCS_ERR_NOT_FOUND;
  }
  // Only the service's own checkpoints could have removed it, and the service takes no more.
  bool is_here() const {
    const auto store = Store::open_to_read(fs_, where_, {plan_.index, 0});
    return store && list_of(**store).digest == list_.digest;
  }
  // The cache may hide what scrubbing has found. Reads that bypass it would fetch single pages.
  void drop_cache() const {
    const auto names = where_.list(fs_);
    if (!names) return;
    for (const std::string& name : *names)
      if (const auto file = fs_.open(where_.path(name), sys::OpenMode::read))
        (void)(*file)->drop_cache();
  }
  Status begin_copy() {
    repair_.reset();
    if (plan_.keep != 0) {
      auto preserving = Copy::begin_preserving(fs_, where_, {plan_.keep, 0}, {plan_.index, 0},
                                               bounds_, list_, plan_.doubts);
      if (preserving) copy_ = std::move(*preserving);
      if (!is_unusable(preserving.status())) return preserving.status();
    }
    RCS_ASSIGN(copy, Copy::begin(fs_, where_, bounds_, list_, plan_.doubts));
    copy_ = std::move(copy);
    return Status::ok();
  }

  sys::FileSystem& fs_;
  const Where where_;
  const Bounds bounds_;
  const CopyList list_;
  ReceivePlan plan_;
  std::unique_ptr<Repair> repair_;  // at most one of these two is set
  std::unique_ptr<Copy> copy_;
  bool is_complete_ = false;
};

Result<Page> page_of_stream(const Stream& stream, uint32_t file, uint64_t number) {
  Page page{};
  const uint64_t at = number * kPageBytes;
  RCS_TRY(stream.read(file, at, page.bytes,
                      std::min<uint64_t>(kPageBytes, stream.list().files[file].size - at)));
  return page;
}

}  // namespace

Result<std::unique_ptr<CheckpointReader>> PageCheckpoints::open(const CheckpointId& id) {
  RCS_ASSIGN(store, Store::open_to_read(fs_, where_, {id.index, 0}));
  return std::unique_ptr<CheckpointReader>(std::make_unique<PageReader>(std::move(store)));
}

Result<std::unique_ptr<CheckpointReceiver>> PageCheckpoints::receive(CopyList list,
                                                                     const ReceivePlan& plan,
                                                                     const Bounds& bounds) {
  auto receiver = std::make_unique<PageReceiver>(fs_, where_, bounds, std::move(list), plan);
  RCS_TRY(receiver->begin());
  return std::unique_ptr<CheckpointReceiver>(std::move(receiver));
}

Status PageCheckpoints::restore(uint64_t index, const Stream& stream) {
  RCS_ASSIGN(copy, Copy::begin(fs_, where_, {}, stream.list(), false));
  for (;;) {
    RCS_ASSIGN(ask, copy->next());
    if (ask.count == 0) return copy->finish({index, 0});
    const uint64_t end = ask.page + std::min<uint64_t>(ask.count, kCopiedPagesMax);
    CopyPart part;
    for (part.next = ask.page; part.next < end; ++part.next) {
      RCS_ASSIGN(page, page_of_stream(stream, ask.file, part.next));
      part.pages.emplace_back(part.next, page);
    }
    RCS_TRY(copy->take(part));
  }
}

Result<uint64_t> PageCheckpoints::digest_of(const Stream& stream) {
  uint64_t digest = 0;
  for (uint32_t i = 0; i < stream.list().files.size(); ++i) {
    const CopyList::File& file = stream.list().files[i];
    const uint64_t name = hash_name(file.name);
    digest += hash_bytes(&file.size, sizeof file.size, name);
    for (uint64_t n = 0; n < pages_of(file.size); ++n) {
      RCS_ASSIGN(page, page_of_stream(stream, i, n));
      digest += hash_page(name, n, page);
    }
  }
  return digest;
}

}  // namespace raftcs::files
