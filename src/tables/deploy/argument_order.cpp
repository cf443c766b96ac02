// argument_order.cpp: see argument_order.hpp.
#include "tables/deploy/argument_order.hpp"

#include <algorithm>

#include "rsm/hash.hpp"
#include "tables/types/arguments.hpp"
#include "wire/comparable.hpp"
#include "wire/named_call.hpp"

namespace raftcs::tables {
namespace {

std::string argument_order_key(std::string_view command) {
  return std::string(kArgumentOrderPrefix).append(command);
}

struct ArgumentOrder {
  // Elements of tuples never travel with their names, so no call equals one from before their move.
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

uint64_t comparable_hash(const Bytes& call) {
  const std::string comparable = wire::comparable(call).value_or("");
  return rsm::hash64(0, comparable.data(), comparable.size());
}

// A caller may define by itself which commands are the same.
bool compares_payload(const rsm::Command& command) {
  const Bytes by_position = wire::without_argument_names(command.payload).value_or(command.payload);
  return command.name->same == 0 || command.name->same == comparable_hash(by_position);
}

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
                                                           const rsm::Command& command) {
  In head(command.payload.view());
  head.array();
  const auto stored = applied.get(argument_order_key(head.text().substr(0, store::kKeyBytesMax)));
  if (!stored || !compares_payload(command)) return nullptr;
  const ArgumentOrder order = ArgumentOrder::decode(*stored);
  const std::optional<SentCall> call = split_call(command.payload.view());
  if (!call) return nullptr;
  const auto key = std::make_shared<rsm::CommandName>(*command.name);
  key->same = comparable_hash(Bytes::adopt(order.restore(*call)));
  if (order.tuple_moves > 0) key->same = rsm::mix(key->same, order.tuple_moves);
  return key;
}

}  // namespace raftcs::tables
