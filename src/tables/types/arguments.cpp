// arguments.cpp: see arguments.hpp.
#include "tables/types/arguments.hpp"

#include <algorithm>
#include <span>

#include "tables/types/translation.hpp"
#include "wire/named_call.hpp"

namespace raftcs::tables {
namespace {

Status default_argument(const Field& argument, Out* out) {
  if (!argument.fallback) return {RAFTCS_ERR_INVALID_ARGUMENT, argument.name + " is missing"};
  out->raw(*argument.fallback);
  return Status::ok();
}

// A client that knows no defaults sends nil.
Status take_argument(const Field& argument, In* in, Out* out) {
  if (argument.type.kind != Type::Kind::optional && (*in)->take_nil())
    return default_argument(argument, out);
  if (const Status valid = canonicalize(argument.type, in, out, {Source::caller}); !valid.is_ok())
    return valid.with_context(argument.name);
  return Status::ok();
}

// A client may predate an argument and omit it. It may also send nil for an argument of code that
// has been rolled back.
Status arguments_by_position(const std::vector<Field>& declared, In* in, size_t count, Out* out) {
  for (size_t i = 0; i < declared.size(); ++i)
    RCS_TRY(i < count ? take_argument(declared[i], in, out) : default_argument(declared[i], out));
  size_t taken = declared.size();
  while (taken < count && (*in)->take_nil()) ++taken;
  if (taken >= count && (*in)->at_end()) return Status::ok();
  return {RAFTCS_ERR_INVALID_ARGUMENT, "there are too many"};
}

bool take_names_mark(In* in, size_t count) {
  if (count < wire::kArgumentNamesElements || !in->rest().starts_with(wire::kArgumentNamesMark))
    return false;
  in->take(wire::kArgumentNamesMark.size());
  return true;
}

Status names_mismatch() {
  return {RAFTCS_ERR_INVALID_ARGUMENT, "the names do not match the values"};
}

Status no_such_argument(std::string_view name) {
  return {RAFTCS_ERR_INVALID_ARGUMENT, "there is no argument " + quoted_name(name)};
}

// `given` has the canonical value of each declared argument, which is empty if it is omitted.
Status write_arguments(const std::vector<Field>& declared, const std::vector<std::string>& given,
                       Out* out) {
  for (size_t i = 0; i < declared.size(); ++i) {
    if (given[i].empty()) RCS_TRY(default_argument(declared[i], out));
    out->raw(given[i]);
  }
  return Status::ok();
}

Status take_argument_once(const Field& argument, In* in, std::string* value) {
  if (!value->empty()) return {RAFTCS_ERR_INVALID_ARGUMENT, argument.name + " is given twice"};
  Out out(value);
  return take_argument(argument, in, &out);
}

// The values are those of the client's own arguments, in their order. `names` continues with the
// client's declaration, and then has the names if the call had any.
Status arguments_as_declared(const std::vector<Field>& declared, In& names, In* in, size_t count,
                             Out* out) {
  RCS_ASSIGN(client, parse_client_method(names.text()));
  const bool has_names = !names->take_nil();
  if (count > client.arguments.size() || (has_names && names.array() != count))
    return names_mismatch();
  std::vector<std::string> given(declared.size());
  for (size_t i = 0; i < client.arguments.size(); ++i) {
    const Field& sent = client.arguments[i];
    const Field* argument =
        has_names ? counterpart_of(sent, declared) : argument_for(client.arguments, i, declared);
    if (argument == nullptr && client.kind == Method::Kind::command && has_set_default(sent))
      return no_such_argument(sent.name);
    if (i >= count) continue;
    const std::string_view value = in->value();
    if (has_names && names.value() == kNil) continue;
    if (argument == nullptr) {
      const bool is_omitted = value == kNil && sent.type.kind != Type::Kind::optional;
      if (is_omitted || is_default_of(sent, value)) continue;
      return no_such_argument(sent.name);
    }
    RCS_ASSIGN(translated, translate_argument(client.kind, sent.type, argument->type, value));
    In taken(translated);
    RCS_TRY(take_argument_once(*argument, &taken,
                               &given[static_cast<size_t>(argument - declared.data())]));
  }
  if (names.failed() || !(*in)->at_end()) return names_mismatch();
  return write_arguments(declared, given, out);
}

Status arguments_by_name(const std::vector<Field>& declared, In* in, size_t count, Out* out) {
  In names(in->value());
  if (names.next_is_map())
    return names.map() == 1 ? arguments_as_declared(declared, names, in, count, out)
                            : names_mismatch();
  if (names.array() != count || names.failed()) return names_mismatch();
  std::vector<std::string> given(declared.size());
  for (size_t i = 0; i < count; ++i) {
    if (names->take_nil()) {
      in->value();
      continue;
    }
    const std::string_view name = names.text();
    if (names.failed()) return names_mismatch();
    auto argument = std::ranges::find(declared, name, &Field::name);
    if (argument == declared.end())
      argument = std::ranges::find_if(declared, [name](const Field& each) {
        return std::ranges::find(each.other_names, name) != each.other_names.end();
      });
    if (argument == declared.end()) return no_such_argument(name);
    RCS_TRY(take_argument_once(*argument, in,
                               &given[static_cast<size_t>(argument - declared.begin())]));
  }
  if (!(*in)->at_end()) return names_mismatch();
  return write_arguments(declared, given, out);
}

bool holds_set_default(const Type& type) {
  return std::ranges::any_of(type.parts, holds_set_default) ||
         std::ranges::any_of(type.fields, has_set_default) ||
         std::ranges::any_of(type.fields, holds_set_default, &Field::type);
}

// Adapting a call needs no names of members, and a service of release 0.10 cannot parse them.
std::string without_members(std::string_view declaration) {
  if (!declaration.contains('<')) return std::string(declaration);
  std::string text;
  bool is_in_string = false, is_in_members = false;
  while (!declaration.empty()) {
    const std::string_view next = declaration.substr(0, declaration[0] == '\\' ? 2 : 1);
    declaration.remove_prefix(next.size());
    if (next == "\"") is_in_string = !is_in_string;
    if (next == "<" && !is_in_string) is_in_members = true;
    if (!is_in_members) text += next;
    if (next == ">" && !is_in_string) is_in_members = false;
  }
  return text;
}

}  // namespace

Status read_arguments(const Method& method, In* in, size_t count, Out* out) {
  out->array(method.arguments.size());
  if (!take_names_mark(in, count)) return arguments_by_position(method.arguments, in, count, out);
  return arguments_by_name(method.arguments, in, count - wire::kArgumentNamesElements, out);
}

const Field* argument_for(const std::vector<Field>& sent, size_t position,
                          const std::vector<Field>& declared) {
  if (const Field* named = counterpart_of(sent[position], declared)) return named;
  if (position >= declared.size() || counterpart_of(declared[position], sent) != nullptr)
    return nullptr;
  return &declared[position];
}

std::string changed_meaning(const Method& before, const Method& after) {
  for (size_t i = 0; i < before.arguments.size(); ++i)
    if (const Field* taker = argument_for(before.arguments, i, after.arguments))
      if (std::string change = changed_meaning(before.arguments[i].type, taker->type, taker->name);
          !change.empty())
        return change;
  return changed_meaning(before.result, after.result, "result");
}

bool omits_set_default(const Method& client, std::string_view payload) {
  In in(payload);
  size_t count = std::max<size_t>(in.array(), 1) - 1;
  in.value();
  const bool has_names = take_names_mark(&in, count);
  In names(has_names ? in.value() : std::string_view());
  if (has_names) count = names.array();
  for (size_t i = 0; i < client.arguments.size() && !in.failed(); ++i) {
    const Field& argument = client.arguments[i];
    const std::string_view value = i < count ? in.value() : kNil;
    const bool is_omitted = i >= count || (has_names && names.value() == kNil) ||
                            (value == kNil && argument.type.kind != Type::Kind::optional);
    if (is_omitted ? has_set_default(argument)
                   : holds_set_default(argument.type) && lacks_fields(argument.type, value))
      return true;
  }
  return false;
}

std::optional<SentCall> split_call(std::string_view payload) {
  constexpr size_t kValuesMax = 4096;
  In in(payload);
  size_t count = in.array();
  if (count-- == 0 || count > kValuesMax) return std::nullopt;
  SentCall call{.method = in.text()};
  if (take_names_mark(&in, count)) {
    count -= wire::kArgumentNamesElements;
    In names(in.value());
    if (!names.next_is_map()) {
      if (names.array() != count) return std::nullopt;
      while (call.arguments.size() < count)
        call.arguments.push_back({.name = std::string(names->take_nil() ? "" : names.text())});
    } else if (names.map() == 1) {
      if (Result<Method> client = parse_client_method(names.text()))
        call.arguments = std::move(client->arguments);
    }
    if (names.failed() || call.arguments.size() < count) return std::nullopt;
  }
  call.values = in.values(count);
  return in->at_end() ? std::optional(std::move(call)) : std::nullopt;
}

std::string without_unknown_defaults(std::string_view call, const Method& client,
                                     const std::vector<Field>& service) {
  In in(call);
  const size_t count = in.array();
  in.value();
  if (count == 0 || !take_names_mark(&in, count - 1)) return std::string(call);
  std::string payload(call.substr(0, call.size() - in.rest().size()));
  In names(in.value());
  const std::string_view values = in.rest();
  const size_t named = names.array();
  if (names.failed() || named > client.arguments.size()) return std::string(call);
  Out out(&payload);
  out.array(named);
  for (const Field& sent : std::span(client.arguments).first(named)) {
    const std::string_view name = names.value(), value = in.value();
    out.raw(counterpart_of(sent, service) == nullptr && is_default_of(sent, value) ? kNil : name);
  }
  out.raw(values);
  return payload;
}

std::string with_declaration(std::string_view call, std::string_view declaration) {
  In in(call);
  size_t count = in.array();
  const std::string_view method = in.value();
  if (count == 0 || in.failed()) return std::string(call);
  const bool has_names = take_names_mark(&in, count - 1);
  if (!has_names) count += wire::kArgumentNamesElements;
  std::string payload;
  Out out(&payload);
  out.array(count)
      .raw(method)
      .raw(wire::kArgumentNamesMark)
      .map(1)
      .text(without_members(declaration));
  out.raw(has_names ? "" : kNil).raw(in.rest());
  return payload;
}

}  // namespace raftcs::tables
