// call_fingerprint.cpp: see call_fingerprint.hpp.
#include "tables/deploy/call_fingerprint.hpp"

#include "rsm/hash.hpp"
#include "tables/types/arguments.hpp"
#include "wire/comparable.hpp"
#include "wire/named_call.hpp"

namespace raftcs::tables {
namespace {

uint64_t hash_of_form(std::string_view form) { return rsm::hash64(0, form.data(), form.size()); }

}  // namespace

uint64_t comparable_hash(const Bytes& call) {
  return hash_of_form(wire::comparable(call).value_or(""));
}

uint64_t values_hash(const Bytes& call) {
  const std::optional<std::string> form = wire::comparable_with_sorted_maps(call);
  return hash_of_form(form ? *form : call.view());
}

bool compares_payload(const rsm::CommandName& key, const Bytes& payload) {
  return key.same == 0 ||
         key.same == comparable_hash(wire::without_argument_names(payload).value_or(payload));
}

std::shared_ptr<const rsm::CommandName> with_fingerprint(
    const std::shared_ptr<const rsm::CommandName>& key, const Bytes& payload) {
  if (!compares_payload(*key, payload)) return key;
  const uint64_t sent = key->same != 0 ? key->same : hash_of_form(payload.view());
  const bool is_hashed = key->same != 0 && !wire::has_map(payload);
  const auto made = std::make_shared<rsm::CommandName>(*key);
  made->fingerprint = rsm::CallFingerprint::of(
      sent, is_hashed ? sent : values_hash(wire::without_shared_session_mark(payload)));
  return made;
}

std::optional<std::string> canonical_call(const Definition& code, std::string_view payload) {
  In in(payload);
  const size_t count = in.array();
  const Method* method = code.find(Method::Kind::command, in.text());
  if (count == 0 || in.failed() || method == nullptr) return std::nullopt;
  std::string arguments, call;
  Out read(&arguments);
  if (!read_arguments(*method, &in, count - 1, &read).is_ok()) return std::nullopt;
  In values(arguments);
  Out(&call).array(1 + values.array()).text(method->name).raw(values.rest());
  return call;
}

}  // namespace raftcs::tables
