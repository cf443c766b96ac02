// steps.cpp: reading, trying and repeating the steps of a transaction.
#include "steps.hpp"

namespace sql {
namespace {

using Refused = raftcs_sm::Sqlite::Refused;

constexpr uint32_t kStepsOfOneMax = 65'536;

std::optional<int64_t> number_or_nil(Unpacker* in, const char* what) {
  const Item item = in->next();
  if (item.kind == Kind::nil) return std::nullopt;
  if (item.kind != Kind::integer) throw Malformed(std::string(what) + " is expected here");
  return item.integer;
}

Seen read_seen(Unpacker* in) {
  const Item all = in->next();
  if (all.kind == Kind::nil) return {};
  Seen seen;
  seen.is_new = false;
  if (all.kind != Kind::array || all.count == 2 || all.count == 4 || all.count > 5)
    throw Malformed("what was seen is [], [code] or [rows, end, digest, last_id, changes]");
  if (all.count == 1) seen.code = in->next(Kind::integer, "a result code").integer;
  if (all.count < 3) return seen;
  seen.rows = in->next(Kind::integer, "a number of rows").integer;
  seen.end = in->next(Kind::integer, "true or false").integer != 0;
  seen.digest = in->next(Kind::blob, "a digest").bytes;
  if (seen.digest.size() != 8 || seen.rows < 0) throw Malformed("a digest has 8 bytes");
  if (all.count < 5) return seen;
  seen.last_id = number_or_nil(in, "the number of a row");
  seen.changes = number_or_nil(in, "a number of changes");
  return seen;
}

// Returns the SQL that gives a new row the id that the client has seen. Nullopt: that id is taken.
std::optional<std::string> with_its_number(Engine& engine, const Step& step,
                                           const Program* program) {
  const int64_t last_before = sqlite3_last_insert_rowid(engine.db().c());
  engine.set_row_number(std::nullopt);
  if (step.first_id) {
    // If those ids are taken, the rows get others: a conflict only if the program has read them.
    engine.ids().pin(step.sql, *step.first_id);
    return std::string(step.sql);
  }
  std::optional<NumberedInsert> insert;
  if (step.seen.last_id) insert = numbered(engine, step.sql);
  if (!insert) return std::string(step.sql);
  const int64_t number = *step.seen.last_id;
  if (number == insert->ambiguous_number) return std::string(step.sql);
  if (has_row(engine, insert->table, number) || !claim_number(engine, insert->table, number)) {
    // The trial inserted no row, as with ON CONFLICT, so the id belongs to an earlier row.
    if (number == last_before) return std::string(step.sql);
    return std::nullopt;
  }
  engine.set_row_number(number);
  if (program != nullptr) program->numbers->hold(engine, insert->table, *program, number);
  return insert->sql;
}

// Whether the result is still what the client has read. Rows that it has not read are ignored.
bool is_same(Engine& engine, const Step& step, const Program* program) {
  const Seen& seen = step.seen;
  int64_t rows = 0;
  std::optional<Digest> digest;
  Packer packed;
  std::optional<Unpacker> parameters = step.parameters;
  const std::optional<std::string> sql = with_its_number(engine, step, program);
  if (!sql) return false;
  const Prepared& one =
      engine.run(*sql, parameters ? &*parameters : nullptr, [&](const Prepared& running) {
        if (!digest) digest.emplace(running);
        if (rows++ < seen.rows) {
          packed.clear();
          // No program has read a larger row, so the digest differs without it, too.
          if (least_row_bytes(running) <= kResultBytesMax) pack_row(running, &packed);
          digest->add(packed.str());
        }
        return !running.reads || rows < seen.rows + (seen.end ? 1 : 0);
      });
  if (!digest) digest.emplace(one);
  return (seen.digest.empty() || (digest->bytes() == seen.digest && rows >= seen.rows &&
                                  (!seen.end || rows == seen.rows))) &&
         seen.changes.value_or(engine.changes()) == engine.changes() &&
         seen.last_id.value_or(0) ==
             (seen.last_id ? sqlite3_last_insert_rowid(engine.db().c()) : 0);
}

}  // namespace

std::vector<Step> read_steps(Unpacker* in, uint32_t apply_version) {
  const uint32_t count = in->next(Kind::array, "an array of steps").count;
  if (count > kStepsOfOneMax) throw Malformed("there are more than 65536 steps");
  std::vector<Step> steps(count);
  std::string_view last;
  for (Step& step : steps) {
    const uint32_t fields = in->next(Kind::array, "a step").count;
    if (fields < 1 || fields > (apply_version >= kReservationsFrom ? 6 : 5))
      throw Malformed("a step is [sql, parameters, time_ms, seed, seen]");
    last = step.sql = read_sql(in, last);
    if (fields > 1) {
      step.parameters = *in;
      in->skip();
    }
    if (fields > 2) step.time_ms = number_or_nil(in, "the time of a step");
    if (fields > 3) step.seed = number_or_nil(in, "the seed of a step");
    if (fields > 4) step.seen = read_seen(in);
    if (fields > 5) step.first_id = number_or_nil(in, "a row id");
  }
  return steps;
}

void set_time_and_seed(Engine& engine, const Step& step) {
  if (step.time_ms) engine.db().set_time(*step.time_ms);
  if (step.seed) engine.seed_step(step.name, step.time_ms.value_or(0), *step.seed);
}

void repeat(Engine& engine, const Step& step, int64_t at, const Program* program) {
  set_time_and_seed(engine, step);
  try {
    if (is_same(engine, step, program) && !step.seen.code) return;
  } catch (const Refused& now) {
    if (engine.is_over()) throw;
    if (step.seen.code == now.code()) return;
    // Report a new constraint violation as such, not as a conflict: applications handle those.
    const bool is_constraint = (now.code() & 0xff) == SQLITE_CONSTRAINT;
    if (!step.seen.code && (is_constraint || step.seen.digest.empty())) throw;
  }
  throw refusal(kConflict, at);
}

void try_new(Engine& engine, const Step& step, const Program& program, size_t bytes_max,
             Packer* out) {
  set_time_and_seed(engine, step);
  engine.set_row_number(std::nullopt);
  // Under the write lock nobody else adds rows, so SQLite's own numbers hold.
  const bool has_ids =
      (step.first_id && engine.ids().pin(step.sql, *step.first_id)) || program.has_write_lock;
  std::optional<IdAllocator::Ids> ids;
  if (!has_ids && program.reserves_ids) ids = engine.ids().choose(step.sql, program.last_change);
  const auto insert = has_ids || ids ? std::nullopt : numbered(engine, step.sql);
  if (insert) engine.set_row_number(program.numbers->next(engine, *insert, program));
  const size_t head_at = out->size();
  out->array(2);
  std::string digests;
  std::optional<Unpacker> parameters = step.parameters;
  add_result(engine, insert ? insert->sql : step.sql, parameters ? &*parameters : nullptr,
             bytes_max, out, &digests);
  out->blob(digests);
  if (!ids || !engine.ids().has_rows(*ids)) return;
  out->set(head_at, '\x93');
  out->array(4);
  out->text(ids->table);
  out->integer(ids->first);
  out->integer(ids->count);
  ids->is_reserved ? out->nil() : out->integer(program.last_change);
}

PartFrom read_part_from(Unpacker* in, size_t steps) {
  if (in->next(Kind::array, "[step, row, digest]").count != 3)
    throw Malformed("[step, row, digest] is expected here");
  const int64_t step = in->next(Kind::integer, "the number of a step").integer;
  const int64_t row = in->next(Kind::integer, "the number of a row").integer;
  const std::string_view digest = in->next(Kind::blob, "a digest").bytes;
  if (step < 0 || static_cast<size_t>(step) >= steps) throw Malformed("there is no such step");
  if (row < 0 || digest.size() != (row == 0 ? 0 : 8))
    throw Malformed("a digest has 8 bytes, and none before the first row");
  return {static_cast<size_t>(step), row, digest};
}

void try_part(Engine& engine, const Step& step, const PartFrom& from, Packer* out) {
  set_time_and_seed(engine, step);
  out->array(2);
  const size_t result_at = out->size();
  size_t count_at = 0;
  int64_t row = 0;
  bool is_cut = false;
  std::optional<Digest> digest;
  std::string digests;
  Packer skipped;
  const auto begin = [&](const Prepared& one) {
    if (!digest) digest.emplace(one);
    digests = digest->bytes();
    if (row != from.row || (row > 0 && digests != from.digest))
      throw refusal(kConflict, static_cast<int64_t>(from.step));
    add_head(one, out);
    count_at = out->open_array();
  };
  std::optional<Unpacker> parameters = step.parameters;
  const Prepared& one =
      engine.run(step.sql, parameters ? &*parameters : nullptr, [&](const Prepared& running) {
        if (!running.reads) throw Malformed("only what reads comes in parts");
        if (!digest) digest.emplace(running);
        if (row == from.row) begin(running);
        is_cut = row > from.row && out->size() + digests.size() > kResultPartBytes;
        if (is_cut) return false;
        skipped.clear();
        Packer* const to = row++ < from.row ? &skipped : out;
        const size_t row_at = to->size();
        check_size(least_row_bytes(running), kResultBytesMax);
        pack_row(running, to);
        digest->add(std::string_view(to->str()).substr(row_at));
        if (to == out) digests += digest->bytes();
        check_size(out->size() + digests.size(), kResultBytesMax);
        return true;
      });
  if (!one.reads) throw Malformed("only what reads comes in parts");
  if (digests.empty()) begin(one);
  out->resize(count_at, static_cast<size_t>(row - from.row));
  out->integer(0);
  out->integer(sqlite3_last_insert_rowid(engine.db().c()));
  engine.counts().note_result();
  if (is_cut) {
    out->set(result_at, '\x95');
    out->array(1);
    out->integer(row);
  }
  out->blob(digests);
}

}  // namespace sql
