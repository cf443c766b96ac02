// counts.hpp: what a client needs to keep SQLite's per-connection counters (README.md, "Counts").
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "packing.hpp"

namespace sql {

// Earlier versions run this as any other statement, so clients need not know the version.
constexpr std::string_view kAsksForCounts = "/*raftcs_counts*/select 0";

struct Counts {
  bool is_wanted = false;
  int64_t changes = 0;             // including the rows of triggers and foreign key actions
  std::optional<int64_t> last_id;  // nullopt: no statement has set last_insert_rowid()
  int64_t results_with_id = 0;     // results that were packed with last_id set
  int64_t uncommitted = 0;         // while a `run` commits: changes() of its last statement

  void note_result() { results_with_id += last_id ? 1 : 0; }

  void pack(Packer* out) const {
    out->array(2);
    out->integer(changes);
    last_id ? out->integer(*last_id) : out->nil();
  }

  // With an idempotency key, the reply may reach a client that did not ask. Clients skip leading
  // results, so the counts have that place and form.
  std::string added_to(std::string reply) const {
    if (!is_wanted) return reply;
    Unpacker in(reply);
    Packer out;
    out.array(in.next().count + 1);
    out.array(4);
    out.array(0);
    out.array(1);
    pack(&out);
    out.integer(results_with_id);
    out.integer(0);
    out.append(in.rest());
    return out.take();
  }
};

}  // namespace sql
