// raftcs_tables.hpp: a class with tables as a replicated service.
//
// Header only, C++20; needs msgpack-cxx and no library. See docs/extend/table-services.md.
//
//   struct Tally {
//     static constexpr raftcs::ServiceInfo kService{.id = "org.example.tally"};
//     raftcs::Table<std::string, int64_t> totals;
//     RAFTCS_TABLES(totals)
//     int64_t add(raftcs::Context&, std::string name, int64_t n) { return totals[name] += n; }
//     int64_t get(std::string name) const { return totals.get(name).value_or(0); }
//     static constexpr std::tuple kMethods{raftcs::Method<&Tally::add>("add", "name", "n = 1"),
//                                          raftcs::Method<&Tally::get>("get", "name")};
//   };
//   RAFTCS_PLUGIN("tally", "1.0.0", "example.org", "MIT", raftcs::TableService<Tally>)
#ifndef RAFTCS_TABLES_HPP
#define RAFTCS_TABLES_HPP

#include <iterator>
#include <vector>

#include "raftcs_service.hpp"
#include "raftcs_value_types.hpp"

// Lists the tables of a service. Their names are stored.
#define RAFTCS_TABLES(...)                                                        \
  static constexpr std::string_view raftcs_table_names() { return #__VA_ARGS__; } \
  auto raftcs_tables() { return std::tie(__VA_ARGS__); }

namespace raftcs {

// In a record: static constexpr raftcs::Renamed kRenamed[] = {{"holder", "owner"}};
struct Renamed {
  std::string_view name, former_name;
};

// In a record: static constexpr raftcs::Doc kDocs[] = {{"holder", "Who may withdraw."}};
struct Doc {
  std::string_view name, text;
};

namespace detail::typed {

template <class T>
std::string packed(const T& value) {
  return std::move(Encoder<Use::call>().put(value).bytes);
}

// Equal keys must have equal bytes, or a command could change two copies of one row.
template <class T>
decltype(auto) canonical_key(const T& key) {
  if constexpr (std::is_same_v<T, Decimal>)
    return key.normalized();
  else if constexpr (Tuple<T>)
    return std::apply([](const auto&... part) { return T{canonical_key(part)...}; }, key);
  else
    return key;
}

// Requires: the library has checked the value against the type.
template <class T>
T unpacked(raftcs_packed_t from) {
  thread_local msgpack::zone zone;
  zone.clear();
  T value{};
  const auto parsed = parse({static_cast<const char*>(from.data), from.len}, zone);
  if (!parsed || !Decoder<Use::call>().get(*parsed, value))
    throw std::range_error(
        "a time or a duration does not fit its std::chrono type exactly; use raftcs::Timestamp or "
        "std::chrono::nanoseconds");
  return value;
}

template <class T>
constexpr bool is_key_part() {
  if constexpr (Formatted<T>)
    return !std::is_same_v<T, float> && !std::is_same_v<T, Json>;
  else
    return Integer<T> || std::is_enum_v<T> || std::is_same_v<T, std::string> ||
           std::is_same_v<T, Bytes>;
}
template <class T>
inline constexpr bool kIsKey = is_key_part<T>();
template <class... Ts>
inline constexpr bool kIsKey<std::tuple<Ts...>> = (is_key_part<Ts>() && ...);
template <class A, class B>
inline constexpr bool kIsKey<std::pair<A, B>> = kIsKey<std::tuple<A, B>>;

inline std::string declared_doc(std::string_view doc) {
  std::string text;
  for (const char c : doc) {
    if (c == '"' || c == '\\' || c == '\n') text += '\\';
    text += c == '\n' ? 'n' : c;
  }
  return doc.empty() ? text : " @\"" + text + '"';
}

// A field has no default if its initial value is invalid, as that of year_month_day is.
template <class T>
std::string declared_default(const T& initial) {
  try {
    std::string text = " = #";
    for (const char byte : packed(initial)) append_hex(text, static_cast<uint8_t>(byte));
    return text;
  } catch (const std::out_of_range&) {
    return {};
  }
}

// A type as the library reads it: with the defaults, former names and doc comments of fields.
template <class T>
std::string declared() {
  std::string text;
  if constexpr (Formatted<T>) {
    text = Format<T>::declared();
  } else if constexpr (std::is_enum_v<T>) {
    text = declared<std::underlying_type_t<T>>();
  } else if constexpr (Sequence<T> || kIs<T, std::optional>) {
    using Item = typename T::value_type;
    text = !Sequence<T> ? "optional[" : kIs<T, std::set> && kIsKey<Item> ? "set[" : "list[";
    text += declared<Item>() + "]";
  } else if constexpr (kIs<T, std::map>) {
    text = "map[" + declared<typename T::key_type>() + ", " + declared<typename T::mapped_type>() +
           "]";
  } else if constexpr (Tuple<T>) {
    std::apply([&]<class... Ts>(const Ts&...) { ((text += ", " + declared<Ts>()), ...); }, T{});
    text = "(" + text.substr(2) + ")";
  } else if constexpr (Record<T>) {
    const T sample{};
    for_each_field(sample, [&]<class F>(std::string_view name, const F& initial) {
      (text += text.empty() ? "" : ", ") += name;
      if constexpr (requires { T::kRenamed; })
        for (const Renamed& each : T::kRenamed)
          if (each.name == name) (text += " was ") += each.former_name;
      text += ": " + declared<F>() + declared_default(initial);
      if constexpr (requires { T::kDocs; })
        for (const Doc& each : T::kDocs)
          if (each.name == name) text += declared_doc(each.text);
    });
    text = "{" + text + "}";
  } else {
    TypeWriter scalar;
    scalar.type<T>();
    text = scalar.text;
  }
  return text;
}

}  // namespace detail::typed

// An ordered map. A key is a string, raftcs::Bytes, an integer, a value type that has an order, or
// a std::tuple of those.
//
// A command may change a row through the references that at() and [] return. Everything else
// returns constant copies, so that no change can get lost.
template <class Key, class Row>
class Table {
 public:
  class Scan;

  Table() = default;
  Table(const Table&) = delete;

  const std::optional<Row> get(const Key& key) const { return find(raw_key(key)); }
  bool contains(const Key& key) const {
    const std::string raw = raw_key(key);
    return detail::typed::check_txn(txn()->get(txn_, number_, raw.data(), raw.size(), nullptr));
  }
  // Both throw std::out_of_range if there is no such row.
  const Row at(const Key& key) const {
    std::optional<Row> row = get(key);
    if (!row) missing();
    return std::move(*row);
  }
  Row& at(const Key& key) { return track(raw_key(key), false); }
  // Inserts a default row if there is none.
  Row& operator[](const Key& key) { return track(raw_key(key), true); }

  void put(const Key& key, const Row& row) {
    const std::string raw = raw_key(key);
    std::string stored = detail::typed::packed(row);
    write(raw, stored);
    if (const auto at = tracked_.find(raw); at != tracked_.end())
      at->second = {row, std::move(stored)};
  }
  bool erase(const Key& key) {  // false: there was no such row
    const std::string raw = raw_key(key);
    tracked_.erase(raw);
    return detail::typed::check_txn(txn()->erase(txn_, number_, raw.data(), raw.size()));
  }
  size_t size() const {
    uint64_t count = 0;
    detail::typed::check_txn(txn()->count(txn_, number_, &count));
    return count;
  }
  bool empty() const { return size() == 0; }

  // for (const auto& [key, row] : table.scan().prefix("ann").reversed())
  Scan scan() const { return Scan(*this); }

 private:
  template <class>
  friend class TableService;
  struct Tracked {
    Row row;
    std::string stored;
  };

  static std::string raw_key(const Key& key) {
    return detail::typed::packed(detail::typed::canonical_key(key));
  }
  static std::string declaration() {
    return detail::typed::declared<Key>() + " -> " + detail::typed::declared<Row>();
  }
  raftcs_txn_t* txn() const {
    if (txn_ == nullptr)
      throw std::logic_error("a table works only inside a method, and if RAFTCS_TABLES lists it");
    return txn_;
  }
  [[noreturn]] void missing() const {
    throw std::out_of_range("table '" + std::string(name_) + "' has no such key");
  }
  Row current(const std::string& key, raftcs_packed_t stored) const {
    const auto at = tracked_.find(key);
    return at != tracked_.end() ? at->second.row : detail::typed::unpacked<Row>(stored);
  }
  std::optional<Row> find(const std::string& key) const {
    raftcs_packed_t stored{};
    if (!detail::typed::check_txn(txn()->get(txn_, number_, key.data(), key.size(), &stored)))
      return std::nullopt;
    return current(key, stored);
  }
  void write(const std::string& key, const std::string& row) {
    detail::typed::check_txn(
        txn()->put(txn_, number_, key.data(), key.size(), row.data(), row.size()));
  }
  Row& track(const std::string& key, bool inserts) {
    if (const auto at = tracked_.find(key); at != tracked_.end()) return at->second.row;
    std::optional<Row> row = find(key);
    if (!row && !inserts) missing();
    const bool is_new = !row;
    if (is_new) row.emplace(Row{});
    std::string stored = detail::typed::packed(*row);
    if (is_new) write(key, stored);
    return tracked_.emplace(key, Tracked{std::move(*row), std::move(stored)}).first->second.row;
  }
  void write_back() {
    for (const auto& [key, tracked] : tracked_)
      if (const std::string now = detail::typed::packed(tracked.row); now != tracked.stored)
        write(key, now);
  }

  raftcs_txn_t* txn_ = nullptr;
  uint32_t number_ = 0;
  std::string_view name_;
  std::map<std::string, Tracked> tracked_;  // by encoded key
};

// A range of keys and rows. The table may change while it is walked.
template <class Key, class Row>
class Table<Key, Row>::Scan {
 public:
  // For a tuple key, each takes the leading elements. For a string key, a prefix is its beginning.
  template <class... Parts>
  Scan from(const Parts&... parts) const {  // inclusive
    return with(&Scan::start_, parts...);
  }
  template <class... Parts>
  Scan until(const Parts&... parts) const {  // exclusive
    return with(&Scan::stop_, parts...);
  }
  template <class... Parts>
  Scan prefix(const Parts&... parts) const {
    return with(&Scan::prefix_, parts...);
  }
  Scan reversed() const {
    Scan other = *this;
    other.is_reversed_ = !is_reversed_;
    return other;
  }

  class Iterator {
   public:
    using value_type = std::pair<Key, Row>;
    using difference_type = std::ptrdiff_t;
    const value_type& operator*() const { return *item_; }
    const value_type* operator->() const { return &*item_; }
    Iterator& operator++() { return item_ = scan_->step(&key_), *this; }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !item_; }

   private:
    friend Scan;
    const Scan* scan_ = nullptr;
    std::string key_;
    std::optional<value_type> item_;
  };
  Iterator begin() const {
    Iterator first;
    first.scan_ = this;
    return ++first;
  }
  std::default_sentinel_t end() const { return {}; }

 private:
  friend Table;
  explicit Scan(const Table& table) : table_(&table) {}

  template <class... Parts>
  Scan with(std::string Scan::*bound, const Parts&... parts) const {
    Scan other = *this;
    if constexpr (sizeof...(Parts) == 1)
      other.*bound = detail::typed::packed(parts...);
    else
      other.*bound = detail::typed::packed(std::tie(parts...));
    return other;
  }
  std::optional<std::pair<Key, Row>> step(std::string* last) const {
    const auto optional = [](const std::string& raw) {
      return raftcs_packed_t{raw.empty() ? nullptr : raw.data(), raw.size()};
    };
    const raftcs_range_t range{sizeof range, is_reversed_, optional(start_), optional(stop_),
                               optional(prefix_)};
    raftcs_txn_t* txn = table_->txn();
    raftcs_packed_t key{}, row{};
    if (!detail::typed::check_txn(txn->scan(txn, table_->number_, &range, optional(*last).data,
                                            last->size(), &key, &row)))
      return std::nullopt;
    last->assign(static_cast<const char*>(key.data), key.len);
    return std::pair(detail::typed::unpacked<Key>(key), table_->current(*last, row));
  }

  const Table* table_;
  std::string start_, stop_, prefix_;
  bool is_reversed_ = false;
};

// The table service of the class T, for RAFTCS_PLUGIN. Each call runs on a new T.
//
// Hidden, or two plugins with a class of the same name would share its static variables.
template <class T>
class __attribute__((visibility("hidden"))) TableService {
  static_assert(T::kService.version == 1 && T::kService.snapshot_version == 1 &&
                    T::kService.compare && !T::kService.early_replies &&
                    std::apply([](auto... each) { return ((each.since_ == 1) && ...); },
                               T::kMethods),
                "a table service has no versions, snapshots or reply modes of its own");

 public:
  static constexpr raftcs_sm::Type kType{.id = T::kService.id, .host_minor_required = 4};

  static const raftcs_sm_type_t* table_type() {
    static const raftcs_sm_type_t type = [] {
      raftcs_sm_type_t made{};
      made.struct_size = sizeof made;
      made.flags = RAFTCS_SM_TABLES;
      made.id = T::kService.id;
      made.apply_version_min = made.apply_version_max = 1;
      made.extension = [](void*, const char* id) -> const void* {
        static const auto* const all = new Declarations;  // a worker may outlive main()
        return std::string_view(id) == RAFTCS_TABLES_EXTENSION ? &all->service : nullptr;
      };
      return made;
    }();
    return &type;
  }

 private:
  // Calls visit(name, table) in declared order.
  template <class Visit>
  static void for_each_table(T& service, const Visit& visit) {
    constexpr size_t kCount = std::tuple_size_v<decltype(std::declval<T&>().raftcs_tables())>;
    constexpr auto kNames = detail::typed::split_names<kCount>(T::raftcs_table_names());
    [[maybe_unused]] auto next = kNames.begin();
    std::apply([&](auto&... table) { (visit(*next++, table), ...); }, service.raftcs_tables());
  }

  struct Declarations {
    std::deque<std::string> texts;
    std::vector<const char*> tables;
    std::vector<raftcs_table_method_t> methods;
    raftcs_table_service_t service{};

    Declarations() {
      T sample{};
      for_each_table(sample, [&](std::string_view name, auto& table) {
        tables.push_back(texts.emplace_back(name).append(": " + table.declaration()).c_str());
      });
      std::apply([&](const auto&... method) { (this->add(method), ...); }, T::kMethods);
      if constexpr (requires { &T::on_timer; }) methods.push_back({"timer", &run<&T::on_timer>});
      if constexpr (requires { &T::on_session_start; })
        methods.push_back({"session_start", &run<&T::on_session_start>});
      if constexpr (requires { &T::on_session_end; })
        methods.push_back({"session_end", &run<&T::on_session_end>});
      tables.push_back(nullptr);
      methods.push_back({nullptr, nullptr});
      service = {
          sizeof service,  T::kService.timeout_ms,        tables.data(), methods.data(), nullptr,
          T::kService.doc, RAFTCS_TABLES_QUERY_ON_CALLER, nullptr};
    }

    // The name of an argument may be followed by its default and doc comment: "limit = 10".
    template <auto kFunction>
    void add(const Method<kFunction>& method) {
      using Shape = detail::typed::ShapeOf<kFunction>;
      const auto padded = [](std::string_view words) { return ' ' + std::string(words) + ' '; };
      const bool subscribes =
          padded(T::kService.subscriptions).find(padded(method.name_)) != std::string::npos;
      std::string& text = texts.emplace_back(Shape::kIsQuery ? "query "
                                             : subscribes    ? "subscription "
                                                             : "command ");
      text.append(method.name_) += '(';
      [[maybe_unused]] const auto argument =
          [&, next = method.arguments_.begin()](const std::string& type) mutable {
            const std::string_view name = next->substr(0, next->find_first_of("=@"));
            text.append(text.back() == '(' ? "" : ", ").append(name).append(": " + type);
            text += (next++)->substr(name.size());
          };
      std::apply([each = argument]<class... As>(
                     const As&...) mutable { (each(detail::typed::declared<As>()), ...); },
                 typename Shape::Arguments{});
      text += ") -> " + detail::typed::declared<typename Shape::Result>();
      text += detail::typed::declared_doc(method.doc_);
      methods.push_back({text.c_str(), &run<kFunction>});
    }
  };

  template <auto kFunction>
  static void invoke(raftcs_txn_t* txn) {
    using Shape = detail::typed::ShapeOf<kFunction>;
    T service{};
    uint32_t number = 0;
    for_each_table(service, [&](std::string_view name, auto& table) {
      table.txn_ = txn;
      table.number_ = number++;
      table.name_ = name;
    });
    Context context(txn);
    const auto call = [&](auto&&... argument) -> decltype(auto) {
      if constexpr (requires { (service.*kFunction)(context, std::move(argument)...); })
        return (service.*kFunction)(context, std::move(argument)...);
      else
        return (service.*kFunction)(std::move(argument)...);
    };
    auto arguments = detail::typed::unpacked<typename Shape::Arguments>(txn->argument_array);
    if constexpr (std::is_void_v<typename Shape::Result>) {
      std::apply(call, arguments);
    } else {
      const std::string result = detail::typed::packed(std::apply(call, arguments));
      txn->reply(txn, result.data(), result.size());
    }
    for_each_table(service, [](std::string_view, auto& table) { table.write_back(); });
  }

  template <auto kFunction>
  static raftcs_status_t run(raftcs_txn_t* txn) noexcept {
    const auto fail = [txn](std::string_view reason) {
      return txn->fail(txn, reason.data(), reason.size());
    };
    try {
      invoke<kFunction>(txn);
      return RAFTCS_OK;
    } catch (const Refused& refusal) {
      return txn->refuse(txn, refusal.code(), refusal.what(), strlen(refusal.what()));
    } catch (const std::exception& error) {
      return fail(error.what());
    } catch (...) {
      return fail("it threw something that is not a std::exception");
    }
  }
};

}  // namespace raftcs

#endif
