// key_files.cpp: see key_files.hpp.
#include "config/key_files.hpp"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "config/settings.hpp"
#include "config/text_file.hpp"

namespace raftcs::config {
namespace {

constexpr mode_t kSecretMode = 0600, kPublicMode = 0644;
constexpr size_t kAccountBytesMax = 16 << 10;  // for a passwd or group entry, with members

std::string user_name() {
  std::array<char, kAccountBytesMax> room{};
  passwd entry{}, *found = nullptr;
  ::getpwuid_r(::geteuid(), &entry, room.data(), room.size(), &found);
  return found == nullptr ? std::to_string(::geteuid()) : found->pw_name;
}

std::string group_name() {
  std::array<char, kAccountBytesMax> room{};
  group entry{}, *found = nullptr;
  ::getgrgid_r(::getegid(), &entry, room.data(), room.size(), &found);
  return found == nullptr ? std::to_string(::getegid()) : found->gr_name;
}

// Explains a permission error. Typically root created the file, and the service has its own user.
Result<std::string> read_permitted_file(const std::string& path) {
  if (::faccessat(AT_FDCWD, path.c_str(), R_OK, AT_EACCESS) == 0 || errno != EACCES)
    return read_file(path);
  const std::string user = path + ": the user '" + user_name() + "' may not ";
  struct stat about{};
  if (::stat(path.c_str(), &about) != 0)
    return {RAFTCS_ERR_IO, user + "access a parent directory: move the file to another directory"};
  return {RAFTCS_ERR_IO,
          user + "read it. As root: chgrp " + group_name() + " " + path + " && chmod 640 " + path};
}

Result<std::vector<CurveKey>> read_file_of_keys(const std::string& path) {
  RCS_ASSIGN(text, read_permitted_file(path));
  const auto lines = lines_of(text);
  if (!lines) return lines.status().with_context(path);
  std::vector<CurveKey> keys;
  for (const std::string& line : *lines) {
    CurveKey key;
    if (line.empty()) continue;
    if (!CurveKey::parse(line, &key))
      return {RAFTCS_ERR_MALFORMED,
              path + ": a key of 40 characters is expected, as 'raftcs keygen' makes it"};
    keys.push_back(key);
  }
  if (keys.empty()) return {RAFTCS_ERR_MALFORMED, path + ": there is no key in it"};
  return keys;
}

// Makes the name of the open file durable. On failure, errno has the reason.
bool sync_key_name(const std::string& path, int file) {
  const std::string folder = path.substr(0, path.rfind('/') + 1) + ".";
  const int fd = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return ::syncfs(file) == 0;  // the directory may be writable but not readable
  const bool is_synced = ::fsync(fd) == 0 || errno == EINVAL;  // not all file systems can do it
  ::close(fd);
  return is_synced;
}

Status write_file(const std::string& path, const std::string& text, mode_t mode) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  const auto failed = [&](int error) -> Status {
    return {RAFTCS_ERR_IO, path + ": " + std::strerror(error)};
  };
  if (fd < 0 && errno == EEXIST)
    return {RAFTCS_ERR_ALREADY_EXISTS, path + " already exists and was not overwritten"};
  if (fd < 0) return failed(errno);
  const bool is_written =
      ::write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
      ::fsync(fd) == 0 && sync_key_name(path, fd);
  const int error = errno;
  ::close(fd);
  if (is_written) return {};
  ::unlink(path.c_str());
  return failed(error);
}

// Group access is never checked, because that is how a service reads a key that root owns.
bool is_world_accessible(mode_t what, const std::string& path) {
  struct stat about{};
  return ::stat(path.c_str(), &about) == 0 && S_ISREG(about.st_mode) && (about.st_mode & what) != 0;
}

}  // namespace

Result<CurveKey> read_secret_key(const std::string& path) {
  RCS_ASSIGN(keys, read_file_of_keys(path));
  if (keys.size() != 1)
    return {RAFTCS_ERR_MALFORMED, path + ": one key is expected, and there are several"};
  if (!is_world_accessible(S_IROTH, path)) return keys.front();
  if (path.ends_with(".pub"))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            path + " has a public key: give the secret one, whose file ends with .key"};
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          path + ": every user on this machine may read this secret key. Run: chmod o= " + path};
}

Result<KeyList> KeyList::read(std::string_view list) {
  KeyList all;
  for (const std::string& item : split_list(list)) {
    CurveKey key;
    if (CurveKey::parse(item, &key) && ::access(item.c_str(), F_OK) != 0) {
      all.items_.push_back({"", {key}});
      continue;
    }
    RCS_ASSIGN(found, read_file_of_keys(item));
    all.items_.push_back({item, std::move(found)});
  }
  return all;
}

std::vector<Status> KeyList::read_again() {
  std::vector<Status> errors;
  for (Item& item : items_) {
    if (item.path.empty()) continue;
    if (auto found = read_file_of_keys(item.path))
      item.keys = std::move(*found);
    else
      errors.push_back(found.status());
  }
  return errors;
}

std::vector<CurveKey> KeyList::keys() const {
  std::vector<CurveKey> all;
  for (const Item& item : items_) all.insert(all.end(), item.keys.begin(), item.keys.end());
  return all;
}

Result<AllowList> read_allow_list(const std::string& path) {
  RCS_ASSIGN(text, read_permitted_file(path));
  auto list = parse_allow_list(text);
  if (!list) return list.status().with_context(path);
  return list;
}

Status check_allow_list_mode(const std::string& path) {
  if (!is_world_accessible(S_IWOTH, path)) return {};
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          path + ": every user on this machine may write to this allow list, and so become an " +
              "administrator. Run: chmod o-w " + path};
}

Status write_keys(const std::string& path, const CurveKey& public_key, const CurveKey& secret_key) {
  if (::access((path + ".pub").c_str(), F_OK) == 0)
    return {RAFTCS_ERR_ALREADY_EXISTS, path + ".pub already exists and was not overwritten"};
  RCS_TRY(write_file(path + ".key", secret_key.text() + "\n", kSecretMode));
  Status done = write_file(path + ".pub", public_key.text() + "\n", kPublicMode);
  if (!done.is_ok()) ::unlink((path + ".key").c_str());  // do not leave half a pair
  return done;
}

}  // namespace raftcs::config
