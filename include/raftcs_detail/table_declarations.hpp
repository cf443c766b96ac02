// table_declarations.hpp: declares C++ types to the library, and finds what they would lose.
//
// Used by raftcs_table_service.hpp. See docs/extend/table-interface.md.
#ifndef RAFTCS_TABLE_DECLARATIONS_HPP
#define RAFTCS_TABLE_DECLARATIONS_HPP

#include <ctime>

#include "../raftcs_tables.h"
#include "key_map.hpp"
#include "signatures.hpp"
#include "table_codec.hpp"

namespace raftcs {

// In a record: static constexpr raftcs::Renamed kRenamed[] = {{"holder", "owner"}};
// In the class of a service, the same renames a table.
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

// Empty if the value is invalid, as the initial value of year_month_day is.
template <class T>
[[gnu::cold]] std::string packed_if_valid(const void* value) {
  // RowWriter gives the same bytes for these, and a plugin has it anyway.
  if constexpr ((Integer<T> && sizeof(T) <= 8) || std::is_same_v<T, bool> ||
                std::is_same_v<T, std::string>) {
    return joined({RowWriter().encode(*static_cast<const T*>(value))});
  } else {
    try {
      return packed(*static_cast<const T*>(value));
    } catch (const std::out_of_range&) {
      return {};
    }
  }
}

template <class T>
concept IsInitializedAtCompileTime = requires { typename std::bool_constant<(void(T{}), true)>; };
// Not every compiler can evaluate a std::string, and a declaration must not depend on that.
template <class T>
concept HasConstantDefaults = std::is_trivially_destructible_v<T> && IsInitializedAtCompileTime<T>;

// Whether it may be now plus some seconds, which only another sample can show.
[[gnu::cold]] inline bool unix_time_may_tick(double time) {
  constexpr double kToleranceSeconds = 120, kDay = 86'400, kYear = 366 * kDay;
  const double ahead = time - static_cast<double>(std::time(nullptr));
  // Another sample takes up to a second, which a date or a large constant should seldom cost.
  if (std::fmod(time, kDay) == 0) return std::fabs(ahead) <= kToleranceSeconds;
  const bool is_whole_hours = std::fabs(std::remainder(ahead, 3600)) <= 2;
  return std::fabs(ahead) <= (is_whole_hours ? 30 * kYear : kYear);
}

// A Unix time in seconds, milliseconds, microseconds or nanoseconds.
[[gnu::cold]] inline bool number_may_tick(double time) {
  for (const double unit : {1.0, 1e3, 1e6, 1e9})
    if (unix_time_may_tick(time / unit)) return true;
  return false;
}

[[gnu::cold]] inline void wait_for_the_next_second() {
  std::timespec start{};
  std::timespec_get(&start, TIME_UTC);
  // The count ends the wait if the clock is stopped or set back.
  const std::timespec pause{0, 10'000'000};
  for (int i = 0; i < 110 && std::time(nullptr) <= start.tv_sec; ++i) nanosleep(&pause, nullptr);
}

[[gnu::cold]] inline bool text_may_tick(const std::string& text) {
  std::tm parts{};
  const char* const rest = strptime(text.c_str(), "%Y-%m-%d", &parts);
  if (rest == nullptr || *rest == '\0') return false;
  strptime(rest + 1, "%H:%M:%S", &parts);
  return unix_time_may_tick(static_cast<double>(timegm(&parts)));
}

// A clock with coarse ticks gives equal samples. This decides only whether to wait for a later one.
template <class T>
bool may_tick(const T& value) {
  bool may = false;
  if constexpr (Formatted<T>)
    may = typed::may_tick(Format<T>::write(value));
  else if constexpr (std::is_arithmetic_v<T>)
    may = number_may_tick(static_cast<double>(value));
  else if constexpr (std::is_same_v<T, std::string>)
    may = text_may_tick(value);
  else if constexpr (kIs<T, std::optional>)
    may = value && typed::may_tick(*value);
  else if constexpr (Record<T>)
    for_each_field(value, [&may](auto, const auto& field) { may |= typed::may_tick(field); });
  return may;
}

// Its address identifies a type.
template <class T>
struct __attribute__((visibility("hidden"))) TypeTag {
  static inline char tag = 0;
};

template <class T>
concept AllowsUnstoredMembers = T::kHasUnstoredMembers;

constexpr bool lists(std::string_view names, std::string_view wanted) {
  while (!names.empty())
    if (take_listed_name(names) == wanted) return true;
  return false;
}
constexpr bool lists(std::string_view names, const Renamed& wanted) {
  return lists(names, wanted.name);
}
template <class Items>
constexpr bool lists_all(std::string_view names, const Items& wanted) {
  bool has_all = true;
  for (const auto& each : wanted) has_all = has_all && lists(names, each);
  return has_all;
}

// Writes types as the library reads them: with the defaults, former names and doc comments of
// fields. This runs once, so it is optimized for size.
class Declarer {
 public:
  using Declare = void (*)(Declarer& to);

  // Appends the type to the current declaration.
  template <class T>
  [[gnu::cold]] static void type(Declarer& to) {
    if constexpr (Formatted<T>) {
      to.add(Format<T>::declared());
    } else if constexpr (std::is_enum_v<T>) {
      type<std::underlying_type_t<T>>(to);
    } else if constexpr (Sequence<T> || kIs<T, std::optional>) {
      using Item = typename T::value_type;
      to.add(!Sequence<T> ? "optional[" : kIs<T, std::set> && kIsKey<Item> ? "set[" : "list[");
      type<Item>(to);
      to.add("]");
    } else if constexpr (kIs<T, std::map>) {
      to.add("map[");
      type<typename T::key_type>(to);
      to.add(", ");
      type<typename T::mapped_type>(to);
      to.add("]");
    } else if constexpr (Tuple<T>) {
      to.tuple<T>(std::make_index_sequence<std::tuple_size_v<T>>());
    } else if constexpr (Record<T>) {
      to.record<T>(std::make_index_sequence<kFieldCount<T>>());
    } else {
      if constexpr (scalar_name<T>().empty()) TypeWriter().type<T>();  // It explains the error.
      to.add(scalar_name<T>());
    }
  }

  struct MethodType {
    bool is_query;
    std::string_view name, doc;
    const std::string_view* argument_names;
    const Declare* types;  // of the arguments and then of the result
    size_t argument_count;
    raftcs_status_t (*run)(raftcs_txn_t*);
    bool is_task = false;
    const int64_t* period_ms = nullptr;  // of a periodic task
  };

  // The results of table() and method() are never freed, because a worker may outlive main().
  [[gnu::cold]] const char* table(std::string_view name, Declare key, Declare row) {
    text_.clear();
    add(name).add(": ");
    key(*this);
    add(" -> ");
    row(*this);
    return lasting(text_);
  }
  // Adds what the service T declares about its tables. Their list ends with a null entry.
  template <class T>
  void add_table_options([[maybe_unused]] const char** tables) {
    if constexpr (requires { T::kRenamed; }) {
      static_assert(lists_all(T::raftcs_table_names(), T::kRenamed),
                    "kRenamed names a table that RAFTCS_TABLES lacks, so the stored rows would be "
                    "lost. Give the new name first, and then the former one");
      for (const Renamed& each : T::kRenamed)
        extend_table(tables, each.name, joined({" was ", each.former_name}), "");
    }
    if constexpr (requires { T::kSkipUnreadable; }) {
      static_assert(lists_all(T::raftcs_table_names(), T::kSkipUnreadable),
                    "kSkipUnreadable names a table that RAFTCS_TABLES lacks. Correct the name");
      for (const std::string_view name : T::kSkipUnreadable)
        extend_table(tables, name, "", " skip_unreadable");
    }
  }
  // The name of an argument may be followed by its default and doc comment: "limit = 10".
  [[gnu::cold]] const char* method(const MethodType& of, const char* subscriptions) {
    const char* const kind = of.is_query                        ? "query "
                             : of.is_task                       ? "task "
                             : has_word(subscriptions, of.name) ? "subscription "
                                                                : "command ";
    text_.clear();
    add(kind).add(of.name).add("(");
    for (size_t at = 0; at < of.argument_count; ++at) {
      std::string_view rest = of.argument_names[at];
      const char* const begin = rest.data();
      while (!rest.empty() && rest[0] != '=' && rest[0] != '@') rest.remove_prefix(1);
      const std::string_view name(begin, static_cast<size_t>(rest.data() - begin));
      add(at == 0 ? "" : ", ").add(name).add(": ");
      of.types[at](*this);
      add(rest);
    }
    add(") -> ");
    of.types[of.argument_count](*this);
    if (of.period_ms != nullptr) add_period(*of.period_ms);
    add_doc(of.doc);
    return lasting(text_);
  }
  [[gnu::cold]] static const char* lasting(const std::string& text) {
    const size_t bytes = text.size() + 1;
    return static_cast<const char*>(std::memcpy(new char[bytes], text.c_str(), bytes));
  }

 private:
  // So many initial values are compared, because a random one can repeat.
  static constexpr int kSamples = 32;

  struct FieldType {
    Declare declare;
    std::string (*pack)(const void* value);
    bool (*is_zero)(const std::string& encoded);
    bool (*may_tick)(const void* value);
  };
  struct Field {
    std::string_view name;
    FieldType type{};
    std::string former_names;
    std::string_view doc;
    std::string initial;  // encoded; empty if it is invalid
    bool varies = false;
    bool may_tick = false;
  };
  // The fields of one record.
  class Fields {
   public:
    [[gnu::cold]] Fields(std::string_view names, std::initializer_list<FieldType> types)
        : begin_(new Field[types.size()]), end_(begin_) {
      for (const FieldType& type : types) {
        end_->name = take_listed_name(names);
        end_->type = type;
        ++end_;
      }
    }
    Fields(const Fields&) = delete;
    [[gnu::cold]] ~Fields() { delete[] begin_; }

    Field* begin() const { return begin_; }
    Field* end() const { return end_; }

   private:
    Field *begin_, *end_;
  };

  Declarer& add(std::string_view part) {
    append(text_, part);
    return *this;
  }
  [[gnu::cold, gnu::noinline]] Declarer& add(const char* part) {
    return add(std::string_view(part));
  }
  [[gnu::cold]] void add_period(int64_t period_ms) {
    char text[32];
    std::snprintf(text, sizeof text, " every %lld", static_cast<long long>(period_ms));
    add(text);
  }
  [[gnu::cold]] void add_doc(std::string_view doc) {
    if (doc.empty()) return;
    add(" @\"");
    for (const char& c : doc) {
      if (c == '"' || c == '\\' || c == '\n') add("\\");
      add(std::string_view(c == '\n' ? "n" : &c, 1));
    }
    add("\"");
  }
  static bool has_word(const char* words, std::string_view name) {
    for (const char* word = words; *word != '\0'; word += std::strspn(word, " ")) {
      const size_t size = std::strcspn(word, " ");
      if (is_same_text({word, size}, name)) return true;
      word += size;
    }
    return false;
  }

  // Whether a field that lacks an initializer has this value.
  template <class F>
  [[gnu::cold]] static bool is_zero(const std::string& encoded) {
    const F zero{};
    return is_same_text(encoded, packed_if_valid<F>(&zero));
  }
  template <class F>
  static bool field_may_tick(const void* value) {
    return typed::may_tick(*static_cast<const F*>(value));
  }
  template <class F>
  static constexpr FieldType field_type() {
    return {&Declarer::type<F>, &packed_if_valid<F>, &is_zero<F>, &field_may_tick<F>};
  }

  template <class T, size_t... kAt>
  void tuple(std::index_sequence<kAt...>) {
    add("(");
    ((add(kAt == 0 ? "" : ", "), type<std::tuple_element_t<kAt, T>>(*this)), ...);
    add(")");
  }

  template <class T, size_t... kAt>
  [[gnu::cold]] void record(std::index_sequence<kAt...>) {
    static_assert(
        !PlainStruct<T> || ListsAllMembers<T> || AllowsUnstoredMembers<T> || std::is_empty_v<T>,
        "this struct has a member that RAFTCS_FIELDS omits, so its value would be lost. "
        "List it, or declare `static constexpr bool kHasUnstoredMembers = true;`");
    if constexpr (!PlainStruct<T> && !AllowsUnstoredMembers<T>)
      static_assert(
          std::is_void_v<decltype(T::raftcs_list_each_member_or_declare_kHasUnstoredMembers()(
              std::declval<T&>()))>);
    using Members = decltype(std::declval<const T&>().raftcs_fields());
    Fields fields(T::raftcs_field_names(),
                  {field_type<std::remove_cvref_t<std::tuple_element_t<kAt, Members>>>()...});
    constexpr int kCount = IsInitializedAtCompileTime<T> ? 1 : kSamples;
    for (int i = 0; i < kCount; ++i) {
      if (i == kSamples - 1) await_clock(fields, &TypeTag<T>::tag);
      const T sample{};
      [[maybe_unused]] const Members members = sample.raftcs_fields();
      add_sample(fields, {&std::get<kAt>(members)...}, i == 0);
    }
    if constexpr (kCount > 1) share_samples(fields, &TypeTag<T>::tag);
    if constexpr (requires { T::kRenamed; }) {
      static_assert(lists_all(T::raftcs_field_names(), T::kRenamed),
                    "kRenamed names a field that RAFTCS_FIELDS lacks, so the stored values would "
                    "be lost. Give the new name first, and then the former one");
      for (const Renamed& each : T::kRenamed)
        for (Field& field : fields)
          if (field.name == each.name) append_all(field.former_names, {" was ", each.former_name});
    }
    if constexpr (requires { T::kDocs; })
      for (const Doc& each : T::kDocs)
        for (Field& field : fields)
          if (field.name == each.name) field.doc = each.text;
    add_fields(fields, HasConstantDefaults<T>);
  }

  [[gnu::cold]] static void add_sample(Fields& fields, std::initializer_list<const void*> members,
                                       bool is_first) {
    const void* const* member = members.begin();
    for (Field& field : fields) {
      const std::string value = field.type.pack(*member);
      if (is_first) {
        assign(field.initial, value);
      } else {
        if (!value.empty()) field.may_tick = field.type.may_tick(*member);
        field.varies |= !is_same_text(value, field.initial);
      }
      ++member;
    }
  }
  // A record waits only once, however many tables and methods use it.
  [[gnu::cold]] void await_clock(const Fields& fields, const void* record) const {
    if (varying_.find(address_key(record)) != nullptr) return;
    for (const Field& field : fields)
      if (!field.varies && field.may_tick) return wait_for_the_next_second();
  }
  // Later uses of a record get what the first one has seen after its wait.
  [[gnu::cold]] void share_samples(Fields& fields, const void* record) {
    std::string& varying = varying_[address_key(record)];
    const bool is_first_use = varying.empty();
    size_t at = 0;
    for (Field& field : fields) {
      if (is_first_use) append(varying, field.varies ? "y" : "n");
      field.varies |= varying[at++] == 'y';
    }
  }
  [[gnu::cold]] void extend_table(const char** tables, std::string_view name,
                                  std::string_view after_name, std::string_view at_end) {
    for (; *tables != nullptr; ++tables) {
      const char* const text = *tables;
      if (!is_same_text({text, std::strcspn(text, " :")}, name)) continue;
      *tables = lasting(joined({name, after_name, text + name.size(), at_end}));
      delete[] text;
      return;
    }
  }
  // An initializer that gives equal samples may still read a clock, so it runs for each argument.
  [[gnu::cold]] void add_fields(const Fields& fields, bool has_constant_defaults) {
    add("{");
    for (const Field& field : fields) {
      const size_t computed_before = computed_count_;
      add(&field == fields.begin() ? "" : ", ").add(field.name).add(field.former_names).add(": ");
      field.type.declare(*this);
      const bool has_default = !field.varies && !field.initial.empty();
      if (has_default) {
        add(" = #");
        for (const char byte : field.initial) append_hex(text_, static_cast<uint8_t>(byte));
      }
      // An empty container or optional has one byte, and no record inside.
      const bool holds_computed = computed_count_ != computed_before && field.initial.size() > 1;
      const bool may_vary = has_default && !has_constant_defaults &&
                            (holds_computed || !field.type.is_zero(field.initial));
      if (field.varies || may_vary) {
        add(" computed");
        ++computed_count_;
      }
      add_doc(field.doc);
    }
    add("}");
  }

  std::string text_;  // the current declaration
  size_t computed_count_ = 0;
  KeyMap<std::string> varying_;  // by record: y or n for each field
};

}  // namespace detail::typed
}  // namespace raftcs

#endif
