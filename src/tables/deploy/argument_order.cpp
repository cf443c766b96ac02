// argument_order.cpp: see argument_order.hpp.
#include "tables/deploy/argument_order.hpp"

#include <algorithm>

#include "rsm/hash.hpp"
#include "tables/deploy/call_fingerprint.hpp"
#include "tables/types/arguments.hpp"
#include "wire/named_call.hpp"

namespace raftcs::tables {
namespace {

std::string argument_order_key(std::string_view command) {
  return std::string(kArgumentOrderPrefix).append(command);
}

struct ArgumentOrder {
  // Elements of tuples never travel with their names, so their move changes the hash of any call.
  uint64_t tuple_moves = 0;
  // Those of the active code, and then removed ones. Only their names and slots are set.
  std::vector<Field> arguments{};

  static ArgumentOrder decode(std::string_view bytes) {
    ByteReader in(Bytes::borrow(bytes.data(), bytes.size()));
    ArgumentOrder order{.tuple_moves = in.varint()};
    for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
      Field argument{.name = in.text(), .slot = static_cast<size_t>(in.varint())};
      for (uint64_t names = in.varint(); names > 0 && !in.failed(); --names)
        argument.other_names.push_back(in.text());
      order.arguments.push_back(std::move(argument));
    }
    return order;
  }

  std::string encode() const {
    ByteWriter out;
    out.varint(tuple_moves);
    out.varint(arguments.size());
    for (const Field& argument : arguments) {
      out.text(argument.name);
      out.varint(argument.slot);
      out.varint(argument.other_names.size());
      for (const std::string& name : argument.other_names) out.text(name);
    }
    return out.take_bytes().str();
  }

  void follow(const std::vector<Field>& declared) {
    std::vector<Field> next;
    const auto is_free = [&next](size_t slot) {
      return std::ranges::count(next, slot, &Field::slot) == 0;
    };
    size_t slots = arguments.size();
    for (size_t i = 0; i < declared.size(); ++i) {
      const Field* old = argument_for(declared, i, arguments);
      next.push_back({.name = declared[i].name,
                      .other_names = declared[i].other_names,
                      .slot = old != nullptr && is_free(old->slot) ? old->slot : slots++});
    }
    for (const Field& old : arguments)
      if (is_free(old.slot)) next.push_back(old);
    arguments = std::move(next);
  }

  uint64_t after_tuple_moves(uint64_t hash) const {
    return tuple_moves > 0 ? rsm::mix(hash, tuple_moves) : hash;
  }

  // The call by position. Values of arguments that no deployment has declared come last.
  std::string restore(const SentCall& call) const {
    std::vector<std::string_view> values;
    size_t unknown = arguments.size();
    for (size_t i = 0; i < call.values.size(); ++i) {
      const Field* argument = i < arguments.size() ? &arguments[i] : nullptr;
      if (!call.arguments.empty() && call.arguments[i].name.empty()) continue;  // It is omitted.
      if (!call.arguments.empty()) argument = argument_for(call.arguments, i, arguments);
      const size_t slot = argument != nullptr ? argument->slot : unknown++;
      values.resize(std::max(values.size(), slot + 1), kNil);
      values[slot] = call.values[i];
    }
    values.resize(std::max(values.size(), call.values.size()), kNil);
    std::string payload;
    Out out(&payload);
    out.array(1 + values.size()).text(call.method);
    for (const std::string_view value : values) out.raw(value);
    return payload;
  }
};

}  // namespace

void append_argument_orders(const store::Tree& applied, const Definition& code,
                            const Review& review, ByteWriter* writes) {
  for (const Method& method : code.methods) {
    if (method.kind != Method::Kind::command) continue;
    const std::string key = argument_order_key(method.name);
    const std::optional<std::string_view> stored = applied.get(key);
    const auto move = review.moves.find(method.name);
    const bool has_moved = move != review.moves.end();
    if (!stored && !has_moved) continue;
    ArgumentOrder order = stored ? ArgumentOrder::decode(*stored) : ArgumentOrder();
    if (!stored)
      for (const std::string& name : move->second.arguments_before)
        order.arguments.push_back({.name = name, .slot = order.arguments.size()});
    if (has_moved && move->second.may_be_in_tuple) ++order.tuple_moves;
    order.follow(method.arguments);
    if (const std::string row = order.encode(); row != stored)
      store::append_write(writes, key, row);
  }
}

bool is_argument_order(std::string_view row) {
  const ArgumentOrder order = ArgumentOrder::decode(row);
  return order.encode() == row && std::ranges::all_of(order.arguments, [&order](const Field& each) {
           return each.slot < order.arguments.size();
         });
}

std::shared_ptr<const rsm::CommandName> key_in_first_order(const store::Tree& applied,
                                                           const rsm::Command& command,
                                                           const Definition* code) {
  In head(command.payload.view());
  head.array();
  const auto stored = applied.get(argument_order_key(head.text().substr(0, store::kKeyBytesMax)));
  const bool has_fingerprint = command.name->fingerprint.has_value();
  if (!has_fingerprint && (!stored || !compares_payload(*command.name, command.payload)))
    return nullptr;
  const Bytes payload = wire::without_shared_session_mark(command.payload);
  std::optional<std::string> canonical;
  if (has_fingerprint && code != nullptr) canonical = canonical_call(*code, payload.view());
  const auto key = std::make_shared<rsm::CommandName>(*command.name);
  if (!stored) {
    if (!canonical) return nullptr;
    key->fingerprint->values =
        static_cast<uint32_t>(values_hash(Bytes::adopt(std::move(*canonical))));
    return key;
  }
  const ArgumentOrder order = ArgumentOrder::decode(*stored);
  const std::optional<SentCall> call = split_call(payload.view());
  if (!call) return nullptr;
  const uint64_t sent = comparable_hash(Bytes::adopt(order.restore(*call)));
  key->same = order.after_tuple_moves(sent);
  if (!has_fingerprint) return key;
  const SentCall typed = canonical ? split_call(*canonical).value_or(*call) : *call;
  key->fingerprint = rsm::CallFingerprint::of(
      sent, order.after_tuple_moves(values_hash(Bytes::adopt(order.restore(typed)))));
  // Only the client's hash is independent of the deployments, but that hash omits any names.
  if (call->arguments.empty()) key->fingerprint->bytes = command.name->fingerprint->bytes;
  return key;
}

}  // namespace raftcs::tables
