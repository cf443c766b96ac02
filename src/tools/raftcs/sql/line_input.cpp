// line_input.cpp: see line_input.hpp.
//
// libedit is loaded at run time, so neither the build nor the package depends on it.
#include "raftcs/sql/line_input.hpp"

#include <dlfcn.h>
#include <langinfo.h>
#include <setjmp.h>
#include <signal.h>

#include <clocale>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace tools {

namespace {

constexpr int kHistoryLines = 1'000;

sigjmp_buf g_before_line;
struct sigaction g_at_other_times {};

// Reads a line without libedit. As with readline(), the caller must free() the result.
char* read_plain(const char* prompt) {
  std::fputs(prompt, stdout);
  std::fflush(stdout);
  char* line = nullptr;
  size_t size = 0;
  const ssize_t length = getline(&line, &size, stdin);
  if (length > 0 && line[length - 1] == '\n') line[length - 1] = '\0';
  if (length > 0) return line;
  std::clearerr(stdin);
  std::free(line);  // NOLINT(cppcoreguidelines-no-malloc): as getline() says
  return nullptr;
}

// Ctrl-C discards the line being typed; at other times it ends the program. A signal that arrives
// before the read blocks would not interrupt it, so the handler uses siglongjmp. The jump skips no
// destructors.
char* type_line(char* (*read_line)(const char*), const char* prompt, bool* given_up) {
  if (sigsetjmp(g_before_line, 1) != 0) {
    sigaction(SIGINT, &g_at_other_times, nullptr);
    *given_up = true;
    return nullptr;
  }
  struct sigaction action {};
  action.sa_handler = [](int) { siglongjmp(g_before_line, 1); };
  sigaction(SIGINT, &action, &g_at_other_times);
  char* const line = read_line(prompt);
  sigaction(SIGINT, &g_at_other_times, nullptr);
  *given_up = false;
  return line;
}

template <class Found>
Found found(void* library, const char* name) {
  return reinterpret_cast<Found>(dlsym(library, name));
}

}  // namespace

LineInput::LineInput(std::string history_file) : history_file_(std::move(history_file)) {
  // SQL text is UTF-8, even if the user's locale is not.
  setlocale(LC_CTYPE, "");
  if (strcmp(nl_langinfo(CODESET), "UTF-8") != 0) setlocale(LC_CTYPE, "C.UTF-8");
  void* const library = dlopen("libedit.so.2", RTLD_NOW | RTLD_LOCAL);  // never unloaded
  if (library == nullptr) return;
  read_line_ = found<ReadLine>(library, "readline");
  add_ = found<Remember>(library, "add_history");
  save_ = found<Remember>(library, "write_history");
  const auto load = found<Remember>(library, "read_history");
  const auto limit = found<void (*)(int)>(library, "stifle_history");
  if (auto* catches = found<int*>(library, "rl_catch_signals"); catches != nullptr) *catches = 0;
  if (add_ == nullptr || save_ == nullptr || load == nullptr || limit == nullptr)
    read_line_ = nullptr;
  if (read_line_ == nullptr || history_file_.empty()) return;
  limit(kHistoryLines);
  load(history_file_.c_str());
}

std::optional<std::string> LineInput::read(const std::string& prompt, bool* interrupted) {
  char* const typed =
      type_line(read_line_ != nullptr ? read_line_ : &read_plain, prompt.c_str(), interrupted);
  if (typed == nullptr) return std::nullopt;
  std::string line = typed;
  std::free(typed);  // NOLINT(cppcoreguidelines-no-malloc): as readline says
  if (read_line_ == nullptr || line.find_first_not_of(' ') == std::string::npos) return line;
  add_(line.c_str());
  if (!history_file_.empty()) save_(history_file_.c_str());
  return line;
}

}  // namespace tools
