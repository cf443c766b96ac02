// value_index.cpp: see value_index.hpp.
#include "tables/c_values/value_index.hpp"

#include <utility>

#include "tables/c_values/value_access.hpp"

namespace raftcs::tables::values {
namespace {

// What `find` gives instead of a row; raftcs_find turns it into NULL. It has no key, so writing
// cannot create the row.
class UnfoundRow final : public Root {
 public:
  explicit UnfoundRow(std::string selection) : Root(""), selection_(std::move(selection)) {}

  std::string label() const override { return selection_; }
  Status begin_write(const Field*) override {
    return {RAFTCS_ERR_NOT_FOUND, selection_ + " does not exist; add a row through its table"};
  }
  Result<bool> erase() override { return false; }

 private:
  const std::string selection_;
};

}  // namespace

// The whole index, or its rows with equal leading fields.
class IndexValues::Selection final : public Root {
 public:
  Selection(IndexValues& owner, Fields fields)
      : Root(""), owner_(owner), fields_(std::move(fields)) {}

  bool is_index() const override { return true; }

  std::string label() const override {
    if (value->key.empty()) return "index '" + owner_.index_.name + "'";
    return owner_.index_.name + "[" + literal_of(value->key) + "]";
  }

  Result<Value*> at(std::span<const Scalar> key) override {
    Fields longer = fields_;
    for (const Scalar& scalar : key) RCS_TRY(owner_.add(scalar, &longer));
    return owner_.select(std::move(longer));
  }

  Result<uint64_t> count() override {
    if (value->key.empty()) return owner_.rows_.handle()->root->count();
    return owner_.rows_.count_stored({.source = owner_.number_, .prefix = value->key});
  }

  Result<Value*> scan(const ScanRequest& request) override {
    if (request.is_by_prefix)
      return {RAFTCS_ERR_INVALID_ARGUMENT, "RAFTCS_SCAN_PREFIX needs a row of a table, not " +
                                               label() + "; give a start and a stop"};
    RCS_ASSIGN(start, bound_of(request.start));
    RCS_ASSIGN(stop, bound_of(request.stop));
    return owner_.rows_.make_scan({.source = owner_.number_,
                                   .prefix = value->key,
                                   .start = std::move(start),
                                   .stop = std::move(stop),
                                   .is_reversed = request.is_reversed},
                                  request.strings);
  }

  Result<Value*> find() override {
    RCS_ASSIGN(row, owner_.rows_.find_unique(owner_.number_, value->key));
    if (row != nullptr) return row;
    Value* unfound =
        owner_.pool_.make_root(&owner_.rows_.table().row, std::make_unique<UnfoundRow>(label()));
    unfound->key = value->key;            // so that errors describe it as a row
    owner_.pool_.copies.insert(unfound);  // so that raftcs_release frees it
    return unfound;
  }

  Result<bool> erase() override {
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            label() + " is not a row; erase what raftcs_find returns, or each row in a scan"};
  }

  Status release() override {
    if (value == owner_.handle_ || --lookups != 0) return Status::ok();
    owner_.selections_.erase(value->key);
    owner_.pool_.expire(value);
    return Status::ok();
  }

  Value* value = nullptr;
  uint64_t lookups = 0;  // that were not released

 private:
  Result<std::string> bound_of(const Value* handle) const {
    if (handle == nullptr) return std::string();
    const auto* other = dynamic_cast<const Selection*>(handle->root.get());
    if (other != nullptr && &other->owner_ == &owner_ && !handle->key.empty()) return handle->key;
    return {RAFTCS_ERR_INVALID_ARGUMENT, "a bound of this scan is a selection of index '" +
                                             owner_.index_.name + "', not " + label_of(*handle)};
  }

  IndexValues& owner_;
  const Fields fields_;
};

std::string IndexValues::Fields::packed() const {
  std::string array;
  if (whole_count + element_count == 0) return array;
  Out out(&array);
  out.array(whole_count + (element_count != 0 ? 1 : 0)).raw(whole);
  if (element_count != 0) out.array(element_count).raw(elements);
  return array;
}

IndexValues::IndexValues(Pool& pool, TableValues& rows, const TableIndex& index, uint32_t number)
    : pool_(pool), rows_(rows), index_(index), number_(number) {
  rows_.open_index(index);
  handle_ = select({});
}

Status IndexValues::add(const Scalar& scalar, Fields* fields) const {
  const size_t position = fields->whole_count;
  if (position > index_.types.size())
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "a selection of index '" + index_.name +
                "' has too many values; give its fields, and at most the key of a row"};
  const bool is_row_key = position == index_.types.size();
  const Type& declared = is_row_key ? rows_.table().key : index_.types[position];
  const Type& type = without_optional(declared);
  const auto label = [&] {
    const std::string element = "element " + std::to_string(fields->element_count) + " of ";
    return (type.kind == Type::Kind::tuple ? element : "") +
           (is_row_key ? "the row's key after the fields"
                       : "field '" + index_.fields[position] + "'") +
           " of index '" + index_.name + "'";
  };
  if (scalar.kind == Type::Kind::nil && &type != &declared && fields->element_count == 0) {
    fields->whole += kNil;
  } else if (type.kind != Type::Kind::tuple) {
    RCS_ASSIGN(canonical, check_scalar(type, scalar, label));
    fields->whole += canonical;
  } else {
    RCS_ASSIGN(canonical, check_scalar(type.parts[fields->element_count], scalar, label));
    fields->elements += canonical;
    if (++fields->element_count < type.parts.size()) return Status::ok();
    Out(&fields->whole).array(std::exchange(fields->element_count, 0)).raw(fields->elements);
    fields->elements.clear();
  }
  ++fields->whole_count;
  return Status::ok();
}

Value* IndexValues::select(Fields fields) {
  std::string packed = fields.packed();
  auto place = selections_.find(packed);
  if (place == selections_.end()) {
    auto owned = std::make_unique<Selection>(*this, std::move(fields));
    Selection* selection = owned.get();
    selection->value = pool_.make_root(nullptr, std::move(owned));
    selection->value->key = std::move(packed);
    place = selections_.emplace(selection->value->key, selection).first;
  }
  ++place->second->lookups;
  return place->second->value;
}

}  // namespace raftcs::tables::values
