// raftcs_table_service.hpp: a class with tables as a replicated service.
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
#ifndef RAFTCS_TABLE_SERVICE_HPP
#define RAFTCS_TABLE_SERVICE_HPP

#include <cxxabi.h>

#include <cstdlib>
#include <exception>
#include <iterator>
#include <vector>

#include "raftcs_detail/table_copy.hpp"
#include "raftcs_detail/table_declarations.hpp"
#include "raftcs_detail/table_index.hpp"
#include "raftcs_service_classes.hpp"

// Lists the tables and indexes of a service. Their names are stored.
#define RAFTCS_TABLES(...)                                                        \
  static constexpr std::string_view raftcs_table_names() { return #__VA_ARGS__; } \
  auto raftcs_tables() { return std::tie(__VA_ARGS__); }

namespace raftcs {
namespace detail::typed {

template <class T>
inline constexpr bool kHasDecimal = std::is_same_v<T, Decimal>;
template <class... Ts>
inline constexpr bool kHasDecimal<std::tuple<Ts...>> = (kHasDecimal<Ts> || ...);
template <class A, class B>
inline constexpr bool kHasDecimal<std::pair<A, B>> = kHasDecimal<A> || kHasDecimal<B>;

// Equal keys must have equal bytes, or a command could change two copies of one row.
template <class T>
decltype(auto) canonical_key(const T& key) {
  if constexpr (std::is_same_v<T, Decimal>)
    return key.normalized();
  else if constexpr (kHasDecimal<T>)
    return std::apply([](const auto&... part) { return T{canonical_key(part)...}; }, key);
  else
    return key;
}

// Holds one argument of a call. A std::tuple of them would take much longer to compile.
template <size_t kAt, class T>
struct ArgumentSlot {
  T value = T();
};

// Notes the type and the message of the exception that is being handled, and those of its causes.
[[gnu::cold]] inline void note_exception(raftcs_txn_t* txn, const char* prefix) {
  std::string line;
  append(line, prefix);
  if (const std::type_info* const type = abi::__cxa_current_exception_type()) {
    char* const name = abi::__cxa_demangle(type->name(), nullptr, nullptr, nullptr);
    append(line, name != nullptr ? name : type->name());
    std::free(name);
  }
  try {
    throw;
  } catch (const std::exception& error) {
    append_all(line, {": ", error.what()});
  } catch (...) {  // It has no message.
  }
  txn->note(txn, line.data(), line.size());
  try {
    throw;
  } catch (const std::nested_exception& outer) {
    try {
      if (outer.nested_ptr()) outer.rethrow_nested();
    } catch (...) {
      note_exception(txn, "caused by ");
    }
  } catch (...) {  // It has no cause.
  }
}

[[gnu::noinline]] inline raftcs_status_t run_method(raftcs_txn_t* txn,
                                                    void (*method)(TableCall&)) noexcept {
  const auto fail = [txn](const char* reason) { return txn->fail(txn, reason, strlen(reason)); };
  const auto fail_with_note = [&](const char* reason) {
    try {
      note_exception(txn, "it threw ");
    } catch (const std::bad_alloc&) {  // The reason is enough.
    }
    return fail(reason);
  };
  if (!RAFTCS_TXN_HAS_TASKS(txn))  // a plugin links no library whose version it could ask for
    return fail("this service needs libraftcs 0.9 or later; upgrade the library");
  try {
    TableCall call(txn);
    method(call);
    return RAFTCS_OK;
  } catch (const Refused& refusal) {
    return txn->refuse(txn, refusal.code(), refusal.what(), strlen(refusal.what()));
  } catch (const std::exception& error) {
    return fail_with_note(error.what());
  } catch (...) {
    return fail_with_note("it threw something that is not a std::exception");
  }
}

}  // namespace detail::typed

// An ordered map. A key is a string, raftcs::Bytes, an integer, a value type that has an order, or
// a std::tuple of those.
//
// A command may change a row through the references that at() and [] return. They stay valid until
// the method returns, even if the row is erased. get() and scan() give copies, and a constant
// table's at() gives a snapshot.
template <class Key, class Row>
class Table {
 public:
  class Scan;

  Table() = default;
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  const std::optional<Row> get(const Key& key) const {
    std::optional<Row> row;
    const Found found = raw_.find(raw_key(key));
    if (found.exists()) detail::typed::read_row(found, detail::typed::emplace_initial(row));
    return row;
  }
  // The result is a std::optional<Row> too.
  detail::typed::CopyOf<Row> get(const Key& key) {
    if constexpr (std::is_const_v<detail::typed::CopyOf<Row>>)
      return std::as_const(*this).get(key);
    else
      return {raw_, raw_key(key)};
  }
  bool contains(const Key& key) const { return raw_.contains(raw_key(key)); }
  // Both throw std::out_of_range if there is no such row.
  const Row& at(const Key& key) const {
    const std::string_view raw = raw_key(key);
    const Found found = raw_.find(raw);
    if (!found.exists()) raw_.throw_missing();
    if (const auto* kept = raw_.find_snapshot(raw, found))
      return static_cast<const Held*>(kept)->row;
    Held& held = make_held();
    detail::typed::read_row(found, held.row);
    raw_.keep_snapshot(held, raw, found);
    return held.row;
  }
  Row& at(const Key& key) { return track(key, false).row; }
  // Inserts a default row if there is none.
  Row& operator[](const Key& key) { return track(key, true).row; }

  void put(const Key& key, const Row& row) {
    const std::string_view bytes = raw_.call().rows.encode(row);
    if (auto* const tracked = raw_.put(raw_key(key), bytes, std::addressof(row)))
      static_cast<Held*>(tracked)->row = row;
  }
  // False: there was no such row.
  bool erase(const Key& key) { return raw_.erase(raw_key(key)); }

  // Both also move the stored fields that this code lacks, and throw std::out_of_range for a
  // missing row. They copy the keys, which may be members of the rows.
  //
  // As with std::swap, a reference stays with its key.
  void swap(Key a, Key b) {
    Held& first = track(a, false);
    Held& second = track(b, false);
    raw_.ensure_origin(first);
    raw_.ensure_origin(second);
    const detail::typed::RowCopy<Row> copy(raw_, first.key);
    put(a, second.row);
    put(b, *copy);
  }
  // Replaces any row of the key `to`. A reference follows the renamed row.
  void rename(Key from, Key to) {
    Held& held = track(from, false);
    const std::string_view raw = raw_key(to);
    if (held.key != raw) raw_.rename(held, raw);
  }

  size_t size() const { return raw_.size(); }
  bool empty() const { return size() == 0; }

  // for (const auto& [key, row] : table.scan().prefix("ann").reversed())
  Scan scan() const { return Scan(raw_); }

 private:
  template <class>
  friend class TableService;
  template <class, class>
  friend class detail::typed::IndexAccess;
  using Found = detail::typed::RawTable::Found;
  using Held = detail::typed::Held<Row>;

  void attach(detail::typed::TableCall& call, uint32_t number, std::string_view name) {
    raw_.attach(&call, number, name, &detail::typed::TypeTag<Row>::tag);
  }
  static const char* declare(std::string_view name, detail::typed::Declarer& declarer) {
    using detail::typed::Declarer;
    return declarer.table(name, &Declarer::type<Key>, &Declarer::type<Row>);
  }
  // Valid until the next key is encoded.
  std::string_view raw_key(const Key& key) const {
    return raw_.call().keys.encode(detail::typed::canonical_key(key));
  }
  Held& make_held() const {
    detail::typed::TableCall& call = raw_.call();
    Held* const held = new Held;
    call.own(held);
    return *held;
  }
  [[gnu::noinline]] Held& track(const Key& key, bool inserts) {
    const std::string_view raw = raw_key(key);
    const Found found = raw_.find(raw);
    if (found.tracked != nullptr) return *static_cast<Held*>(found.tracked);
    if (!found.exists() && !inserts) raw_.throw_missing();
    Held& held = make_held();
    const bool is_verbatim = found.exists() && detail::typed::read_row(found, held.row);
    raw_.track(held, raw, found, is_verbatim);
    return held;
  }

  mutable detail::typed::RawTable raw_;
};

// A range of keys and rows. The table may change while it is walked.
template <class Key, class Row>
class Table<Key, Row>::Scan {
  using Range = detail::typed::ScanRange;

 public:
  // For a tuple key, each takes the leading elements. For a string key, a prefix is its beginning.
  template <class... Parts>
  Scan from(const Parts&... parts) const {  // inclusive
    return with(&Range::start, parts...);
  }
  template <class... Parts>
  Scan until(const Parts&... parts) const {  // exclusive
    return with(&Range::stop, parts...);
  }
  template <class... Parts>
  Scan prefix(const Parts&... parts) const {
    return with(&Range::prefix, parts...);
  }
  // from() is still the lower bound.
  Scan reversed() const {
    Scan other = *this;
    other.range_.is_reversed = !range_.is_reversed;
    return other;
  }
  // The first rows, at most `count`, and the key of the last one.
  ScannedPage<Key, Row> page(std::integral auto count) const { return {*this, range_, count}; }

  // It may outlive its Scan.
  class Iterator {
   public:
    using value_type = std::pair<Key, Row>;
    using difference_type = std::ptrdiff_t;

    Iterator() = default;
    // The next step overwrites this item.
    const value_type& operator*() const& { return item_; }
    const value_type* operator->() const& { return &item_; }
    // The call keeps a temporary's item, for `const auto& [key, row] = *table.scan().begin();`.
    const value_type& operator*() const&& { return cursor_.keep(item_); }
    const value_type* operator->() const&& { return &cursor_.keep(item_); }
    [[gnu::noinline]] Iterator& operator++() {
      const char* const next = cursor_.peek();
      has_item_ = next != nullptr;
      if (!has_item_) return *this;
      detail::typed::RowReader reader(next);
      reader.get(item_.first);
      const char* const key_end = reader.position();
      reader.get(item_.second);
      if (const auto* tracked = cursor_.advance(key_end, reader.position(), &item_.second))
        item_.second = static_cast<const Held*>(tracked)->row;
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !has_item_; }

   private:
    friend Scan;
    friend detail::typed::IndexAccess<Key, Row>;
    explicit Iterator(const Range& range) : cursor_(range) { ++*this; }

    detail::typed::Cursor cursor_;
    value_type item_{Key{}, Row{}};
    bool has_item_ = false;
  };
  Iterator begin() const { return Iterator(range_); }
  std::default_sentinel_t end() const { return {}; }

 private:
  friend Table;
  explicit Scan(detail::typed::RawTable& table) : range_(&table) {}

  template <class... Parts>
  Scan with(std::string Range::* bound, const Parts&... parts) const {
    Scan other = *this;
    detail::typed::RowWriter writer;
    if constexpr (sizeof...(Parts) == 1)
      detail::typed::assign(other.range_.*bound, writer.encode(parts...));
    else
      detail::typed::assign(other.range_.*bound, writer.encode(std::tie(parts...)));
    return other;
  }

  Range range_;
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
  static constexpr raftcs_sm::Type kType{.id = T::kService.id, .host_minor_required = 5};

  static const raftcs_sm_type_t* table_type() {
    static const raftcs_sm_type_t type = [] {
      raftcs_sm_type_t made{};
      made.struct_size = sizeof made;
      made.flags = RAFTCS_SM_TABLES;
      made.id = T::kService.id;
      made.apply_version_min = made.apply_version_max = 1;
      made.extension = [](void*, const char* id) -> const void* {
        static const auto* const all = new Declarations;  // a worker may outlive main()
        return std::strcmp(id, RAFTCS_TABLES_EXTENSION) == 0 ? &all->service : nullptr;
      };
      return made;
    }();
    return &type;
  }

 private:
  static constexpr size_t kTableCount =
      std::tuple_size_v<decltype(std::declval<T&>().raftcs_tables())>;
  static constexpr bool kHasIndexes =
      detail::typed::kListsIndex<decltype(std::declval<T&>().raftcs_tables())>;
  static constexpr size_t kMethodCount = std::tuple_size_v<decltype(T::kMethods)>;
  static constexpr size_t kHookCount = 3;

  // Calls visit(name, table) in declared order.
  template <class Visit>
  static void for_each_table(T& service, const Visit& visit) {
    visit_members<false>(service, visit, std::make_index_sequence<kTableCount>());
  }
  template <class Visit>
  static void for_each_index(T& service, const Visit& visit) {
    visit_members<true>(service, visit, std::make_index_sequence<kTableCount>());
  }
  template <bool kIndexes, class Visit, class Member>
  static void visit_member(const Visit& visit, [[maybe_unused]] std::string_view name,
                           Member& member) {
    if constexpr (detail::typed::IndexMember<Member> == kIndexes) visit(name, member);
  }
  template <bool kIndexes, class Visit, size_t... kAt>
  static void visit_members(T& service, [[maybe_unused]] const Visit& visit,
                            std::index_sequence<kAt...>) {
    [[maybe_unused]] constexpr auto kNames =
        detail::typed::split_names<kTableCount>(T::raftcs_table_names());
    [[maybe_unused]] const auto tables = service.raftcs_tables();
    (visit_member<kIndexes>(visit, kNames[kAt], std::get<kAt>(tables)), ...);
  }

  using Declarer = detail::typed::Declarer;
  using MethodType = Declarer::MethodType;

  template <class... Types>
  static constexpr Declarer::Declare kDeclare[] = {&Declarer::type<std::decay_t<Types>>...};

  // A pointer into T::kMethods would make that a symbol which plugins share.
  template <size_t kAt>
  static constexpr auto kMethod = std::get<kAt>(T::kMethods);

  template <size_t... kAt>
  static constexpr std::array<MethodType, kMethodCount> method_types(std::index_sequence<kAt...>) {
    return {type_of(kMethod<kAt>)...};
  }
  template <auto kFunction>
  static constexpr MethodType type_of(const Method<kFunction>& method) {
    return type_of(method, detail::typed::ShapeOf<kFunction>());
  }
  template <auto kFunction>
  static constexpr MethodType type_of(const TaskMethod<kFunction>& task) {
    MethodType type = type_of(task, detail::typed::ShapeOf<kFunction>());
    type.is_task = true;
    if (task.is_periodic_) type.period_ms = &task.period_ms_;
    return type;
  }
  template <auto kFunction, bool kIsQuery, class Result, class... Arguments>
  static constexpr MethodType type_of(const Method<kFunction>& method,
                                      detail::typed::Shape<kIsQuery, Result, Arguments...>) {
    return {.is_query = kIsQuery,
            .name = method.name_,
            .doc = method.doc_,
            .argument_names = method.arguments_.data(),
            .types = kDeclare<Arguments..., Result>,
            .argument_count = sizeof...(Arguments),
            .run = &run<kFunction>};
  }

  // Unlike type_of(), this needs no definition of the method.
  template <class>
  friend class Proxy;
  template <auto kFunction, bool kIsQuery, class Result, class... Arguments>
  static const char* declare_for_client(const Method<kFunction>& method,
                                        detail::typed::Shape<kIsQuery, Result, Arguments...>) {
    return Declarer().method({kIsQuery,
                              method.name_,
                              {},
                              method.arguments_.data(),
                              kDeclare<Arguments..., Result>,
                              sizeof...(Arguments),
                              nullptr},
                             "");
  }

  // The library refuses the index of an unlisted table, and its message quotes this name.
  static std::string_view name_of_table(T& service, const void* wanted) {
    std::string_view found = "missing_from_RAFTCS_TABLES";
    for_each_table(service, [&](std::string_view name, auto& table) {
      if (&table == wanted) found = name;
    });
    return found;
  }

  struct Declarations {
    // Both lists end with a null entry.
    const char* tables[kTableCount + 1]{};
    raftcs_table_method_t methods[kMethodCount + kHookCount + 1]{};
    raftcs_table_service_t service{};

    [[gnu::cold]] Declarations() {
      Declarer declarer;
      T sample{};
      const char** next_table = tables;
      for_each_table(sample, [&](std::string_view name, auto& table) {
        *next_table++ = table.declare(name, declarer);
      });
      declarer.add_table_options<T>(tables);
      for_each_index(sample, [&](std::string_view name, auto& index) {
        *next_table++ = index.declare(name, name_of_table(sample, &index.table_in(sample)));
      });
      static constexpr auto kTypes = method_types(std::make_index_sequence<kMethodCount>());
      raftcs_table_method_t* next = methods;
      for (const MethodType& type : kTypes)
        *next++ = {declarer.method(type, T::kService.subscriptions), type.run};
      if constexpr (requires { &T::on_timer; }) *next++ = {"timer", &run<&T::on_timer>};
      if constexpr (requires { &T::on_session_start; })
        *next++ = {"session_start", &run<&T::on_session_start>};
      if constexpr (requires { &T::on_session_end; })
        *next++ = {"session_end", &run<&T::on_session_end>};
      service = {.struct_size = sizeof service,
                 .timeout_ms = T::kService.timeout_ms,
                 .tables = tables,
                 .methods = methods,
                 .context = nullptr,
                 .doc = T::kService.doc,
                 .flags = RAFTCS_TABLES_QUERY_ON_CALLER,
                 .warnings = nullptr};
    }
  };

  // The object of one call. All methods share this code.
  struct Instance {
    T service{};

    [[gnu::noinline]] explicit Instance(detail::typed::TableCall& call) {
      uint32_t number = 0;
      for_each_table(
          service, [&](std::string_view name, auto& table) { table.attach(call, number++, name); });
      for_each_index(service, [&](std::string_view, auto& index) {
        index.access_.attach(index.table_in(service), number++);
      });
    }
    [[gnu::noinline]] ~Instance() = default;
    [[gnu::noinline]] void write_back() {
      for_each_table(service, [](std::string_view, auto& table) { table.raw_.write_back(); });
    }
  };

  template <auto kFunction, class... Values>
  static decltype(auto) call_method(T& service, Context& context, Values&... values) {
    if constexpr (requires { (service.*kFunction)(context, static_cast<Values&&>(values)...); }) {
      return (service.*kFunction)(context, static_cast<Values&&>(values)...);
    } else {
      // Reading Context::now_ms leaves no trace, so only a method without a Context qualifies.
      context.txn_->ignores_caller = 1;
      raftcs_ignore_time(context.txn_);
      return (service.*kFunction)(static_cast<Values&&>(values)...);
    }
  }

  template <auto kFunction, class Result, class... Slots>
  static void invoke(detail::typed::TableCall& call) {
    Instance instance(call);
    Context context(call.txn);
    struct Arguments : Slots... {};
    [[maybe_unused]] Arguments all;
    detail::typed::RowReader reader(call.txn->argument_array.data);
    reader.take_count();
    (reader.get<detail::typed::Layout::by_name>(static_cast<Slots&>(all).value), ...);
    if constexpr (std::is_void_v<Result>) {
      call_method<kFunction>(instance.service, context, static_cast<Slots&>(all).value...);
    } else {
      const auto& result =
          call_method<kFunction>(instance.service, context, static_cast<Slots&>(all).value...);
      const std::string_view bytes = call.rows.encode(result);
      call.txn->reply(call.txn, bytes.data(), bytes.size());
    }
    instance.write_back();
  }
  template <auto kFunction, bool kIsQuery, class Result, class... Arguments, size_t... kAt>
  static constexpr auto invoker(detail::typed::Shape<kIsQuery, Result, Arguments...>,
                                std::index_sequence<kAt...>) {
    return &invoke<kFunction, Result, detail::typed::ArgumentSlot<kAt, std::decay_t<Arguments>>...>;
  }

  template <auto kFunction>
  static raftcs_status_t run(raftcs_txn_t* txn) noexcept {
    using Shape = detail::typed::ShapeOf<kFunction>;
    constexpr auto kInvoke = invoker<kFunction>(
        Shape(), std::make_index_sequence<std::tuple_size_v<typename Shape::Arguments>>());
    return detail::typed::run_method(txn, kInvoke);
  }
};

}  // namespace raftcs

#endif
