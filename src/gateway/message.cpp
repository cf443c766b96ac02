// message.cpp: see message.hpp.
#include "gateway/message.hpp"

#include <array>
#include <ctime>

namespace gateway {

namespace {

// Covers only the statuses that the gateway sends.
std::string_view reason_of(unsigned status) {
  switch (status) {
    case 200:
      return "OK";
    case 204:
      return "No Content";
    case 304:
      return "Not Modified";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 408:
      return "Request Timeout";
    case 409:
      return "Conflict";
    case 412:
      return "Precondition Failed";
    case 413:
      return "Content Too Large";
    case 415:
      return "Unsupported Media Type";
    case 421:
      return "Misdirected Request";
    case 422:
      return "Unprocessable Content";
    case 431:
      return "Request Header Fields Too Large";
    case 500:
      return "Internal Server Error";
    case 501:
      return "Not Implemented";
    case 503:
      return "Service Unavailable";
    case 504:
      return "Gateway Timeout";
    default:
      return "";
  }
}

void add_field(std::string& text, std::string_view name, std::string_view value) {
  text.append(name).append(": ").append(value).append("\r\n");
}

}  // namespace

std::string_view http_date() {
  thread_local std::time_t formatted = -1;
  thread_local std::array<char, 32> text{};
  if (const std::time_t now = std::time(nullptr); now != formatted) {
    std::tm parts{};
    // The program stays in the C locale, so the names are English.
    (void)std::strftime(text.data(), text.size(), "%a, %d %b %Y %T GMT", gmtime_r(&now, &parts));
    formatted = now;
  }
  return text.data();
}

std::string head_text(const Answer& answer, bool keeps) {
  std::string text = "HTTP/1.1 ";
  text.reserve(256);
  text.append(std::to_string(answer.status)).append(" ").append(reason_of(answer.status));
  text.append("\r\n");
  if (answer.status != 204 && answer.status != 304) {
    add_field(text, "Content-Type", answer.type);
    add_field(text, "Content-Length", std::to_string(answer.body.size()));
    // A stored value may be HTML, which a browser must not render under our origin.
    add_field(text, "X-Content-Type-Options", "nosniff");
  }
  add_field(text, "Date", http_date());
  add_field(text, "Cache-Control", "no-store");
  if (answer.version) add_field(text, "ETag", '"' + std::to_string(*answer.version) + '"');
  if (answer.log_index != 0) add_field(text, "Raftcs-Index", std::to_string(answer.log_index));
  if (answer.retry_after_s > 0)
    add_field(text, "Retry-After", std::to_string(answer.retry_after_s));
  if (!answer.allow.empty()) add_field(text, "Allow", answer.allow);
  if (answer.status == 401) add_field(text, "WWW-Authenticate", "Bearer");
  // Without keep-alive, an HTTP/1.0 client waits for the connection to close.
  add_field(text, "Connection", keeps ? "keep-alive" : "close");
  return text.append("\r\n");
}

}  // namespace gateway
