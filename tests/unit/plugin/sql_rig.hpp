// sql_rig.hpp: the sql plugin as a host runs it, with its files in memory.
#pragma once

#include <dlfcn.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "plugins/sql/packing.hpp"
#include "raftcs_plugin.h"
#include "raftcs_plugin_kept_views.h"

namespace sql_rig {

using sql::Item;
using sql::Kind;
using sql::Packer;
using sql::Unpacker;

struct Answer {
  int32_t app_code = -1;
  std::string bytes;
  std::vector<std::pair<uint64_t, std::string>> pushed;  // session and payload
};

// A range of the first file that takes no memory, and is never read or written.
struct Hole {
  uint64_t at = 0, size = 0;
};

// The writes of a query are discarded after it. With `broken`, all reads and writes fail.
class Files {
 public:
  Files() {
    table_.struct_size = sizeof table_;
    table_.page_size = 4096;
    table_.ctx = this;
    table_.open = [](const raftcs_files_t* f, const char* name, int32_t create,
                     uint32_t* out) -> raftcs_status_t {
      auto& all = of(f).all_;
      for (*out = 0; *out < all.size() && all[*out].name != name;) ++*out;
      if (*out < all.size()) return RAFTCS_OK;
      if (create == 0) return RAFTCS_ERR_NOT_FOUND;
      all.push_back({name, {}});
      return RAFTCS_OK;
    };
    table_.read = [](const raftcs_files_t* f, uint32_t file, uint64_t offset, void* buf, size_t cap,
                     size_t* n) -> raftcs_status_t {
      if (of(f).broken) return RAFTCS_ERR_IO;
      of(f).page_reads += cap == 4096 ? 1 : 0;
      const std::string& bytes = of(f).all_[file].bytes;
      offset = of(f).in_memory(file, offset);
      *n = offset < bytes.size() ? std::min(cap, bytes.size() - offset) : 0;
      if (*n > 0) std::memcpy(buf, bytes.data() + offset, *n);
      return RAFTCS_OK;
    };
    table_.write = [](const raftcs_files_t* f, uint32_t file, uint64_t offset, const void* data,
                      size_t len) -> raftcs_status_t {
      if (of(f).broken) return RAFTCS_ERR_IO;
      ++of(f).writes;
      std::string& bytes = of(f).changing()[file].bytes;
      offset = of(f).in_memory(file, offset);
      if (bytes.size() < offset + len) bytes.resize(offset + len);
      std::memcpy(bytes.data() + offset, data, len);
      return RAFTCS_OK;
    };
    table_.truncate = [](const raftcs_files_t* f, uint32_t file, uint64_t size) -> raftcs_status_t {
      of(f).changing()[file].bytes.resize(of(f).in_memory(file, size));
      return RAFTCS_OK;
    };
    table_.size = [](const raftcs_files_t* f, uint32_t file, uint64_t* size) -> raftcs_status_t {
      *size = of(f).all_[file].bytes.size() + (file == 0 ? of(f).hole.size : 0);
      return RAFTCS_OK;
    };
    table_.remove = [](const raftcs_files_t* f, uint32_t file) -> raftcs_status_t {
      of(f).changing()[file] = {};
      return RAFTCS_OK;
    };
    table_.mark = table_.undo = [](const raftcs_files_t*) -> raftcs_status_t {
      return RAFTCS_ERR_UNSUPPORTED;
    };
  }
  Files(const Files&) = delete;
  Files& operator=(const Files&) = delete;

  const raftcs_files_t* table() const { return &table_; }
  void begin_query() { is_query_ = true; }
  void end_query() {
    is_query_ = false;
    if (!before_.empty()) all_ = std::move(before_);
    before_.clear();
  }
  std::map<std::string, std::string> contents() const {
    std::map<std::string, std::string> out;
    for (const File& file : all_)
      if (!file.name.empty()) out[file.name] = file.bytes;
    return out;
  }
  void set(const std::map<std::string, std::string>& contents) {
    all_.clear();
    for (const auto& [name, bytes] : contents) all_.push_back({name, bytes});
  }

  bool broken = false;
  uint64_t writes = 0, page_reads = 0;
  Hole hole;

 private:
  struct File {
    std::string name, bytes;
  };
  static Files& of(const raftcs_files_t* files) { return *static_cast<Files*>(files->ctx); }
  uint64_t in_memory(uint32_t file, uint64_t offset) const {
    return file == 0 && offset >= hole.at + hole.size ? offset - hole.size : offset;
  }
  std::vector<File>& changing() {
    if (is_query_ && before_.empty()) before_ = all_;
    return all_;
  }

  raftcs_files_t table_{};
  std::vector<File> all_, before_;
  bool is_query_ = false;
};

class Machine {
 public:
  explicit Machine(const std::string& plugin,
                   const std::map<std::string, std::string>& contents = {}, const Hole& hole = {},
                   const raftcs_kept_views_t* views = nullptr)
      : views_(views) {
    void* library = dlopen(plugin.c_str(), RTLD_NOW | RTLD_LOCAL);
    if (library == nullptr) throw std::runtime_error(dlerror());
    void* symbol = dlsym(library, "raftcs_plugin_entry_v1");
    type_ = reinterpret_cast<const raftcs_plugin_entry_t* (*)()>(symbol)()->type_at(0);
    host_.struct_size = sizeof host_;
    host_.abi_minor = RAFTCS_PLUGIN_ABI_MINOR;
    host_.ctx = this;
    host_.log = [](const raftcs_host_t* host, int32_t, const char* text, size_t size) {
      of(host).logged.emplace_back(text, size);
    };
    host_.extension = [](const raftcs_host_t* host, const char* id) -> const void* {
      if (std::strcmp(id, RAFTCS_KEPT_VIEWS_EXTENSION) == 0) return of(host).views_;
      return std::strcmp(id, RAFTCS_FILES_EXTENSION) == 0 ? of(host).files.table() : nullptr;
    };
    files.set(contents);
    files.hole = hole;
    static std::atomic<int> number = 0;
    const std::string service = "shop-" + std::to_string(++number);
    const raftcs_sm_args_t args{sizeof args, 1, service.c_str()};
    if (type_->create(&host_, &args, &machine_) != RAFTCS_OK)
      throw std::runtime_error("no machine: " + (logged.empty() ? "" : logged.back()));
  }
  ~Machine() { type_->destroy(machine_); }
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  // If the call fails, app_code is its negative status.
  Answer apply(const std::string& command) {
    Answer answer;
    const raftcs_command_t one{++index, session, command.data(), command.size()};
    const raftcs_apply_batch_t batch{sizeof batch, sizeof one, 1, apply_version, time_ns, &one, 0};
    const raftcs_sink_t sink = sink_to(&answer);
    if (const raftcs_status_t s = type_->apply(machine_, &batch, &sink); s != RAFTCS_OK)
      answer.app_code = s;
    pushed.insert(pushed.end(), answer.pushed.begin(), answer.pushed.end());
    return answer;
  }
  // Applies the commands as one log entry, in calls of at most `most` commands.
  std::vector<Answer> apply(const std::vector<std::string>& commands, size_t most) {
    std::vector<Answer> answers(commands.size());
    std::vector<raftcs_command_t> all;
    ++index;
    for (const std::string& one : commands) all.push_back({index, session, one.data(), one.size()});
    for (size_t at = 0; at < all.size(); at += most) {
      const auto count = static_cast<uint32_t>(std::min(most, all.size() - at));
      const raftcs_apply_batch_t batch{sizeof batch, sizeof all[0], count, apply_version,
                                       time_ns,      &all[at],      0};
      const raftcs_sink_t sink = sink_to(&answers[at]);
      if (const raftcs_status_t s = type_->apply(machine_, &batch, &sink); s != RAFTCS_OK)
        answers[at].app_code = s;
    }
    return answers;
  }
  Answer query(const std::string& command) {
    Answer answer;
    raftcs_query_t query{};
    query.struct_size = sizeof query;
    query.apply_version = apply_version;
    query.session = session;
    query.cluster_time_ns = time_ns;
    query.data = command.data();
    query.len = command.size();
    const raftcs_sink_t sink = sink_to(&answer);
    files.begin_query();
    const raftcs_status_t status = type_->query(machine_, &query, &sink);
    files.end_query();
    if (status != RAFTCS_OK) answer.app_code = status;
    return answer;
  }

  Files files;
  std::vector<std::string> logged;
  std::vector<std::pair<uint64_t, std::string>> pushed;  // session and payload
  uint64_t index = 0, session = 1;
  int64_t time_ns = 1'000'000'000;
  uint32_t apply_version = 14;

 private:
  static Machine& of(const raftcs_host_t* host) { return *static_cast<Machine*>(host->ctx); }
  static raftcs_sink_t sink_to(Answer* answer) {
    raftcs_sink_t sink{};
    sink.struct_size = sizeof sink;
    sink.ctx = answer;
    sink.reply = [](const raftcs_sink_t* s, uint32_t entry, int32_t code, const void* data,
                    size_t size) -> raftcs_status_t {
      Answer& to = static_cast<Answer*>(s->ctx)[entry];
      to.app_code = code;
      to.bytes.assign(static_cast<const char*>(data), size);
      return RAFTCS_OK;
    };
    sink.push = [](const raftcs_sink_t* s, uint64_t to, const void* data,
                   size_t size) -> raftcs_status_t {
      static_cast<Answer*>(s->ctx)->pushed.emplace_back(
          to, std::string(static_cast<const char*>(data), size));
      return RAFTCS_OK;
    };
    return sink;
  }

  const raftcs_kept_views_t* const views_;
  const raftcs_sm_type_t* type_ = nullptr;
  raftcs_host_t host_{};
  void* machine_ = nullptr;
};

inline const std::string kPlugin = std::string(RAFTCS_BINARY_DIR) + "/plugins-out/sql.so";
using Statements = std::vector<std::string>;

inline std::string command(const char* what, const Statements& statements, int64_t seed = 5) {
  Packer out;
  out.array(5);
  out.text(what);
  out.array(statements.size());
  for (const std::string& one : statements) {
    out.array(1);
    out.text(one);
  }
  out.nil();
  out.integer(1'700'000'000'000);
  out.integer(seed);
  return out.str();
}

// MessagePack as one would write it: [1, 'a', nil].
inline std::string shown(Unpacker* in) {
  const Item item = in->next();
  switch (item.kind) {
    case Kind::nil:
      return "nil";
    case Kind::integer:
      return std::to_string(item.integer);
    case Kind::real:
      return std::to_string(item.real);
    case Kind::text:
      return "'" + std::string(item.bytes) + "'";
    case Kind::blob:
      return "blob of " + std::to_string(item.bytes.size());
    default:
      break;
  }
  std::string all = "[";
  for (uint32_t i = 0; i < item.count; ++i) all += (i == 0 ? "" : ", ") + shown(in);
  return all + "]";
}
inline std::string shown(const Answer& answer) {
  if (answer.app_code < 0) return "status " + std::to_string(answer.app_code);
  Unpacker in(answer.bytes);
  return (answer.app_code == 0 ? "" : std::to_string(answer.app_code) + " ") + shown(&in);
}

// The extension of a host that drops each view at once.
struct DroppedViews : raftcs_kept_views_t {
  DroppedViews() : raftcs_kept_views_t{sizeof(raftcs_kept_views_t), 0, this, this, {}, {}, {}, {}} {
    hold = [](const raftcs_kept_views_t* views, uint64_t key, uint64_t holder) -> raftcs_status_t {
      static_cast<DroppedViews*>(views->ctx)->held.emplace(key, holder);
      return RAFTCS_OK;
    };
    release = [](const raftcs_kept_views_t* views, uint64_t key, uint64_t holder) {
      static_cast<DroppedViews*>(views->ctx)->held.erase({key, holder});
    };
    use = [](const raftcs_kept_views_t*, uint64_t) -> raftcs_status_t {
      return RAFTCS_ERR_NOT_FOUND;
    };
  }
  mutable std::set<std::pair<uint64_t, uint64_t>> held;  // key and holder
};

class Database : public Machine {
 public:
  using Contents = std::map<std::string, std::string>;
  explicit Database(const Contents& contents = {}, const Hole& hole = {},
                    const raftcs_kept_views_t* views = nullptr)
      : Machine(kPlugin, contents, hole, views) {}
  std::string run(const Statements& statements) { return shown(apply(command("run", statements))); }
  std::string ask(const Statements& statements) { return shown(query(command("run", statements))); }
  // The rows of one SELECT.
  std::string rows(const std::string& select) {
    const Answer answer = query(command("run", {select}));
    if (answer.app_code != 0) return shown(answer);
    Unpacker in(answer.bytes);
    in.next();
    in.next();
    in.skip();
    return shown(&in);
  }
};

// Makes the database appear to have `pages` pages. Returns the hole that stands for the new ones.
inline Hole enlarge(Database::Contents* contents, uint32_t pages) {
  std::string& bytes = contents->at("main.db");
  for (size_t i = 0; i < 4; ++i) bytes[28 + i] = static_cast<char>(pages >> (24 - 8 * i));
  return {bytes.size(), uint64_t{pages} * 4096 - bytes.size()};
}

}  // namespace sql_rig
