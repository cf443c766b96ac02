// raftcs_table_declarations.hpp: declares C++ types to the library, and finds what they would lose.
//
// Used by raftcs_tables.hpp. See docs/extend/table-interface.md.
#ifndef RAFTCS_TABLE_DECLARATIONS_HPP
#define RAFTCS_TABLE_DECLARATIONS_HPP

#include <ctime>

#include "raftcs_signatures.hpp"
#include "raftcs_table_codec.hpp"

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

// Empty if the value is invalid, as the initial value of year_month_day is.
template <class T>
std::string packed_if_valid(const void* value) {
  try {
    return packed(*static_cast<const T*>(value));
  } catch (const std::out_of_range&) {
    return {};
  }
}

template <class T>
concept IsInitializedAtCompileTime = requires {
  typename std::bool_constant<(void(T{}), true)>;
};
// Not every compiler can evaluate a std::string, and a declaration must not depend on that.
template <class T>
concept HasConstantDefaults = std::is_trivially_destructible_v<T> && IsInitializedAtCompileTime<T>;

// What an initial value suggests about a clock in its initializer, from the least to the most.
enum class ClockSign {
  none,
  later_day,  // It may be today plus some days.
  offset,     // It may be now plus some seconds, which another sample can show.
  now
};

[[gnu::cold]] inline ClockSign sign_of_unix_time(double time) {
  constexpr double kToleranceSeconds = 120, kDay = 86'400, kYear = 366 * kDay;
  const double ahead = time - static_cast<double>(std::time(nullptr));
  if (std::fabs(ahead) <= kToleranceSeconds) return ClockSign::now;
  if (std::fmod(time, kDay) == 0 && ahead > 0 && ahead <= kYear) return ClockSign::later_day;
  // Another sample takes up to a second, which a large constant should seldom cost.
  const bool is_whole_hours = std::fabs(std::remainder(ahead, 3600)) <= 2;
  const bool is_near = std::fabs(ahead) <= (is_whole_hours ? 30 * kYear : kYear);
  return is_near ? ClockSign::offset : ClockSign::none;
}

// A Unix time in seconds, milliseconds, microseconds or nanoseconds.
[[gnu::cold]] inline ClockSign sign_of_number(double time) {
  ClockSign sign = ClockSign::none;
  for (const double unit : {1.0, 1e3, 1e6, 1e9})
    sign = std::max(sign, sign_of_unix_time(time / unit));
  return sign;
}

[[gnu::cold]] inline void wait_for_the_next_second() {
  std::timespec start{};
  std::timespec_get(&start, TIME_UTC);
  // The count ends the wait if the clock is stopped or set back.
  const std::timespec pause{0, 10'000'000};
  for (int i = 0; i < 110 && std::time(nullptr) <= start.tv_sec; ++i) nanosleep(&pause, nullptr);
}

// In UTC or local time. Midnight may have passed since the text was made.
[[gnu::cold]] inline bool starts_with_today(std::string_view text) {
  for (const std::time_t time : {std::time(nullptr), std::time(nullptr) - 60}) {
    for (const auto convert : {gmtime_r, localtime_r}) {
      std::tm parts{};
      char date[32];
      std::strftime(date, sizeof date, "%F", convert(&time, &parts));
      if (text.starts_with(date)) return true;
    }
  }
  return false;
}

[[gnu::cold]] inline ClockSign sign_of_text(const std::string& text) {
  if (starts_with_today(text)) return ClockSign::now;
  std::tm parts{};
  const char* const rest = strptime(text.c_str(), "%Y-%m-%d", &parts);
  if (rest == nullptr) return ClockSign::none;
  if (*rest != '\0') strptime(rest + 1, "%H:%M:%S", &parts);
  return sign_of_unix_time(static_cast<double>(timegm(&parts)));
}

// A clock with coarse ticks gives equal samples, so only its value shows what it is.
template <class T>
ClockSign clock_sign(const T& value) {
  ClockSign sign = ClockSign::none;
  if constexpr (Formatted<T>)
    sign = clock_sign(Format<T>::write(value));
  else if constexpr (std::is_arithmetic_v<T>)
    sign = sign_of_number(static_cast<double>(value));
  else if constexpr (std::is_same_v<T, std::string>)
    sign = sign_of_text(value);
  else if constexpr (kIs<T, std::optional>)
    sign = value ? clock_sign(*value) : sign;
  else if constexpr (Record<T>)
    for_each_field(value,
                   [&sign](auto, const auto& field) { sign = std::max(sign, clock_sign(field)); });
  return sign;
}

// Its address identifies a type.
template <class T>
struct __attribute__((visibility("hidden"))) TypeTag {
  static inline char tag = 0;
};

template <class T>
concept AllowsUnstoredMembers = T::kHasUnstoredMembers;

// Writes types as the library reads them: with the defaults, former names and doc comments of
// fields. This runs once, so it is optimized for size.
class Declarer {
 public:
  using Declare = std::string (Declarer::*)(const std::string& place);

  std::string warnings;  // one in each line

  // `place` names the value in warnings.
  template <class T>
  [[gnu::cold]] std::string type(const std::string& place) {
    if constexpr (HasOwnOrder<T>)
      warn(place,
           "the state of its comparator is not stored, so it may be read in another order. Use a "
           "comparator without state, such as std::greater<>");
    if constexpr (Formatted<T>) {
      return Format<T>::declared();
    } else if constexpr (std::is_enum_v<T>) {
      return type<std::underlying_type_t<T>>(place);
    } else if constexpr (Sequence<T> || kIs<T, std::optional>) {
      using Item = typename T::value_type;
      std::string text = !Sequence<T>                       ? "optional["
                         : kIs<T, std::set> && kIsKey<Item> ? "set["
                                                            : "list[";
      return text.append(type<Item>(place)) += ']';
    } else if constexpr (kIs<T, std::map>) {
      std::string text = "map[";
      text.append(type<typename T::key_type>(place)).append(", ");
      return text.append(type<typename T::mapped_type>(place)) += ']';
    } else if constexpr (Tuple<T>) {
      return tuple<T>(place, std::make_index_sequence<std::tuple_size_v<T>>());
    } else if constexpr (Record<T>) {
      return record<T>(place, std::make_index_sequence<kFieldCount<T>>());
    } else {
      TypeWriter scalar;
      scalar.type<T>();
      return scalar.text;
    }
  }

  // The name of an argument may be followed by its default and doc comment: "limit = 10".
  [[gnu::cold]] std::string method(std::string_view name, const std::string_view* arguments,
                                   std::initializer_list<Declare> types, Declare result) {
    std::string text(name);
    const std::string place = "method '" + text + "'";
    text += '(';
    for (const Declare declare : types) {
      const std::string_view argument = *arguments++;
      const std::string_view own_name = argument.substr(0, argument.find_first_of("=@"));
      text.append(text.back() == '(' ? "" : ", ").append(own_name).append(": ");
      text.append((this->*declare)(place)).append(argument.substr(own_name.size()));
    }
    return text.append(") -> ").append((this->*result)(place));
  }

  [[gnu::cold]] void warn(std::string_view place, std::string_view text) {
    warnings.append(place).append(": ").append(text) += '\n';
  }

 private:
  // So many initial values are compared, because a random one can repeat.
  static constexpr int kSamples = 32;

  struct FieldType {
    Declare declare;
    std::string (*pack)(const void* value);
    bool (*is_zero)(const std::string& encoded);
    ClockSign (*sign_of)(const void* value);
    size_t size;
  };
  struct Field {
    std::string_view name;
    FieldType type{};
    size_t offset = 0;
    std::string former_names, doc;
    std::string initial;  // encoded; empty if it is invalid
    bool varies = false;
    ClockSign sign = ClockSign::none;
  };

  // Whether a field that lacks an initializer has this value.
  template <class F>
  static bool is_zero(const std::string& encoded) {
    const F zero{};
    return encoded == packed_if_valid<F>(&zero);
  }
  template <class F>
  static ClockSign sign_of(const void* value) {
    return clock_sign(*static_cast<const F*>(value));
  }
  template <class F>
  static constexpr FieldType field_type() {
    return {&Declarer::type<F>, &packed_if_valid<F>, &is_zero<F>, &sign_of<F>, sizeof(F)};
  }

  template <class T, size_t... kAt>
  [[gnu::cold]] std::string tuple(const std::string& place, std::index_sequence<kAt...>) {
    std::string text = "(";
    (text.append(kAt == 0 ? "" : ", ").append(type<std::tuple_element_t<kAt, T>>(place)), ...);
    return text += ')';
  }

  template <class T, size_t... kAt>
  [[gnu::cold]] std::string record(const std::string& place, std::index_sequence<kAt...>) {
    using Members = decltype(std::declval<const T&>().raftcs_fields());
    std::vector<Field> fields =
        fields_of(T::raftcs_field_names(),
                  {field_type<std::remove_cvref_t<std::tuple_element_t<kAt, Members>>>()...});
    constexpr int kCount = IsInitializedAtCompileTime<T> ? 1 : kSamples;
    for (int i = 0; i < kCount; ++i) {
      if (i == kSamples - 1) await_clock(fields, &TypeTag<T>::tag);
      const T sample{};
      [[maybe_unused]] const Members members = sample.raftcs_fields();
      add_sample(fields, &sample, {&std::get<kAt>(members)...}, i == 0);
    }
    if constexpr (kCount > 1) judge_clocks(fields, &TypeTag<T>::tag, place);
    if constexpr (requires { T::kRenamed; })
      for (const Renamed& each : T::kRenamed) add_former_name(fields, each, place);
    if constexpr (requires { T::kDocs; })
      for (const Doc& each : T::kDocs)
        for (Field& field : fields)
          if (field.name == each.name) field.doc = declared_doc(each.text);
    if constexpr (!ListsAllMembers<T> && !AllowsUnstoredMembers<T> && !std::is_empty_v<T>) {
      if (PlainStruct<T> || has_gap<T>(fields) || copies_padding<T>(fields))
        warn(place, std::string("its struct seems to have a member that RAFTCS_FIELDS(")
                        .append(T::raftcs_field_names())
                        .append(") omits, whose value is lost. List it, or declare `static "
                                "constexpr bool kHasUnstoredMembers = true;`"));
    }
    return record_text(fields, place, HasConstantDefaults<T>);
  }

  [[gnu::cold]] static std::vector<Field> fields_of(std::string_view names,
                                                    std::initializer_list<FieldType> types) {
    std::vector<Field> fields(types.size());
    const FieldType* next = types.begin();
    for (Field& field : fields) {
      names.remove_prefix(names.find_first_not_of(", "));
      field.name = names.substr(0, names.find_first_of(", "));
      names.remove_prefix(field.name.size());
      field.type = *next++;
    }
    return fields;
  }
  [[gnu::cold]] static void add_sample(std::vector<Field>& fields, const void* sample,
                                       std::initializer_list<const void*> members, bool is_first) {
    const void* const* member = members.begin();
    for (Field& field : fields) {
      field.offset = reinterpret_cast<uintptr_t>(*member) - reinterpret_cast<uintptr_t>(sample);
      const std::string value = field.type.pack(*member);
      if (is_first) {
        field.initial = value;
      } else {
        if (!value.empty()) field.sign = field.type.sign_of(*member);
        field.varies |= value != field.initial || field.sign == ClockSign::now;
      }
      ++member;
    }
  }
  // A record waits only once, however many tables and methods use it.
  [[gnu::cold]] void await_clock(const std::vector<Field>& fields, const void* record) const {
    if (varying_.contains(record)) return;
    for (const Field& field : fields)
      if (!field.varies && field.sign == ClockSign::offset) return wait_for_the_next_second();
  }
  [[gnu::cold]] void judge_clocks(std::vector<Field>& fields, const void* record,
                                  const std::string& place) {
    std::string& varying = varying_[record];
    const bool is_first_use = varying.empty();
    for (size_t at = 0; at < fields.size(); ++at) {
      Field& field = fields[at];
      if (is_first_use) varying += field.varies ? 'y' : 'n';
      field.varies |= varying[at] == 'y';
      if (!is_first_use || field.varies || field.sign != ClockSign::later_day) continue;
      warn(std::string(place).append(", field '").append(field.name) += '\'',
           "its default is a date within the next year. If it is computed from today, all rows "
           "that exist when the field is added share one date. Give the field a constant default, "
           "and set the date in commands");
    }
  }
  void add_former_name(std::vector<Field>& fields, const Renamed& renamed,
                       const std::string& place) {
    for (Field& field : fields) {
      if (field.name != renamed.name) continue;
      field.former_names.append(" was ").append(renamed.former_name);
      return;
    }
    warn(place, std::string("kRenamed has no effect, because there is no field '")
                    .append(renamed.name)
                    .append("'. Give the new name first, and then the former one"));
  }
  // Whether T has more room between or after these fields than alignment explains.
  template <class T>
  static bool has_gap(const std::vector<Field>& fields) {
    const auto room_before = [&fields](size_t offset) {
      size_t end = std::is_polymorphic_v<T> ? sizeof(void*) : 0;
      for (const Field& field : fields)
        if (field.offset < offset) end = std::max(end, field.offset + field.type.size);
      return offset - std::min(offset, end);
    };
    // A base class can end with padding, up to the alignment of T.
    for (const Field& field : fields)
      if (room_before(field.offset) >= alignof(T)) return true;
    return room_before(sizeof(T)) >= alignof(T);
  }
  // A small member can hide in what looks like padding. An assignment copies it, and usually does
  // not copy real padding. Requires: no gap, so those bytes are too few for a pointer.
  template <class T>
  [[gnu::cold]] static bool copies_padding(const std::vector<Field>& fields) {
    for (size_t at = std::is_polymorphic_v<T> ? sizeof(void*) : 0; at < sizeof(T); ++at) {
      bool is_listed = false;
      for (const Field& field : fields) is_listed |= at - field.offset < field.type.size;
      if (is_listed) continue;
      if (alignof(T) > sizeof(void*)) return true;
      T from{}, to{};
      auto* const target = reinterpret_cast<volatile char*>(std::addressof(to));
      reinterpret_cast<volatile char*>(std::addressof(from))[at] = 1;
      target[at] = 0;
      if constexpr (std::is_move_assignable_v<T>) to = std::move(from);
#if __has_builtin(__builtin_clear_padding)
      if constexpr (std::is_trivially_copyable_v<T>) __builtin_clear_padding(std::addressof(to));
#endif
      if (target[at] == 1) return true;
    }
    return false;
  }
  // An initializer that gives equal samples may still read a clock, so it runs for each argument.
  [[gnu::cold]] std::string record_text(const std::vector<Field>& fields, const std::string& place,
                                        bool has_constant_defaults) {
    std::string text = "{";
    for (const Field& field : fields) {
      std::string inner = place;
      inner.append(", field '").append(field.name) += '\'';
      const size_t computed_before = computed_count_;
      text.append(text.size() == 1 ? "" : ", ").append(field.name).append(field.former_names);
      text.append(": ").append((this->*field.type.declare)(inner));
      const bool has_default = !field.varies && !field.initial.empty();
      if (has_default) {
        text += " = #";
        for (const char byte : field.initial) append_hex(text, static_cast<uint8_t>(byte));
      }
      // An empty container or optional has one byte, and no record inside.
      const bool holds_computed = computed_count_ != computed_before && field.initial.size() > 1;
      const bool may_vary = has_default && !has_constant_defaults &&
                            (holds_computed || !field.type.is_zero(field.initial));
      if (field.varies || may_vary) {
        text += " computed";
        ++computed_count_;
      }
      text += field.doc;
    }
    return text += '}';
  }

  size_t computed_count_ = 0;
  std::map<const void*, std::string> varying_;  // by record: y or n for each field
};

}  // namespace detail::typed
}  // namespace raftcs

#endif
