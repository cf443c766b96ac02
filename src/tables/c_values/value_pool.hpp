// value_pool.hpp: the handles of raftcs_value.h that belong to one call, and its first error.
//
// A handle is a node of a tree, whose root is the arguments, a result, a row or a copy. A node
// holds its value as MessagePack until a part of it is needed, and is then split into children.
// large_reply.hpp describes the exceptions for a large reply.
//
// What must hold
//  - The memory of a handle stays in the pool, so a function can tell that it has expired.
//  - Between two calls of `expire_loans`, no two values get the same handle.
//  - Once a node is split, its children hold its value, and `packed` is empty.
//  - Every ancestor of a node that was written has the presence `set`.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "raftcs_detail/value_abi.h"
#include "tables/c_values/gap_list.hpp"
#include "tables/c_values/kept_strings.hpp"
#include "tables/c_values/lent_strings.hpp"
#include "tables/types/type.hpp"

namespace raftcs::tables::values {

class LargeReply;
class Pool;
struct HandlePage;
struct LazyItems;
struct Value;

// A value from C, or an element of a key.
struct Scalar {
  Type::Kind kind = Type::Kind::nil;
  std::string packed{};
};

// What the strings that C gets from a tree expire with.
enum class StringLifetime : uint8_t { root, call };

struct ScanRequest {
  Value* start = nullptr;
  Value* stop = nullptr;
  bool is_reversed = false;
  bool is_by_prefix = false;
  StringLifetime strings = StringLifetime::call;
};

// Where the value of a tree comes from and goes to. Tables and rows override the defaults.
class Root {
 public:
  enum class Access : uint8_t { writable, read_only };

  explicit Root(const char* name, Access access = Access::writable)
      : name_(name), access_(access) {}
  virtual ~Root() = default;

  virtual std::string label() const { return name_; }
  virtual Status load() { return Status::ok(); }
  // `field` is that of the root's record in which the change is. Null: it may be anywhere.
  virtual Status begin_write(const Field* field);
  bool is_read_only() const { return access_ == Access::read_only; }
  virtual Status release() { return Status::ok(); }

  virtual const Type* key_type() const { return nullptr; }
  virtual Result<bool> erase();
  virtual Result<Value*> at(std::span<const Scalar> key);
  virtual Result<uint64_t> count();
  virtual Result<Value*> scan(const ScanRequest& request);
  virtual bool is_index() const { return false; }  // or a selection of one
  virtual Result<Value*> find();

  // The stored row whose undeclared fields belong to the value (raftcs_row_t); 0 if there is none.
  virtual Result<uint64_t> origin() { return origin_; }
  // The whole value is replaced: by a row with this origin, or with 0 by a new value.
  virtual void replaced(uint64_t its_origin) { origin_ = its_origin; }

  StringLifetime string_lifetime = StringLifetime::root;
  std::vector<LentStrings::Loan> strings;
  std::set<Value*> dependents;  // scans of its lists and maps, which expire with it

 private:
  const char* const name_;
  const Access access_;
  uint64_t origin_ = 0;
};

class Cursor {
 public:
  virtual ~Cursor() = default;
  virtual std::string label() const = 0;
  virtual Result<bool> next() = 0;
  // As next(), if that takes no work and finds an item. False: use next().
  virtual bool try_next() { return false; }
  virtual Value* current() const = 0;  // null if there is none
  // The current item if it is of this kind, without building its node. Empty: use current().
  virtual std::string_view peek(Type::Kind) const { return {}; }
  virtual Status release() = 0;
};

struct alignas(RAFTCS_VALUE_GENERATIONS) Value : raftcs_value_head_t {
  enum class Presence : uint8_t {
    expired,
    unset,    // not written; a field then has its default
    missing,  // a field that its record arrived without, and that has no default here
    nil,
    set
  };
  // Also those that were only looked up or were erased, which are not among the children.
  using Entries = std::map<std::string, Value*>;
  struct Members {  // value_set.hpp
    std::map<std::string, Value*> by_value;
    std::map<uint64_t, Value*> unsettled;  // by their serial numbers
    uint64_t first_new_serial = 0;         // earlier items came with the set
    bool is_sorted = true;                 // the settled items are in the order of their values
    Value* absent = nullptr;               // what a lookup finds for any other value
  };

  Pool* pool = nullptr;
  Value* parent = nullptr;
  const Type* type = nullptr;    // null for a table, an index, a part of those, and a scan
  const Field* field = nullptr;  // if the parent is a record
  uint64_t serial = 0;           // unique, and rising along the items or entries of the parent
  uint64_t content_serial = 0;   // changes when the items of a list or map are replaced
  Presence presence = Presence::expired;
  bool is_split = false;
  bool is_key = false;
  bool is_cached = false;  // large_reply.hpp
  // A value that never had a handle leaves its generation to the next one.
  uint16_t generation = 0, next_generation = 0;

  std::string packed;
  GapList<Value*> children;
  std::unique_ptr<Entries> entries;  // of a map that is split
  std::unique_ptr<Members> members;  // of a set that was written or searched
  std::string key;  // of an entry, a row or a partial key; of a set's item, its key in `by_value`
  Value* key_value = nullptr;
  const char* lent = nullptr;  // the present value as a C string, if it was asked for
  std::unique_ptr<Root> root;
  std::unique_ptr<Cursor> cursor;

  // These are for a large reply.
  std::string_view packed_in_reply;    // replaces `packed`
  const char* key_in_reply = nullptr;  // the same bytes as `key`
  LazyItems* lazy = nullptr;   // replaces `children`; the serial number of an item is its position
  HandlePage* page = nullptr;  // if this is the head of a page, and not a node
};

static_assert(sizeof(Value) == RAFTCS_VALUE_GENERATIONS);

// Expired values, linked through `parent`.
class FreeValues {
 public:
  bool empty() const { return oldest_ == nullptr; }
  size_t size() const { return size_; }
  void push(Value* value) {
    value->parent = nullptr;
    (empty() ? oldest_ : newest_->parent) = value;
    newest_ = value;
    ++size_;
  }
  Value* pop() {
    --size_;
    return std::exchange(oldest_, oldest_->parent);
  }

 private:
  Value *oldest_ = nullptr, *newest_ = nullptr;
  size_t size_ = 0;
};

class Pool {
 public:
  explicit Pool(std::function<void(const Status&)> on_failure = nullptr);
  Pool(const Pool&) = delete;
  ~Pool();

  const Status& status() const { return status_; }
  void fail(Status status);  // ignores OK, and any error after the first
  void clear_failure() { status_ = Status::ok(); }
  Value* unusable() { return &unusable_; }  // what a function returns after an error

  Value* allocate();  // at an address that no handle has had
  Value* make(const Type* type, Value* parent);
  Value* make_root(const Type* type, std::unique_ptr<Root> root);
  uint64_t next_serial() { return ++serial_; }
  void expire(Value* value);  // with all that is below it
  void expire_items(Value* value);
  void expire_parts(Value* value);  // leaves it unsplit and empty
  void expire_loans(Value* root);   // the strings that were given out, and all copies and scans

  void store(Value* value, std::string_view packed);
  bool is_in_reply(std::string_view bytes) const;
  const char* lend(Value* value, std::string_view text);
  static void keep_strings(Value* root);  // those that it gives out from now on
  uint64_t kept_string_bytes() const { return kept_strings_.bytes(); }
  bool is_full(uint64_t further_values = 0) const {
    constexpr uint64_t kHeldBytesMax = uint64_t{1} << 30;
    const uint64_t value_bytes = (exhausted_.size() + further_values) * sizeof(Value);
    return held_bytes_ + strings_.lent_bytes() + value_bytes > kHeldBytesMax ||
           kept_strings_.bytes() > KeptStrings::kBytesMax;
  }
  Status check_room(uint64_t further_values = 0) const;

  std::set<Value*> copies;
  std::unique_ptr<LargeReply> large_reply;                       // null until there is one
  static inline thread_local Pool* of_running_method = nullptr;  // for an error without a handle

 private:
  void expire_strings(Root* root);

  Value unusable_;
  const std::function<void(const Status&)> on_failure_;
  Status status_;
  std::vector<std::unique_ptr<Value[]>> blocks_;
  Value* fresh_ = nullptr;
  size_t fresh_count_ = 0;
  FreeValues expired_;
  FreeValues exhausted_;  // they have used all their generations
  LentStrings strings_;
  KeptStrings kept_strings_;
  uint64_t serial_ = 0;
  uint64_t held_bytes_ = 0;
};

extern const raftcs_value_functions_t kValueFunctions;

Value* root_of(Value* value);

inline raftcs_value_t* handle_of(Value* value) {
  value->next_generation = value->generation + 1;
  return reinterpret_cast<raftcs_value_t*>(reinterpret_cast<char*>(value) + value->generation);
}

// For a handle of an earlier generation, returns a value of its pool that has expired.
inline Value* value_of(raftcs_value_t* handle) {
  const uintptr_t generation = reinterpret_cast<uintptr_t>(handle) % RAFTCS_VALUE_GENERATIONS;
  auto* value = reinterpret_cast<Value*>(reinterpret_cast<char*>(handle) - generation);
  return value->generation == generation ? value : value->pool->unusable();
}

}  // namespace raftcs::tables::values
