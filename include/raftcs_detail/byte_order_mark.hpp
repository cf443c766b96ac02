// byte_order_mark.hpp: handles the mark that some editors write at the start of a text file.
#ifndef RAFTCS_DETAIL_BYTE_ORDER_MARK_HPP
#define RAFTCS_DETAIL_BYTE_ORDER_MARK_HPP

#include <string_view>

namespace raftcs::detail {

inline std::string_view without_utf8_mark(std::string_view text) {
  return text.substr(text.starts_with("\xef\xbb\xbf") ? 3 : 0);
}

inline bool has_utf16_mark(std::string_view text) {
  return text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
}

}  // namespace raftcs::detail

#endif
