// value_method.hpp: the handles that raftcs_method.h gives to one call of a method.
#pragma once

#include <map>
#include <utility>

#include "tables/c_values/value_index.hpp"
#include "tables/c_values/value_table.hpp"

namespace raftcs::tables::values {

class MethodValues {
 public:
  // Requires: `arguments` is arguments_of(method), and all but `txn` outlive this.
  MethodValues(const Definition& definition, const Method& method, const Type& arguments,
               const raftcs_txn_t& txn);
  MethodValues(const MethodValues&) = delete;
  ~MethodValues() { Pool::of_running_method = outer_pool_; }
  static Type arguments_of(const Method& method);

  Value* handle(int32_t part, const char* name);  // after an error, the unusable one
  raftcs_status_t push(uint64_t session, raftcs_value_t* message);
  raftcs_status_t schedule(raftcs_value_t* task, const char* name, int32_t clock, int64_t ms);
  // Stores the changed rows and the result. An error fails the transaction.
  void finish(bool has_replied);

  // Rows that have a handle would miss a change by the method itself, and hide their own from it.
  bool excludes(const raftcs_txn_t* caller, uint32_t table) const {
    return caller != &txn_ && tables_.contains(table);
  }

 private:
  struct Message {
    std::string name;
    Type values;
  };

  Result<Value*> find(int32_t part, const char* name);
  Result<Value*> arguments();
  Result<Value*> result();
  TableValues& table_at(uint32_t number);
  Result<Value*> table_or_index(const char* name);
  Result<Value*> message(const char* declaration);
  Result<Value*> task(const char* name);
  Result<Value*> new_message(const Message& kind);
  Result<Value*> capabilities();
  Status encode_push(raftcs_value_t* message, std::string* packed);
  Status store(bool has_replied);

  const Definition& definition_;
  const Method& method_;
  const Type& argument_type_;
  raftcs_txn_t txn_;
  std::map<std::string, Message, std::less<>> messages_;  // by their declarations
  Pool pool_;
  Pool* const outer_pool_ = std::exchange(Pool::of_running_method, &pool_);  // a harness can nest
  Value* arguments_ = nullptr;
  Value* result_ = nullptr;
  Value* capabilities_ = nullptr;
  std::map<uint32_t, TableValues> tables_;
  std::map<uint32_t, IndexValues> indexes_;
};

}  // namespace raftcs::tables::values
