// idempotency.cpp: see idempotency.hpp.
#include "gateway/idempotency.hpp"

#include <algorithm>

#include "gateway/digest.hpp"
#include "gateway/outcome.hpp"

namespace gateway {

namespace {

constexpr size_t kKeyBytesMax = 1024;
constexpr size_t kNameBytesMax = 128;  // the limit on idempotency keys in raftcs.h

bool is_visible(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= ' ' && c <= '~'; });
}

// Parses a structured-field string (RFC 8941). Returns false if it is malformed.
bool unquote(std::string_view quoted, std::string& key) {
  for (size_t i = 1; i < quoted.size(); ++i) {
    if (quoted[i] == '"') return i + 1 == quoted.size();
    if (quoted[i] == '\\') {
      if (++i == quoted.size() || (quoted[i] != '"' && quoted[i] != '\\')) return false;
    }
    key += quoted[i];
  }
  return false;
}

}  // namespace

std::variant<std::string, Answer> idempotency_key_of(const Head& head) {
  if (!head.idempotency_key) return std::string();
  if (head.repeats_idempotency_key) return problem(400, "Send one Idempotency-Key, not several.");
  const std::string_view written = *head.idempotency_key;
  std::string key;
  const bool is_read = written.starts_with('"') ? unquote(written, key) : (key = written, true);
  if (!is_read || key.empty() || key.size() > kKeyBytesMax || !is_visible(key))
    return problem(400,
                   "The Idempotency-Key must be 1 to 1,024 visible characters, such as "
                   "\"8e03978e-40d5-43e8-bc93-6894a57f9324\".");
  return key;
}

std::string command_name(std::string_view owner, std::string_view key) {
  // The character after the space distinguishes a key from a digest that looks like one.
  std::string name = std::string(owner) + " =" + std::string(key);
  if (name.size() <= kNameBytesMax) return name;
  return std::string(owner) + " #" + hex_digest(key);
}

}  // namespace gateway
