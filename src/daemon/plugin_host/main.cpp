// main.cpp: raftcs-plugin-host: the process of one state machine.
//
// A node starts it with the plugin file open as descriptor 3. Descriptor 4 is the socket of a table
// service's worker, or the activity counters of a library. It arranges to die with the node and to
// be the OOM killer's first choice. Then it loads the file, or execs it if it is a program.
#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>

#include "daemon/process/backtrace.hpp"
#include "daemon/process/huge_pages.hpp"
#include "node_program.hpp"
#include "raftcs.h"
#include "shared_library.hpp"
#include "tools/common/close_descriptors.hpp"

namespace {

constexpr char kUsage[] =
    "raftcs-plugin-host is started by a raftcs node, for out-of-process state machines\n"
    "(the setting plugins.isolated, and *.run files in the plugins directory):\n"
    "  raftcs-plugin-host ADDRESS PATH NODE_PID MEMORY_BYTES\n";
constexpr int kFileDescriptor = 3;
constexpr char kFile[] = "/proc/self/fd/3";
constexpr int kFirstUnwanted = 4;
constexpr int kFailed = 1, kWrongUse = 2;

bool end_with(pid_t node) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  return getppid() == node;  // otherwise the node has already exited
}

// Prefers the file's real path, so that it finds neighbouring files, unless it was replaced.
const char* name_of_file(const char* path) {
  struct stat opened{};
  struct stat named{};
  const bool is_same = fstat(kFileDescriptor, &opened) == 0 && stat(path, &named) == 0 &&
                       opened.st_dev == named.st_dev && opened.st_ino == named.st_ino;
  return is_same ? path : kFile;
}

// A debugger opens a library by the name under which it was loaded. With "self" in that name, it
// would read one of its own descriptors, and hang.
std::string name_of_library(const char* path) {
  const char* name = name_of_file(path);
  char self[16] = {};
  if (name == path || readlink("/proc/self", self, sizeof self - 1) <= 0) return name;
  return std::string("/proc/") + self + "/fd/" + std::to_string(kFileDescriptor);
}

// Python looks for modules beside a script, which it cannot do if that runs from a descriptor.
void find_modules_beside(const std::string& path) {
  const char* others = std::getenv("PYTHONPATH");
  std::string all = path.substr(0, path.rfind('/'));
  if (others != nullptr && *others != '\0') all.append(":").append(others);
  setenv("PYTHONPATH", all.c_str(), 1);
}

// The node decides when this process exits, even if a stop signal goes to all processes at once.
void leave_stopping_to_the_node() {
  for (const int each : {SIGTERM, SIGINT, SIGHUP}) signal(each, SIG_IGN);
}

// The kernel must kill this process before the node, whose score it has inherited.
void score_above_the_node() {
  constexpr int kScoreStep = 500, kScoreMax = 1000;
  int score = 0;
  std::ifstream("/proc/self/oom_score_adj") >> score;
  std::ofstream("/proc/self/oom_score_adj")
      << std::clamp(score + kScoreStep, kScoreStep, kScoreMax);
}

void bound_memory(unsigned long long bytes) {
  score_above_the_node();
  if (bytes == 0) return;
  // Java sizes its heap by the machine, and would pass the limit before it collects garbage.
  const std::string heap = "-Xmx" + std::to_string(bytes / 1024 * 3 / 5) + "k";
  setenv("JAVA_TOOL_OPTIONS", heap.c_str(), 0);
  // The node measures the memory in use through /proc. Without it, only mappings can be limited.
  char self[16] = {};
  if (readlink("/proc/self", self, sizeof self - 1) > 0 && self == std::to_string(getpid())) return;
  const rlimit limit{bytes, bytes};
  setrlimit(RLIMIT_DATA, &limit);
}

bool is_program(const std::string& path) {
  return path.size() > 4 && path.compare(path.size() - 4, 4, ".run") == 0;
}

// Writes '+' before it loads the file, and '-' if the dynamic linker rejects it. The file's own
// output is discarded.
[[noreturn]] void probe(const char* path) {
  const int report = dup(STDOUT_FILENO);
  const int discard = open("/dev/null", O_WRONLY);
  if (report < 0) _exit(1);
  if (discard >= 0) {
    dup2(discard, STDOUT_FILENO);
    dup2(discard, STDERR_FILENO);
  }
  (void)!write(report, "+", 1);
  if (dlopen(name_of_file(path), RTLD_NOW | RTLD_LOCAL) == nullptr) (void)!write(report, "-", 1);
  _exit(0);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) {
    std::fputs(kUsage, stderr);
    return kWrongUse;
  }
  const char* address = argv[1];
  const char* path = argv[2];
  const auto node = static_cast<pid_t>(std::strtol(argv[3], nullptr, 10));
  if (!end_with(node)) return kFailed;
  const bool has_fourth = std::strcmp(address, "tables:4") == 0 || !is_program(path);
  tools::close_descriptors_from(kFirstUnwanted + (has_fourth ? 1 : 0));
  leave_stopping_to_the_node();
  bound_memory(std::strtoull(argv[4], nullptr, 10));
  if (std::strcmp(address, "--probe") == 0) probe(path);
  if (access(name_of_file(path), F_OK) != 0) {
    std::fputs("its file was replaced, and without /proc the old one cannot be run\n", stderr);
    return kFailed;
  }
  if (is_program(path)) {
    prctl(PR_SET_THP_DISABLE, 0, 0, 0, 0);  // it would keep what daemon/huge_pages.cpp has set
    setenv("PYTHONUNBUFFERED", "1", 0);
    if (name_of_file(path) != path) find_modules_beside(path);
    tools::share_library_with(kFileDescriptor);
    tools::exec_if_node_program(path, address);
    execl(name_of_file(path), path, address, static_cast<char*>(nullptr));
    std::fprintf(stderr, "it cannot be run: %s\n", std::strerror(errno));
    return kFailed;
  }
  std::setvbuf(stdout, nullptr, _IONBF, 0);  // this process never exits in a way that flushes
  tools::write_backtrace_on_crash();
  tools::allow_huge_pages_when_large();
  raftcs_error_t* error = nullptr;
  raftcs_plugin_serve(name_of_library(path).c_str(), path, address, &error);
  std::fprintf(stderr, "%s\n", raftcs_error_text(error));
  std::fflush(stderr);
  _exit(kFailed);  // runs none of the plugin's exit handlers
}
