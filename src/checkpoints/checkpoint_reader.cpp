// checkpoint_reader.cpp: see checkpoint_reader.hpp.
#include "checkpoints/checkpoint_reader.hpp"

#include <utility>

#include "checkpoints/directory/directory_reader.hpp"

namespace raftcs::files {
namespace {

class PagesReader final : public CheckpointReader {
 public:
  explicit PagesReader(std::unique_ptr<Store> store)
      : store_(std::move(store)), list_(list_of(*store_)) {}

  const CopyList& list() const override { return list_; }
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

}  // namespace

Result<std::unique_ptr<CheckpointReader>> open_checkpoint(sys::FileSystem& fs, const Where& where,
                                                          const CheckpointId& id) {
  if (id.manifest != 0) {
    RCS_ASSIGN(reader, DirectoryReader::open(fs, DirectoryRoot::of(where), id));
    return std::unique_ptr<CheckpointReader>(std::move(reader));
  }
  RCS_ASSIGN(store, Store::open_to_read(fs, where, {id.index, 0}));
  return std::unique_ptr<CheckpointReader>(std::make_unique<PagesReader>(std::move(store)));
}

}  // namespace raftcs::files
