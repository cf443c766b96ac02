// fake_environment.cpp: the functions of libc that the plugin gets in the place of the usual ones.
//
// A program's own definition comes first when a plugin is linked to it, so no plugin has to be
// built for this.
#include "fake_environment.hpp"

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/random.h>
#include <sys/time.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <map>

namespace plugin_check {
namespace {

// The fake clocks are behind, because a wait for a past time ends and one for next year would hang.
constexpr time_t kBehindS = 400 * 86'400 + 7 * 3'600;
constexpr char kHost[] = "elsewhere";

thread_local const Surroundings* current = nullptr;

template <class F>
F* usual(const char* name) {
  return reinterpret_cast<F*>(dlsym(RTLD_NEXT, name));
}

bool writes(const char* mode) { return std::strpbrk(mode, "wa+") != nullptr; }
bool writes(int flags) { return (flags & O_ACCMODE) != O_RDONLY; }

mode_t mode_of(int flags, va_list rest) {
  const bool creates = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
  return creates ? va_arg(rest, mode_t) : 0;
}

}  // namespace

Surroundings::Surroundings(Machine machine, const char* function, Asked* asked)
    : machine_(machine), function_(function), asked_(asked) {
  current = this;
}

Surroundings::~Surroundings() { current = nullptr; }

bool Surroundings::elsewhere(const std::string& what) {
  if (current == nullptr) return false;
  current->asked_->answers.insert(what + " in " + current->function_);
  return current->machine_ == Machine::elsewhere;
}

void Surroundings::opens(const char* path) {
  if (current == nullptr || std::strncmp(path, "/dev/", 5) == 0) return;
  current->asked_->files.insert("'" + std::string(path) + "' in " + current->function_);
}

}  // namespace plugin_check

using plugin_check::kBehindS;
using plugin_check::kHost;
using plugin_check::Surroundings;
using plugin_check::usual;

constexpr bool kLibcNoexcept = noexcept(getpid());  // in glibc, but not in musl
#if defined(__GLIBC__) && __GLIBC__ == 2 && __GLIBC_MINOR__ < 31
using TimeZone = struct timezone;
#else
using TimeZone = void;
#endif

#pragma GCC visibility push(default)
extern "C" {

int clock_gettime(clockid_t clock, struct timespec* out) noexcept(kLibcNoexcept) {
  static const auto real = usual<int(clockid_t, struct timespec*)>("clock_gettime");
  const int result = real(clock, out);
  if (result != 0 || !Surroundings::elsewhere("clock_gettime()")) return result;
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
    out->tv_sec -= kBehindS;
  else
    out->tv_sec /= 2;  // as if the machine had booted later
  return result;
}

time_t time(time_t* out) noexcept(kLibcNoexcept) {
  static const auto real = usual<time_t(time_t*)>("time");
  const time_t now = real(nullptr) - (Surroundings::elsewhere("time()") ? kBehindS : 0);
  if (out != nullptr) *out = now;
  return now;
}

int gettimeofday(struct timeval* __restrict out,
                 TimeZone* __restrict zone) noexcept(kLibcNoexcept) {
  static const auto real = usual<int(struct timeval*, void*)>("gettimeofday");
  const int result = real(out, zone);
  if (Surroundings::elsewhere("gettimeofday()")) out->tv_sec -= kBehindS;
  return result;
}

// In another time zone.
struct tm* localtime_r(const time_t* __restrict at,
                       struct tm* __restrict out) noexcept(kLibcNoexcept) {
  static const auto real = usual<struct tm*(const time_t*, struct tm*)>("localtime_r");
  const time_t there = *at + (Surroundings::elsewhere("localtime()") ? 9 * 3'600 : 0);
  return real(&there, out);
}

struct tm* localtime(const time_t* at) noexcept(kLibcNoexcept) {
  static struct tm result;
  return localtime_r(at, &result);
}

pid_t getpid() noexcept(kLibcNoexcept) {
  static const auto real = usual<pid_t()>("getpid");
  return real() + (Surroundings::elsewhere("getpid()") ? 1 : 0);
}

int gethostname(char* out, size_t size) noexcept(kLibcNoexcept) {
  static const auto real = usual<int(char*, size_t)>("gethostname");
  const int result = real(out, size);
  if (result == 0 && Surroundings::elsewhere("gethostname()"))
    std::snprintf(out, size, "%s", kHost);
  return result;
}

int uname(struct utsname* out) noexcept(kLibcNoexcept) {
  static const auto real = usual<int(struct utsname*)>("uname");
  const int result = real(out);
  if (result == 0 && Surroundings::elsewhere("uname()"))
    std::snprintf(out->nodename, sizeof out->nodename, "%s", kHost);
  return result;
}

// Returns "1" for an unset variable, and otherwise appends "1", so that numbers stay numbers.
char* getenv(const char* name) noexcept(kLibcNoexcept) {
  static const auto real = usual<char*(const char*)>("getenv");
  char* value = real(name);
  if (!Surroundings::elsewhere("getenv(" + std::string(name) + ")")) return value;
  static thread_local std::map<std::string, std::string> there;
  return there.try_emplace(name, std::string(value == nullptr ? "" : value) + "1")
      .first->second.data();
}

// These vary even on one machine, so calls are only recorded.
int rand() noexcept(kLibcNoexcept) {
  static const auto real = usual<int()>("rand");
  Surroundings::elsewhere("rand()");
  return real();
}

long random() noexcept(kLibcNoexcept) {
  static const auto real = usual<long()>("random");
  Surroundings::elsewhere("random()");
  return real();
}

ssize_t getrandom(void* out, size_t size, unsigned flags) {
  static const auto real = usual<ssize_t(void*, size_t, unsigned)>("getrandom");
  Surroundings::elsewhere("getrandom()");
  return real(out, size, flags);
}

// std::random_device calls this private member, which can be named only by its mangled symbol.
#define RANDOM_DEVICE_GETVAL "_ZNSt13random_device9_M_getvalEv"
// Weak, because a static libstdc++ defines it too. Then reports do not name the cause.
[[gnu::weak]] unsigned random_device_getval(void* self) __asm__(RANDOM_DEVICE_GETVAL);
unsigned random_device_getval(void* self) {
  static const auto real = usual<unsigned(void*)>(RANDOM_DEVICE_GETVAL);
  Surroundings::elsewhere("std::random_device");
  return real(self);
}

int open(const char* path, int flags, ...) {
  static const auto real = usual<int(const char*, int, ...)>("open");
  va_list rest;
  va_start(rest, flags);
  const mode_t mode = plugin_check::mode_of(flags, rest);
  va_end(rest);
  if (plugin_check::writes(flags)) Surroundings::opens(path);
  return real(path, flags, mode);
}

int open64(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const mode_t mode = plugin_check::mode_of(flags, rest);
  va_end(rest);
  return open(path, flags | O_LARGEFILE, mode);
}

FILE* fopen(const char* __restrict path, const char* __restrict mode) {
  static const auto real = usual<FILE*(const char*, const char*)>("fopen");
  if (plugin_check::writes(mode)) Surroundings::opens(path);
  return real(path, mode);
}

FILE* fopen64(const char* __restrict path, const char* __restrict mode) {
  return fopen(path, mode);
}

}  // extern "C"
#pragma GCC visibility pop
