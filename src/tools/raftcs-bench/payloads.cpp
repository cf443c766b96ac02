// payloads.cpp: see payloads.hpp. The statements of SQL are those of pgbench.
#include "tools/raftcs-bench/payloads.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "raftcs_msgpack.hpp"

namespace tools {

namespace {

using Packed = nlohmann::json;

constexpr uint32_t kRowsAtOnce = 50'000;
constexpr uint32_t kAccounts = 100'000;  // the rows that are updated and read

// Texts of statements with numbers for their question marks.
struct Statement {
  const char* sql;
  std::vector<uint32_t> values;
};

std::string run(const std::vector<Statement>& statements) {
  Packed packed = Packed::array();
  for (const Statement& one : statements) packed.push_back(Packed::array({one.sql, one.values}));
  std::string payload;
  Packed::to_msgpack(Packed::array({"run", packed}), payload);
  return payload;
}

Payloads sql_payloads(const std::string& kind, const Data& data) {
  Payloads payloads{"sql", kind != "sqlselect", {}, {}};
  payloads.preload = {run(
      {{"create table if not exists pgbench_accounts(aid integer primary key, bid int, abalance "
        "int, filler char(84))",
        {}},
       {"create table if not exists pgbench_history(tid int, bid int, aid int, delta int, mtime "
        "timestamp, filler char(22))",
        {}}})};
  for (uint32_t from = 1; from <= data.keys; from += kRowsAtOnce)
    payloads.preload.push_back(
        run({{"insert or ignore into pgbench_accounts with recursive c(i) as (select ?1 union all "
              "select i + 1 from c where i < ?2) select i, 1, 0, printf('%84s', '') from c",
              {from, std::min(from + kRowsAtOnce - 1, data.keys)}}}));
  for (uint32_t aid = 1; aid <= std::min(data.keys, kAccounts); ++aid) {
    const Statement update{"update pgbench_accounts set abalance = abalance + ? where aid = ?",
                           {5, aid}};
    const Statement select{"select abalance from pgbench_accounts where aid = ?", {aid}};
    const Statement insert{
        "insert into pgbench_history(tid, bid, aid, delta, mtime) values (?, ?, ?, "
        "?, CURRENT_TIMESTAMP)",
        {1, 1, aid, 5}};
    if (kind == "sqlinsert") payloads.all.push_back(run({insert}));
    if (kind == "sqlselect") payloads.all.push_back(run({select}));
    if (kind == "sqlupdate") payloads.all.push_back(run({update, select, insert}));
  }
  return payloads;
}

}  // namespace

Payloads payloads_of(const std::string& kind, const Data& data) {
  if (kind.rfind("sql", 0) == 0) return sql_payloads(kind, data);
  Payloads payloads{"kv", kind == "put", {}, {}};
  for (uint32_t i = 0; i < data.keys; ++i) {
    payloads.preload.push_back(raftcs::pack("put", key_of(i), value_of(i, data.value_bytes)));
    if (kind != "put") payloads.all.push_back(raftcs::pack("get", key_of(i)));
  }
  if (kind == "put") payloads.all = payloads.preload;
  return payloads;
}

}  // namespace tools
