// value_access.hpp: the operations of raftcs_value.h, with errors as values.
//
// A parameter named `handle` is what the program passed: it may have expired, or be a scan.
#pragma once

#include "tables/c_values/value_tree.hpp"

namespace raftcs::tables::values {

// The node that a handle stands for, which may be a table or a partial key.
Result<Value*> resolve(Value* handle);
// The node that `name` selects, with its row loaded. It need not hold a value.
Result<Value*> open(Value* handle, const char* name);
// A handle that is a further argument of a function. It may belong to another pool.
Result<Value*> other_handle(raftcs_value_t* handle);

// `bytes` also serves for a string.
bool is_kind_for(Type::Kind given, const Type& type);
const char* name_of(Type::Kind kind);
Status wrong_kind(const std::string& label, const Type& type, const char* wanted);
// The canonical form. `label` is called only for an error.
Result<std::string> check_scalar(const Type& type, const Scalar& scalar,
                                 const std::function<std::string()>& label);

// The node, if it holds a value of this kind.
Result<Value*> open_scalar(Value* handle, const char* name, Type::Kind kind);
// A field of a row that was not split, or the item of a scan of a large reply, without building its
// node. Empty: use open_scalar().
std::string_view peek(Value* handle, const char* name, Type::Kind kind);
Result<uint64_t> count(Value* handle, const char* name);

Status set_scalar(Value* handle, const char* name, const Scalar& scalar);
Status set_nil(Value* value);
Status set_empty(Value* value);

Result<Value*> at(Value* handle, std::span<const Scalar> key);
Result<Value*> append(Value* handle);
Result<Value*> key_of(Value* handle);
Result<bool> erase(Value* handle);  // false: it did not exist
Status release(Value* handle);
Result<Value*> scan(Value* handle, const ScanRequest& request);

}  // namespace raftcs::tables::values
