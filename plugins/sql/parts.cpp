// parts.cpp: splits large results and caches the remaining parts (parts.hpp).
#include "parts.hpp"

#include <iterator>

namespace sql {
namespace {

constexpr size_t kAheadBytes = 64 << 20;  // of one result
constexpr size_t kKeptBytes = 128 << 20;  // of all
constexpr int64_t kForgottenNs = 30'000'000'000;

}  // namespace

std::vector<Part> result_in_parts(Engine& engine, std::string_view sql, Unpacker* parameters,
                                  int64_t first, uint32_t version, const Packer& before) {
  std::vector<Part> parts;
  size_t count_at = 0, done = 0;
  int64_t row = 0;
  const auto begin = [&](const Prepared& one) {
    parts.push_back({row, before});
    add_head(one, &parts.back().reply);
    count_at = parts.back().reply.open_array();
  };
  const auto end = [&](bool has_more) {
    Packer& reply = parts.back().reply;
    reply.resize(count_at, static_cast<size_t>(row - parts.back().row));
    reply.integer(has_more ? 0 : engine.changes());  // only a statement that reads has more
    reply.integer(sqlite3_last_insert_rowid(engine.db().c()));
    if (!has_more) return;
    reply.set(before.size(), '\x95');
    reply.array(2);
    reply.integer(version);
    reply.integer(row);
    done += reply.size();
  };
  bool is_cut = false;
  const Prepared& one = engine.run(sql, parameters, [&](const Prepared& running) {
    if (row < first) return ++row, true;
    if (parts.empty()) begin(running);
    if (running.reads && parts.back().reply.size() > before.size() + kResultPartBytes) {
      end(true);
      is_cut = done > kAheadBytes;
      if (is_cut) return false;
      begin(running);
    }
    check_size(least_row_bytes(running), kResultBytesMax);
    pack_row(running, &parts.back().reply);
    ++row;
    check_size(parts.back().reply.size(), kResultBytesMax);
    return true;
  });
  if (is_cut) return parts;
  if (parts.empty()) begin(one);
  end(false);
  return parts;
}

void Parts::keep(std::string query, uint32_t version, std::vector<Part> parts, int64_t now_ns) {
  Result result{std::move(query), version, now_ns, 0, {}};
  for (const Part& part : parts) result.size += part.reply.size();
  result.parts.assign(std::make_move_iterator(parts.begin()), std::make_move_iterator(parts.end()));
  results_.push_front(std::move(result));
  size_t size = 0;
  results_.remove_if([&](const Result& one) {
    size += one.size;
    return size > kKeptBytes;
  });
}

void Parts::forget(int64_t now_ns) {
  results_.remove_if([&](const Result& one) { return one.time_ns < now_ns - kForgottenNs; });
}

const std::string* Parts::find(std::string_view query, int64_t version, int64_t row,
                               int64_t now_ns) {
  for (auto one = results_.begin(); one != results_.end(); ++one) {
    if (one->version != version || one->query != query) continue;
    while (!one->parts.empty() && one->parts.front().row < row) one->parts.pop_front();
    if (one->parts.empty() || one->parts.front().row != row) continue;
    one->time_ns = now_ns;
    results_.splice(results_.begin(), results_, one);
    return &results_.front().parts.front().reply.str();
  }
  return nullptr;
}

}  // namespace sql
