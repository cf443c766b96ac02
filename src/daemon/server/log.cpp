// log.cpp: see log.hpp.
#include "daemon/server/log.hpp"

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <cstdio>
#include <mutex>
#include <nlohmann/json.hpp>
#include <utility>

#include "tools/common/payload.hpp"
#include "daemon/server/log_output.hpp"
#include "daemon/server/service_manager.hpp"
#include "raftcs_plugin.h"

namespace tools {

namespace {

constexpr const char* kTextPattern = "%Y-%m-%dT%H:%M:%S.%e%z %l %v";
constexpr const char* kJsonPattern =
    R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l","message":%v})";

bool is_json = false;

// The level as the journal reads it at the beginning of a line: sd-daemon(3).
class JournalLevel : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& line, const std::tm&,
              spdlog::memory_buf_t& out) override {
    char digit = '6';
    if (line.level == spdlog::level::debug) digit = '7';
    if (line.level == spdlog::level::warn) digit = '4';
    if (line.level == spdlog::level::err) digit = '3';
    for (const char c : {'<', digit, '>'}) out.push_back(c);
  }
  [[nodiscard]] std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<JournalLevel>();
  }
};

std::unique_ptr<spdlog::formatter> make_formatter(bool json) {
  static const bool journal = logs_to_journal();
  std::string pattern = json ? kJsonPattern : kTextPattern;
  if (journal) pattern = std::string("%*") + (json ? kJsonPattern : "%v");
  auto made = std::make_unique<spdlog::pattern_formatter>();
  made->add_flag<JournalLevel>('*').set_pattern(pattern);
  return made;
}

class Sink final : public spdlog::sinks::base_sink<std::mutex> {
 protected:
  void sink_it_(const spdlog::details::log_msg& line) override {
    if (lost_ > 0 && output_.has_room()) {
      const std::string text = std::to_string(std::exchange(lost_, 0)) +
                               " lines are missing here: the reader of this log fell behind";
      print({line.logger_name, spdlog::level::warn, is_json ? '"' + text + '"' : text});
    }
    print(line);
  }
  void flush_() override {}

 private:
  void print(const spdlog::details::log_msg& line) {
    spdlog::memory_buf_t text;
    // Messages quote the text of clients and plugins, which must not begin a line of its own.
    const std::string message = escape_controls({line.payload.data(), line.payload.size()});
    formatter_->format({line.time, line.source, line.logger_name, line.level, message}, text);
    if (!output_.write({text.data(), text.size()})) ++lost_;
  }

  LogOutput output_{STDERR_FILENO};
  uint64_t lost_ = 0;
};

std::shared_ptr<spdlog::logger> make_logger() {
  auto sink = std::make_shared<Sink>();
  auto logger = std::make_shared<spdlog::logger>("raftcs", sink);
  logger->set_formatter(make_formatter(false));
  logger->set_level(spdlog::level::debug);
  logger->flush_on(spdlog::level::debug);
  return logger;
}

spdlog::logger& logger() {
  static const std::shared_ptr<spdlog::logger> made = make_logger();
  return *made;
}

}  // namespace

void set_log_format(const std::string& format) {
  is_json = format == "json";
  logger().set_formatter(make_formatter(is_json));
}

void set_log_level(const std::string& level) {
  logger().set_level(spdlog::level::from_str(level));  // knows the names of the setting
}

void log_line(int32_t level, const std::string& line) {
  spdlog::level::level_enum mapped = spdlog::level::info;
  if (level <= RAFTCS_LOG_DEBUG) mapped = spdlog::level::debug;
  if (level == RAFTCS_LOG_WARNING) mapped = spdlog::level::warn;
  if (level >= RAFTCS_LOG_ERROR) mapped = spdlog::level::err;
  if (!logger().should_log(mapped)) return;
  if (!is_json) return logger().log(mapped, "{}", line);
  const auto replace = nlohmann::json::error_handler_t::replace;  // bytes that are no UTF-8
  logger().log(mapped, "{}", nlohmann::json(line).dump(-1, ' ', false, replace));
}

void log_failure(const std::string& text) {
  if (is_json || logs_to_journal()) return log_line(RAFTCS_LOG_ERROR, text);
  std::fprintf(stderr, "raftcs-server: %s\n", escape_controls(text).c_str());
}

void log_state(const std::string& json) {
  if (is_json)
    logger().log(spdlog::level::info, "\"state\",\"state\":{}", json);
  else
    log_line(RAFTCS_LOG_INFO, "state " + json);
}

}  // namespace tools
