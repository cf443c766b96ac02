// member_check.hpp: the part of RAFTCS_FIELDS that finds an omitted member.
//
// A structured binding must name every data member, also a private or an inherited one. It cannot
// take members of two classes, so a struct that lists such members is not checked.
#ifndef RAFTCS_MEMBER_CHECK_HPP
#define RAFTCS_MEMBER_CHECK_HPP

// The check is compiled only if the lambda is called, as it is for the rows of a table service. A
// member template would do the same, but a local class cannot have one.
#define RAFTCS_MEMBER_CHECK(...)                                         \
  static auto raftcs_list_each_member_or_declare_kHasUnstoredMembers() { \
    return []<class RaftcsRow>([[maybe_unused]] RaftcsRow& raftcs_row) { \
      __VA_OPT__(RAFTCS_BIND_MEMBERS(__VA_ARGS__))                       \
    };                                                                   \
  }
#define RAFTCS_BIND_MEMBERS(...)                                                       \
  if constexpr (requires {                                                             \
                  ::raftcs::detail::typed::members_of_one_class(                       \
                      RAFTCS_EACH(RAFTCS_POINTER_TO, __VA_ARGS__));                    \
                }) {                                                                   \
    [[maybe_unused]] auto& [RAFTCS_EACH(RAFTCS_FRESH_NAME, __VA_ARGS__)] = raftcs_row; \
  }
#define RAFTCS_POINTER_TO(fresh, member) &RaftcsRow::member
#define RAFTCS_FRESH_NAME(fresh, member) fresh  // the member's own name could shadow a global

// Gives each(fresh, member) for each member, with commas. Each scan takes two members, so this
// suffices for 512 of them.
#define RAFTCS_EACH(each, ...) RAFTCS_SCAN_256(RAFTCS_EACH_ODD(each, raftcs_x, __VA_ARGS__))
#define RAFTCS_EACH_ODD(each, fresh, member, ...) \
  each(fresh, member) __VA_OPT__(, RAFTCS_EACH_EVEN(each, fresh, __VA_ARGS__))
#define RAFTCS_EACH_EVEN(each, fresh, member, ...) \
  each(fresh##y, member) __VA_OPT__(, RAFTCS_EACH_NEXT RAFTCS_LATER(each, fresh##x, __VA_ARGS__))
#define RAFTCS_EACH_NEXT() RAFTCS_EACH_ODD
#define RAFTCS_LATER ()
#define RAFTCS_SCAN_256(...) \
  RAFTCS_SCAN_64(RAFTCS_SCAN_64(RAFTCS_SCAN_64(RAFTCS_SCAN_64(__VA_ARGS__))))
#define RAFTCS_SCAN_64(...) \
  RAFTCS_SCAN_16(RAFTCS_SCAN_16(RAFTCS_SCAN_16(RAFTCS_SCAN_16(__VA_ARGS__))))
#define RAFTCS_SCAN_16(...) RAFTCS_SCAN_4(RAFTCS_SCAN_4(RAFTCS_SCAN_4(RAFTCS_SCAN_4(__VA_ARGS__))))
#define RAFTCS_SCAN_4(...) RAFTCS_SCAN(RAFTCS_SCAN(RAFTCS_SCAN(RAFTCS_SCAN(__VA_ARGS__))))
#define RAFTCS_SCAN(...) __VA_ARGS__

namespace raftcs::detail::typed {

template <class Class, class... Members>
void members_of_one_class(Members Class::*...) {}

}  // namespace raftcs::detail::typed

#endif
