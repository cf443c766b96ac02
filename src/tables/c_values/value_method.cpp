// value_method.cpp: see value_method.hpp.
#include "tables/c_values/value_method.hpp"

#include "tables/c_values/value_access.hpp"

namespace raftcs::tables::values {

MethodValues::MethodValues(const Definition& definition, const Method& method,
                           const Type& arguments, const raftcs_txn_t& txn)
    : definition_(definition),
      method_(method),
      argument_type_(arguments),
      txn_(txn),
      pool_([this](const Status& why) { txn_.fail(&txn_, why.text().data(), why.text().size()); }) {
}

Type MethodValues::arguments_of(const Method& method) {
  if (method.kind != Method::Kind::timer) return record_of(method.arguments);
  return record_of({Field{.name = "name", .type = Type(Type::Kind::text, "str")}});
}

Value* MethodValues::handle(int32_t part, const char* name) {
  if (!pool_.status().is_ok()) return pool_.unusable();
  const Result<Value*> found = find(part, name);
  pool_.fail(found ? pool_.check_room() : found.status());
  return pool_.status().is_ok() ? *found : pool_.unusable();
}

Result<Value*> MethodValues::find(int32_t part, const char* name) {
  if (part == RAFTCS_PART_ARGUMENTS) return arguments();
  if (part == RAFTCS_PART_RESULT) return result();
  if (part == RAFTCS_PART_TABLE) return table_or_index(name != nullptr ? name : "");
  if (part == RAFTCS_PART_MESSAGE) return message(name != nullptr ? name : "");
  if (part == RAFTCS_PART_TASK) return task(name != nullptr ? name : "");
  if (part == RAFTCS_PART_CAPABILITIES) return capabilities();
  return {RAFTCS_ERR_UNSUPPORTED, "it asks for a handle that this release does not have"};
}

Result<Value*> MethodValues::arguments() {
  if (arguments_ != nullptr) return arguments_;
  arguments_ = pool_.make_root(&argument_type_, std::make_unique<Root>("arguments"));
  const raftcs_packed_t all = txn_.argument_array;
  RCS_TRY(replace(arguments_, {static_cast<const char*>(all.data), all.len}));
  return arguments_;
}

Result<Value*> MethodValues::result() {
  if (result_ != nullptr) return result_;
  result_ = pool_.make_root(&method_.result, std::make_unique<Root>("result"));
  RCS_TRY(initialize(result_));
  return result_;
}

TableValues& MethodValues::table_at(uint32_t number) {
  const bool is_query = method_.kind == Method::Kind::query;
  return tables_.try_emplace(number, pool_, txn_, definition_.tables[number], number, is_query)
      .first->second;
}

Result<Value*> MethodValues::table_or_index(const char* name) {
  const std::vector<Table>& all = definition_.tables;
  uint32_t number = 0;
  for (; number < all.size(); ++number)
    if (all[number].name == name) return table_at(number).handle();
  for (const TableIndex& index : definition_.indexes) {
    if (index.name == name)
      return indexes_.try_emplace(number, pool_, table_at(index.table), index, number)
          .first->second.handle();
    ++number;
  }
  std::string names;
  for (const Table& each : all) names += (names.empty() ? "" : ", ") + each.name;
  for (const TableIndex& each : definition_.indexes) names += ", " + each.name;
  const std::string kind = definition_.indexes.empty() ? "table" : "table or index";
  return {RAFTCS_ERR_INVALID_ARGUMENT, "there is no " + kind + " '" + name + "'; the service has " +
                                           (all.empty() ? "none" : names)};
}

Result<Value*> MethodValues::capabilities() {
  // Never destroyed, because a method may still run during exit.
  static const Type* const kMap =
      new Type(parse_message("m(all: map[str, str])")->arguments[0].type);
  if (capabilities_ != nullptr) return capabilities_;
  const raftcs_packed_t all = txn_.capabilities;
  if (all.data == nullptr)
    return {RAFTCS_ERR_BAD_STATE, "only the method session_start has capabilities"};
  capabilities_ = pool_.make_root(kMap, std::make_unique<Root>("capabilities"));
  RCS_TRY(replace(capabilities_, {static_cast<const char*>(all.data), all.len}));
  return capabilities_;
}

// The call of a task has the form of a push.
Result<Value*> MethodValues::task(const char* name) {
  const Method* method = definition_.find(Method::Kind::task, name);
  if (method == nullptr)
    return {RAFTCS_ERR_INVALID_ARGUMENT, "the code declares no task " + quoted_name(name)};
  const std::string key = "task " + method->name;
  if (!messages_.contains(key))
    messages_.emplace(key, Message{.name = name, .values = record_of(method->arguments)});
  return new_message(messages_.at(key));
}

Result<Value*> MethodValues::message(const char* declaration) {
  auto known = messages_.find(declaration);
  if (known == messages_.end()) {
    RCS_ASSIGN(parsed, parse_message(declaration));
    Message made{.name = parsed.name, .values = record_of(std::move(parsed.arguments))};
    known = messages_.emplace(declaration, std::move(made)).first;
  }
  return new_message(known->second);
}

// A message counts as a copy, so that raftcs_release frees it.
Result<Value*> MethodValues::new_message(const Message& kind) {
  Value* value = pool_.make_root(&kind.values, std::make_unique<Root>(kind.name.c_str()));
  pool_.copies.insert(value);
  RCS_TRY(initialize(value));
  return value;
}

Status MethodValues::encode_push(raftcs_value_t* message, std::string* packed) {
  RCS_ASSIGN(handle, other_handle(message));
  RCS_ASSIGN(value, resolve(handle));
  for (const auto& [declaration, kind] : messages_) {
    if (value->type != &kind.values) continue;
    // The calling convention has records by name, and a row that was copied has them by position.
    std::string given, named;
    Out out(&given);
    RCS_TRY(encode(value, {}, &out));
    RCS_TRY(canonicalize(kind.values, given, &named, {Source::method}).with_context(kind.name));
    In in(named);
    const uint32_t count = in.map();
    Out push(packed);
    push.array(1 + count).text(kind.name);
    for (uint32_t i = 0; i < count; ++i) {
      in.text();
      push.raw(in.value());
    }
    return Status::ok();
  }
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          label_of(*value) +
              " cannot be pushed; make a message with raftcs_message, or a task with raftcs_task"};
}

raftcs_status_t MethodValues::push(uint64_t session, raftcs_value_t* message) {
  std::string packed;
  if (pool_.status().is_ok()) pool_.fail(encode_push(message, &packed));
  if (!pool_.status().is_ok()) return pool_.status().code();
  return txn_.push(&txn_, session, packed.data(), packed.size());
}

raftcs_status_t MethodValues::schedule(raftcs_value_t* task, const char* name, int32_t clock,
                                       int64_t ms) {
  std::string call;
  if (pool_.status().is_ok()) pool_.fail(encode_push(task, &call));
  if (!pool_.status().is_ok()) return pool_.status().code();
  return txn_.schedule(&txn_, name, name != nullptr ? strlen(name) : 0, clock, ms, call.data(),
                       call.size());
}

Status MethodValues::store(bool has_replied) {
  for (auto& [index, table] : tables_) RCS_TRY(table.store_changes());
  if (has_replied && result_ != nullptr)
    return {RAFTCS_ERR_BAD_STATE, "it has used both raftcs_result and txn->reply; use one of them"};
  if (has_replied || method_.result.kind == Type::Kind::nil) return Status::ok();
  RCS_ASSIGN(value, result());
  std::string packed;
  Out out(&packed);
  RCS_TRY(encode(value, {}, &out));
  return {txn_.reply(&txn_, packed.data(), packed.size()), {}};
}

void MethodValues::finish(bool has_replied) {
  if (pool_.kept_string_bytes() > KeptStrings::kWarningBytes) {
    const std::string warning =
        std::string(
            "it has read more than 16 MiB of strings in scans, and will fail above 64 MiB. ") +
        KeptStrings::kAdvice;
    txn_.note(&txn_, warning.data(), warning.size());
  }
  if (pool_.status().is_ok()) pool_.fail(store(has_replied));
}

}  // namespace raftcs::tables::values
