// import_sending.cpp: see import_sending.hpp.
#include "cli/sql/import_sending.hpp"

#include <cstdio>
#include <vector>

#include "cli/sql/import_progress.hpp"
#include "cli/sql/sql_batches.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

[[noreturn]] void fail_import(const Failure& failure, const ImportSource& source, size_t begun) {
  const auto* refusal = dynamic_cast<const SqlRefusal*>(&failure);
  std::string text = failure.what();
  if (refusal != nullptr && refusal->statement() < source.count)
    text = source.place(refusal->statement()) + ": " + text;
  if (failure.exit_code() == kUnknown)
    text += ". Repeat the command to check and resume the import";
  else if (begun == 0)
    text += ". Nothing was imported";
  else
    text +=
        ". Everything before " + source.place(begun) + " is imported; repeat the command to resume";
  throw Failure(failure.exit_code(), text);
}

}  // namespace

void print_import_note(const std::string& note) {
  if (!note.empty()) std::fprintf(stderr, "raftcs: %s\n", escape_controls(note).c_str());
}

void send_import(SqlService& service, const ImportSource& source) {
  const auto meaning = [&](size_t i, bool first) {
    return source.meaning ? source.meaning(i) : source.statement(i, first);
  };
  ImportProgress progress(source.into, meaning, source.unread, source.count);
  const size_t begin = progress.find_begin(service);
  if (begin == 0 && source.check) source.check();
  if (source.on_done) source.on_done(0, begin);
  if (begin == source.count)
    print_import_note("an interrupted import had already imported everything");
  else if (begin > 0)
    print_import_note("resuming at " + source.place(begin) + ", where this import was interrupted");
  SqlBatches batches(service);
  try {
    Progress bar("importing", source.count);
    int64_t last_id = source.keeps_last_id && begin > 0 ? progress.saved_last_id(service) : 0;
    SqlBatches::Source all{
        source.statement,
        [&](size_t first, const std::vector<SqlResult>& results) {
          if (source.on_done) source.on_done(first, first + results.size());
          last_id = results.back().last_id;
          bar.update(first + results.size());
        },
        [&](size_t first, size_t end) {
          std::vector<std::string> notes = progress.notes_for(first, end);
          // This must follow the progress notes, because their INSERT changes the last rowid.
          if (source.keeps_last_id)
            notes.push_back(pack_sql("pragma last_insert_rowid = " + std::to_string(last_id)));
          return notes;
        },
        source.shorten};
    if (source.keeps_last_id) all.after = progress.save_last_id();
    batches.send(all, begin, source.count);
  } catch (const Failure& failure) {
    fail_import(failure, source, batches.begun());
  }
  try {
    progress.finish(service);
  } catch (const Failure& failure) {
    throw Failure(
        failure.exit_code(),
        std::string(failure.what()) + ". Everything is imported; repeat the command to clean up");
  }
}

}  // namespace tools
