// keyspace.hpp: the state machine. A command is one or more requests of Redis's protocol.
//
// Its rows, with numbers in eight big-endian bytes:
//   "a"               the cluster time of the next timer
//   "k" KEY           DEADLINE VALUE
//   "t" DEADLINE KEY  empty. These rows are the last, and list the keys in the order of expiry.
#pragma once

#include <endian.h>
#include <rocksdb/utilities/write_batch_with_index.h>

#include "../engine.hpp"
#include "resp.hpp"

class Keyspace : public Engine {
 public:
  static constexpr raftcs_sm::Type kType{.id = "org.example.keyspace",
                                         .flags = RAFTCS_SM_OWN_DIRECTORY |
                                                  RAFTCS_SM_CONCURRENT_QUERY |
                                                  RAFTCS_SM_EARLY_REPLIES | RAFTCS_SM_TIME_OF_DAY,
                                         .timers = true};

  void begin() override {
    Engine::begin();
    if (std::string row; is_found(db_->Get({}, "a", &row))) timer_ns_ = decode(row);
  }

  // Answers GETs until the replies have 1 MiB. It runs concurrently with commands.
  resp::Replies get(std::string_view requests, int64_t now_ms) const {
    resp::Replies replies;
    resp::Words words;
    std::string row;
    std::string_view rest = requests;
    while (replies.text.size() < (1 << 20) &&
           resp::take_request(rest, words) == resp::Parsed::kComplete && resp::is_get(words)) {
      const bool exists = is_found(db_->Get({}, key_row(words[1]), &row)) && decode(row) > now_ms;
      replies.text += exists ? resp::bulk(std::string_view(row).substr(8)) : "$-1\r\n";
      replies.request_bytes = requests.size() - rest.size();
    }
    return replies;
  }
  void query(const raftcs_sm::Query& query, raftcs_sm::Answer& answer) override {
    answer.reply(0, get(query.data, query.unix_time_ms).text);
  }

  // One write for all commands costs less, and lets no reader see half of a command.
  void apply_batch(const raftcs_sm::CommandBatch& batch) override {
    Engine::apply_batch(batch);  // calls apply for each
    commit();
  }
  void apply(const raftcs_sm::Command& command, raftcs_sm::Answer& answer) override {
    now_ = {command.time_ns, command.unix_time_ms};
    std::string replies;
    std::string_view rest = command.data;
    for (resp::Words words; resp::take_request(rest, words) == resp::Parsed::kComplete;)
      replies += execute(words);
    answer.reply(rest.empty() ? 0 : 1, replies);
  }

  int64_t next_timer_ns() override { return timer_ns_; }
  void timer(const raftcs_sm::Timer& timer, raftcs_sm::Answer&) override {
    now_ = {timer.time_ns, timer.unix_time_ms};
    const std::unique_ptr<rocksdb::Iterator> rows(db_->NewIterator({}));
    const auto deadline_ms = [&] { return decode(rows->key().ToStringView().substr(1)); };
    rows->Seek(first_expiry_row_);
    for (int left = 1000; left > 0 && rows->Valid() && deadline_ms() <= now_.unix_ms; --left) {
      check(writes_.Delete(key_row(rows->key().ToStringView().substr(9))));
      check(writes_.Delete(rows->key()));
      rows->Next();
    }
    check(rows->status());
    first_expiry_row_ = rows->Valid() ? rows->key().ToString() : "u";
    set_timer(rows->Valid() ? timer_for(deadline_ms()) : kNever);
    commit();
  }

 private:
  static constexpr int64_t kNever = INT64_MAX;
  struct Entry {
    std::string value;
    int64_t deadline_ms = kNever;
  };

  std::string execute(const resp::Words& words) {
    const auto is = [&](std::string_view verb, size_t count) {
      return resp::is(words[0], verb) && words.size() == count;
    };
    if (is("SET", 3)) return set(words[1], words[2], kNever);
    if (is("SET", 5)) return set(words[1], words[2], deadline_of(words[3], words[4]));
    if (is("INCR", 2)) return increment(words[1]);
    if (is("EXPIRE", 3)) return expire(words[1], deadline_of("EX", words[2]));
    if (is("PEXPIRE", 3)) return expire(words[1], deadline_of("PX", words[2]));
    if (is("EXPIREAT", 3)) return expire(words[1], deadline_of("EXAT", words[2]));
    if (is("PEXPIREAT", 3)) return expire(words[1], deadline_of("PXAT", words[2]));
    // A command, because a read has only the time of the last log entry.
    if (is("TTL", 2)) return resp::integer(seconds_left(words[1]));
    if (!resp::is(words[0], "DEL") || words.size() < 2)
      return resp::error("ERR unknown command, or wrong number of arguments");
    int64_t deleted = 0;
    for (size_t i = 1; i < words.size(); ++i) deleted += replace(words[i], {"", now_.unix_ms});
    return resp::integer(deleted);
  }

  std::string set(std::string_view key, std::string_view value, std::optional<int64_t> until_ms) {
    if (!until_ms) return resp::error("ERR expected EX, PX, EXAT or PXAT, and a valid time");
    replace(key, {std::string(value), *until_ms});
    return "+OK\r\n";
  }
  std::string increment(std::string_view key) {
    const Entry entry = find_live(key).value_or(Entry{"0"});
    const auto count = parse_number(entry.value);
    if (!count || *count == INT64_MAX)
      return resp::error("ERR value is not an integer or out of range");
    replace(key, {std::to_string(*count + 1), entry.deadline_ms});
    return resp::integer(*count + 1);
  }
  std::string expire(std::string_view key, std::optional<int64_t> until_ms) {
    if (!until_ms) return resp::error("ERR invalid expire time");
    const std::optional<Entry> entry = find_live(key);
    return resp::integer(entry && replace(key, {entry->value, *until_ms}));
  }
  int64_t seconds_left(std::string_view key) {
    const std::optional<Entry> entry = find_live(key);
    if (!entry) return -2;
    return entry->deadline_ms == kNever ? -1 : (entry->deadline_ms - now_.unix_ms + 500) / 1000;
  }

  std::optional<int64_t> deadline_of(std::string_view unit, std::string_view text) const {
    const auto amount = parse_number(text);
    if (!amount || *amount > kNever / 2000 || *amount < -kNever / 2000) return std::nullopt;
    if (resp::is(unit, "EX")) return now_.unix_ms + *amount * 1000;
    if (resp::is(unit, "PX")) return now_.unix_ms + *amount;
    if (resp::is(unit, "EXAT")) return *amount * 1000;
    return resp::is(unit, "PXAT") ? amount : std::nullopt;
  }

  // Also sees the earlier commands of this batch.
  std::optional<Entry> find(std::string_view key) {
    std::string row;
    if (!is_found(writes_.GetFromBatchAndDB(db_.get(), {}, key_row(key), &row))) return {};
    return Entry{row.substr(8), decode(row)};
  }
  std::optional<Entry> find_live(std::string_view key) {
    std::optional<Entry> entry = find(key);
    return entry && entry->deadline_ms > now_.unix_ms ? entry : std::nullopt;
  }

  // A deadline that has passed deletes the key. Returns whether the key existed.
  bool replace(std::string_view key, const Entry& entry) {
    const std::optional<Entry> old = find(key);
    if (old && old->deadline_ms != kNever) check(writes_.Delete(expiry_row(key, *old)));
    if (entry.deadline_ms <= now_.unix_ms) {
      if (old) check(writes_.Delete(key_row(key)));
    } else {
      check(writes_.Put(key_row(key), encode(entry.deadline_ms) + entry.value));
      if (entry.deadline_ms != kNever) schedule(expiry_row(key, entry), entry.deadline_ms);
    }
    return old && old->deadline_ms > now_.unix_ms;
  }
  void schedule(const std::string& row, int64_t deadline_ms) {
    check(writes_.Put(row, ""));
    first_expiry_row_ = std::min(first_expiry_row_, row);
    if (timer_for(deadline_ms) < timer_ns_) set_timer(timer_for(deadline_ms));
  }
  // Timers run on cluster time. One that comes early only sets the next.
  int64_t timer_for(int64_t deadline_ms) const {
    const int64_t wait_ms = std::clamp<int64_t>(deadline_ms - now_.unix_ms, 0, 3'600'000);
    return now_.cluster_ns + wait_ms * 1'000'000;
  }
  void set_timer(int64_t at_ns) {
    timer_ns_ = at_ns;
    check(writes_.Put("a", encode(at_ns)));
  }
  void commit() {
    check(db_->Write(writing_, writes_.GetWriteBatch()));
    writes_.Clear();
  }

  static std::string key_row(std::string_view key) { return std::string("k").append(key); }
  static std::string expiry_row(std::string_view key, const Entry& entry) {
    return ("t" + encode(entry.deadline_ms)).append(key);
  }
  static std::string encode(int64_t number) {
    const uint64_t bytes = htobe64(static_cast<uint64_t>(number));
    return {reinterpret_cast<const char*>(&bytes), sizeof bytes};
  }
  static int64_t decode(std::string_view row) {
    uint64_t bytes = 0;
    row.copy(reinterpret_cast<char*>(&bytes), sizeof bytes);
    return static_cast<int64_t>(be64toh(bytes));
  }

  rocksdb::WriteBatchWithIndex writes_{rocksdb::BytewiseComparator(), 0, /*overwrite_key=*/true};
  struct {
    int64_t cluster_ns, unix_ms;
  } now_{};  // of the running command or timer
  int64_t timer_ns_ = kNever;
  std::string first_expiry_row_ = "t";  // a lower bound, so that a seek skips deleted rows once
};
