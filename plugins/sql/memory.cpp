// memory.cpp: see memory.hpp.
#include "memory.hpp"

#include <atomic>
#include <cstdlib>
#include <stdexcept>

namespace sql {
namespace {

struct BlockHead {
  int size;
  uint32_t owner;  // 0: not counted
};

thread_local StatementMemory* stepping_memory = nullptr;
std::atomic<uint32_t> last_memory_id = 0;

BlockHead* head_of(void* data) {
  return data == nullptr ? nullptr : static_cast<BlockHead*>(data) - 1;
}

}  // namespace

void StatementMemory::install() {
  static const int code = [] {
    sqlite3_mem_methods methods{};
    methods.xMalloc = [](int size) { return resize(nullptr, size); };
    methods.xFree = release;
    methods.xRealloc = resize;
    methods.xSize = [](void* data) { return head_of(data)->size; };
    methods.xRoundup = [](int size) { return (size + 7) & ~7; };
    methods.xInit = [](void*) { return SQLITE_OK; };
    sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);  // its own counts take a lock of the process
    return sqlite3_config(SQLITE_CONFIG_MALLOC, &methods);
  }();
  if (code != SQLITE_OK) throw std::logic_error("SQLite was used before its allocator was set");
}

void StatementMemory::report_shortage() {
  if (stepping_memory != nullptr) stepping_memory->fail(Failure::kShortage);
}

void StatementMemory::fail(Failure why) {
  if (failure_ == Failure::kNone) failure_ = why;
}

int StatementMemory::step(sqlite3_stmt* statement) {
  struct End {
    ~End() { stepping_memory = nullptr; }
  } const end;
  stepping_memory = this;
  return sqlite3_step(statement);
}

void* StatementMemory::resize(void* old, int size) {
  const BlockHead before = old != nullptr ? *head_of(old) : BlockHead{};
  const bool is_large = size >= kLargeBlockBytes;
  StatementMemory* const memory = is_large || before.owner != 0 ? stepping_memory : nullptr;
  int64_t growth = 0;
  if (memory != nullptr) {
    while (memory->id_ == 0) memory->id_ = ++last_memory_id;
    growth = (is_large ? size : 0) - (before.owner == memory->id_ ? before.size : 0);
    if (growth > memory->left_bytes_) return memory->fail(Failure::kOverLimit), nullptr;
  }
  const size_t bytes = sizeof(BlockHead) + static_cast<size_t>(size);
  auto* const head = static_cast<BlockHead*>(old == nullptr ? std::malloc(bytes)
                                                            : std::realloc(head_of(old), bytes));
  if (head == nullptr) return report_shortage(), nullptr;
  // Reading a text between two steps may enlarge it by its final zero: it keeps its owner then.
  *head = {size, memory == nullptr ? before.owner : is_large ? memory->id_ : 0};
  if (memory != nullptr) memory->left_bytes_ -= growth;
  return head + 1;
}

void StatementMemory::release(void* data) {
  BlockHead* const head = head_of(data);
  if (head == nullptr) return;
  if (head->owner != 0 && stepping_memory != nullptr && stepping_memory->id_ == head->owner)
    stepping_memory->left_bytes_ += head->size;
  std::free(head);
}

}  // namespace sql
