// line_input.cpp: see line_input.hpp.
#include "cli/sql/line_input.hpp"

#include <editline/readline.h>
#include <langinfo.h>
#include <setjmp.h>
#include <signal.h>

#include <clocale>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace tools {

namespace {

constexpr int kHistoryLines = 1'000;

sigjmp_buf g_before_line;
struct sigaction g_at_other_times{};

// Ctrl-C discards the line being typed; at other times it ends the program. A signal that arrives
// before the read blocks would not interrupt it, so the handler uses siglongjmp. The jump skips no
// destructors.
char* type_line(const char* prompt, bool* given_up) {
  if (sigsetjmp(g_before_line, 1) != 0) {
    sigaction(SIGINT, &g_at_other_times, nullptr);
    *given_up = true;
    return nullptr;
  }
  struct sigaction action{};
  action.sa_handler = [](int) { siglongjmp(g_before_line, 1); };
  sigaction(SIGINT, &action, &g_at_other_times);
  char* const line = readline(prompt);
  sigaction(SIGINT, &g_at_other_times, nullptr);
  *given_up = false;
  return line;
}

}  // namespace

LineInput::LineInput(std::string history_file) : history_file_(std::move(history_file)) {
  // SQL text is UTF-8, even if the user's locale is not.
  setlocale(LC_CTYPE, "");
  if (strcmp(nl_langinfo(CODESET), "UTF-8") != 0) setlocale(LC_CTYPE, "C.UTF-8");
  rl_catch_signals = 0;
  if (history_file_.empty()) return;
  stifle_history(kHistoryLines);
  read_history(history_file_.c_str());
}

std::optional<std::string> LineInput::read(const std::string& prompt, bool* interrupted) {
  char* const typed = type_line(prompt.c_str(), interrupted);
  if (typed == nullptr) return std::nullopt;
  std::string line = typed;
  std::free(typed);  // NOLINT(cppcoreguidelines-no-malloc): as readline says
  if (line.find_first_not_of(' ') == std::string::npos) return line;
  add_history(line.c_str());
  if (!history_file_.empty()) write_history(history_file_.c_str());
  return line;
}

}  // namespace tools
