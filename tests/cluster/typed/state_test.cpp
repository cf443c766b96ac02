// state_test.cpp: the automatic snapshots of C++ services, between builds that differ.
#include <functional>
#include <iostream>

#include "raftcs_service.hpp"

namespace {

using namespace raftcs::detail::typed;
using namespace std::string_view_literals;

struct Euro {
  std::string currency = "EUR";
  RAFTCS_FIELDS(currency)
};

struct Dollar {
  std::string currency = "USD";
  RAFTCS_FIELDS(currency)
};

struct WithFee {
  std::string currency = "EUR";
  int64_t fee = 3;
  RAFTCS_FIELDS(currency, fee)
};

template <class Account>
struct Bank {
  std::map<int64_t, std::pair<Account, Dollar>> accounts;
  Account house;
  RAFTCS_FIELDS(accounts, house)
};

struct LaterBank {
  std::map<int64_t, std::pair<WithFee, Dollar>> accounts;
  WithFee house{"EUR", 9};
  RAFTCS_FIELDS(accounts, house)
};

struct Tree {
  std::vector<Tree> children;
  RAFTCS_FIELDS(children)
};

struct Order {
  bool is_descending = false;
  bool operator()(int a, int b) const { return is_descending ? b < a : a < b; }
};

struct Book {
  std::set<int, Order> bids{Order{true}};
  std::vector<std::set<int, Order>> others;
  std::set<int, std::function<bool(int, int)>> asks{std::less<int>()};
  RAFTCS_FIELDS(bids, others, asks)
};

static_assert(layout_hash<Bank<Euro>>() == layout_hash<Bank<Dollar>>());
static_assert(layout_hash<Bank<Euro>>() != layout_hash<LaterBank>());
static_assert(layout_hash<Tree>() != 0);

template <class T>
std::string save(const T& state, Form form = Form::snapshot) {
  Encoder<Use::state> out(form);
  out.put_state(state);
  return out.bytes;
}

template <class T>
std::optional<T> restore(std::string_view bytes) {
  msgpack::zone zone;
  T state{};
  if (!Decoder<Use::state>().get_state(parse(bytes, zone).value(), state)) return std::nullopt;
  return state;
}

void expect(bool is_true, const char* what) {
  if (!is_true) throw std::runtime_error(std::string("expected: ") + what);
}

void a_changed_default_keeps_the_stored_values() {
  constexpr auto kStored =
      "\x82\xa8"
      "accounts\xc4\x69\x84\xb3"
      "accounts.0.currency\xc4\x04\xa3"
      "EUR\xb3"
      "accounts.1.currency\xc4\x04\xa3USD\xa5house\xc4\x17\x82\xa7$record\xc0\xa8"
      "currency\xa3"
      "EUR\xaehouse.currency\xc4\x04\xa3"
      "EUR\xa8"
      "accounts\x81\x01\x92\x80\x80"sv;
  Bank<Euro> bank;
  bank.accounts[1];
  expect(save(bank) == kStored, "the stored format");
  const auto copy = restore<Bank<Dollar>>(kStored).value();
  const auto& [first, second] = copy.accounts.at(1);
  expect(first.currency + second.currency + copy.house.currency == "EURUSDEUR", "stored values");
  expect(save(copy, Form::digest) == save(bank, Form::digest), "equal digests");
}

void a_record_gains_and_loses_a_field() {
  Bank<Euro> bank;
  bank.accounts[1];
  auto later = restore<LaterBank>(save(bank)).value();
  expect(later.accounts.at(1).first.fee == 3 && later.house.fee == 9, "the new field's defaults");
  expect(restore<Bank<Dollar>>(save(later)).value().house.currency == "EUR", "a rollback");
  later.accounts.at(1).first.fee = 4;
  expect(!restore<Bank<Euro>>(save(later)), "no rollback once the field is used");
}

bool is_refused(const Book& book, std::string_view name) {
  try {
    save(book);
    return false;
  } catch (const std::logic_error& refusal) {
    return std::string_view(refusal.what()).find(name) != std::string_view::npos;
  }
}

void a_comparator_is_restored_or_refused() {
  Book book;
  book.bids = {1, 2};
  book.asks = {1, 2};
  book.others.emplace_back();
  expect(*restore<Book>(save(book)).value().bids.begin() == 2, "the order of the field");
  book.others.push_back(book.bids);
  expect(is_refused(book, "'others'"), "a refusal of a nested set");
  book.bids = book.others.front();
  expect(is_refused(book, "'bids'"), "a refusal of a replaced comparator");
}

struct Shelf {
  std::vector<int> counts{0, 0};
  RAFTCS_FIELDS(counts)
};

struct Direction {
  std::string name = "down";
  bool operator()(int a, int b) const { return name == "down" ? b < a : a < b; }
};

struct Ranking {
  std::pair<std::tuple<std::set<int, Direction>>, std::vector<Shelf>> ranks{{}, {Shelf{}}};
  RAFTCS_FIELDS(ranks)
  const int* unlisted = ranks.second[0].counts.data();
};

void a_comparator_in_a_tuple_is_kept() {
  Ranking written;
  std::get<0>(written.ranks.first) = {1, 2, 3};
  written.ranks.second[0].counts = {7};
  const Ranking restored = restore<Ranking>(save(written)).value();
  expect(restored.ranks.first == written.ranks.first, "the same order");
  expect(restored.unlisted == restored.ranks.second[0].counts.data(), "the tuple's other element");
}

void a_lone_string_is_parsed_as_msgpack_does() {
  for (const uint32_t size : {0, 1, 2, 31, 32, 255, 256, 300, 65'535, 65'536}) {
    for (const bool is_bin : {false, true}) {
      msgpack::sbuffer head;
      msgpack::packer packer(head);
      is_bin ? packer.pack_bin(size) : packer.pack_str(size);
      const std::string bytes = std::string(head.data(), head.size()) + std::string(size, '\xa1');
      msgpack::zone zone;
      const msgpack::object expected = msgpack::unpack(zone, bytes.data(), bytes.size());
      expect(parse(bytes, zone).value_or(msgpack::object()) == expected, "a string");
      expect(!parse(bytes + 'x', zone), "a refusal of further bytes");
      expect(!parse(bytes.substr(0, bytes.size() - 1), zone), "a refusal of a truncated string");
    }
  }
}

struct Till {
  std::vector<int> coins{0};
  RAFTCS_FIELDS(coins)
  int* first = coins.data();
};

struct Store {
  std::map<std::string, Shelf> shelves{{"gone", {}}, {"main", {}}};
  std::optional<std::pair<Shelf, std::deque<Shelf>>> spare{{{}, {Shelf{}}}};
  std::set<int> sizes{1, 2};
  std::vector<bool> flags{true};
  Shelf unchanged;
  Tree tree;
  Till till;
  RAFTCS_FIELDS(shelves, spare, sizes, flags, unchanged, tree, till)

  std::vector<const void*> addresses() const {
    return {&shelves.at("main"),         &shelves.at("main").counts[1],
            &spare->first.counts[0],     &spare->second.front(),
            &spare->second[0].counts[0], &*sizes.find(1),
            unchanged.counts.data(),     &shelves};
  }
  std::vector<const void*> unlisted = addresses();
};

void unlisted_pointers_into_the_state_stay_valid() {
  Store written;
  written.shelves.erase("gone");
  for (const char* name : {"a", "b", "main"}) written.shelves[name].counts[1] = 7;
  written.spare->first.counts.pop_back();
  written.spare->second.emplace_back();
  written.sizes.insert({3, 4});
  *written.till.first = 5;
  written.flags.push_back(false);
  written.tree.children.emplace_back();
  const std::string bytes = save(written);
  msgpack::zone zone;
  Store restored;
  expect(Decoder<Use::state>().get_state(parse(bytes, zone).value(), restored), "a restore");
  expect(save(restored) == bytes, "the same state");
  expect(restored.addresses() == restored.unlisted, "the elements that the constructor made");
  expect(restored.till.first == restored.till.coins.data(), "a record's own pointer");
}

}  // namespace

int main() try {
  a_changed_default_keeps_the_stored_values();
  a_record_gains_and_loses_a_field();
  a_comparator_is_restored_or_refused();
  a_comparator_in_a_tuple_is_kept();
  unlisted_pointers_into_the_state_stay_valid();
  a_lone_string_is_parsed_as_msgpack_does();
} catch (const std::exception& failure) {
  std::cerr << failure.what() << "\n";
  return 1;
}
