// headers_test.cpp: compares the headers' own parser, encoder and map with the usual libraries.
#include <iostream>
#include <random>

#include "raftcs_detail/key_map.hpp"
#include "raftcs_service.hpp"

namespace {

using namespace raftcs::detail::typed;

void expect(bool holds, const std::string& what) {
  if (!holds) throw std::runtime_error("expected " + what);
}

std::optional<msgpack::object> unpacked(const std::string& bytes, msgpack::zone& zone,
                                        size_t depth_max) {
  try {
    const size_t size = bytes.size();
    size_t end = 0;
    const auto by_reference = [](msgpack::type::object_type, size_t, void*) { return true; };
    const msgpack::unpack_limit limit(size, size, size, size, size, depth_max);
    const msgpack::object value =
        msgpack::unpack(zone, bytes.data(), size, end, by_reference, nullptr, limit);
    return end == size ? std::make_optional(value) : std::nullopt;
  } catch (const msgpack::unpack_error&) {
    return std::nullopt;
  }
}

// Unlike the operator, it takes a NaN for itself.
bool is_same(const msgpack::object& own, const msgpack::object& theirs) {
  if (own.type != theirs.type) return false;
  if (own.type == msgpack::type::FLOAT32 || own.type == msgpack::type::FLOAT64)
    return std::bit_cast<uint64_t>(own.via.f64) == std::bit_cast<uint64_t>(theirs.via.f64);
  if (own.type == msgpack::type::ARRAY) {
    const auto &a = own.via.array, &b = theirs.via.array;
    return std::equal(a.ptr, a.ptr + a.size, b.ptr, b.ptr + b.size, is_same);
  }
  if (string_of(own)) return string_of(own) == string_of(theirs);
  if (own.type != msgpack::type::MAP) return own == theirs;
  const auto& b = theirs.via.map;
  return std::equal(entries_of(own), entries_of(own) + own.via.map.size, b.ptr, b.ptr + b.size,
                    [](const MapEntry& x, const msgpack::object_kv& y) {
                      return is_same(x.key, y.key) && is_same(x.val, y.val);
                    });
}

// Returns whether the bytes are valid.
bool compare_parsers(const std::string& bytes, size_t depth_max) {
  msgpack::zone zone;
  const auto own = parse(bytes, zone, depth_max), theirs = unpacked(bytes, zone, depth_max);
  expect(own.has_value() == theirs.has_value(), "both parsers to accept the same input");
  expect(!own || is_same(*own, *theirs), "both parsers to give the same value");
  return own.has_value();
}

void the_parser_agrees_with_msgpack() {
  std::mt19937 random(1);
  std::set<char> valid_tags;
  for (int round = 0; round < 20'000; ++round) {
    // Small numbers make plausible sizes, and small containers make deep values.
    std::string bytes(1, static_cast<char>(round));
    while (!compare_parsers(bytes, 1 + round / 256 % 4) && bytes.size() < 36) {
      const std::string_view likely("\0\0\0\0\1\2\x80\x81\x90\x91\x92", 11);
      bytes += random() % 4 == 0 ? static_cast<char>(random()) : likely[random() % likely.size()];
      if (bytes.size() > 6 && random() % 16 == 0) break;
    }
    if (compare_parsers(bytes, SIZE_MAX)) valid_tags.insert(bytes[0]);
    compare_parsers(bytes + '\0', SIZE_MAX);
  }
  expect(valid_tags.size() > 230, "valid input for most tags");

  expect(!compare_parsers("", 32), "a refusal of empty input");
  expect(compare_parsers(std::string(32, '\x91') + '\0', 32), "the deepest value");
  expect(!compare_parsers(std::string(32, '\x91') + '\x90', 32), "a refusal of a deeper one");
  msgpack::zone zone;
  expect(parse(std::string(500'000, '\x91') + '\0', zone, SIZE_MAX).has_value(), "any depth");
  expect(!parse("\xdd\xff\xff\xff\xff\1", zone), "a refusal of a false length");
}

template <class Own, class Theirs>
void compare_encoders(const Own& own, const Theirs& theirs) {
  msgpack::sbuffer expected;
  msgpack::pack(expected, theirs);
  const std::string bytes = Encoder<Use::state>().put(own).bytes;
  expect(bytes == std::string_view(expected.data(), expected.size()), "the bytes of msgpack-cxx");
  expect(compare_parsers(bytes, 32), "a valid encoding");
}

void the_encoder_agrees_with_msgpack() {
  for (uint64_t power = 1; power != 0; power *= 2) {
    for (const uint64_t bits : {power - 1, power, ~power, ~power + 1}) {
      compare_encoders(bits, bits);
      compare_encoders(static_cast<int64_t>(bits), static_cast<int64_t>(bits));
    }
  }
  for (const size_t size : {0, 15, 16, 31, 32, 255, 256, 65'535, 65'536}) {
    const std::string text(size, 'a');
    const std::vector<bool> list(size, size % 2 == 0);
    std::map<size_t, std::optional<int>> map;
    while (map.size() < size) map[map.size()];
    compare_encoders(text, text);
    compare_encoders(raftcs::Bytes{text}, std::vector<char>(size, 'a'));
    compare_encoders(list, list);
    compare_encoders(map, map);
  }
}

// Returns the height of the subtree.
size_t check_balance(const KeyTree::Node* node) {
  if (node == nullptr) return 0;
  const auto level = [](const KeyTree::Node* of) { return of == nullptr ? 0 : of->level; };
  expect(level(node->left) + 1 == node->level, "a lower left child");
  expect(node->level - level(node->right) <= 1, "a right child on this level or the next");
  expect(node->right == nullptr || level(node->right->right) < node->level, "a lower grandchild");
  return 1 + std::max(check_balance(node->left), check_balance(node->right));
}

void the_map_agrees_with_std_map() {
  std::mt19937 random(1);
  const std::array<int, 3> steps{1, -1, 0};  // ascending, descending and random keys
  for (const int step : steps) {
    KeyMap<int> own;
    std::map<std::string, int> theirs;
    for (int i = 0; i < 3000; ++i) {
      const std::string key = std::to_string(step == 0 ? random() % 2000 : 5000 + step * i);
      expect((own.find(key) != nullptr) == theirs.contains(key), "the same keys");
      expect(++own[key] == ++theirs[key], "the same value");
    }
    const auto* entry = own.first();
    for (const auto& [key, value] : theirs) {
      expect(entry != nullptr && entry->key == key && entry->value == value, "the same order");
      expect(check_balance(entry) <= 2 * entry->level, "a balanced tree");
      entry = entry->following();
    }
    expect(entry == nullptr, "no further entry");
  }
}

}  // namespace

int main() try {
  the_parser_agrees_with_msgpack();
  the_encoder_agrees_with_msgpack();
  the_map_agrees_with_std_map();
} catch (const std::exception& failure) {
  std::cerr << failure.what() << "\n";
  return 1;
}
