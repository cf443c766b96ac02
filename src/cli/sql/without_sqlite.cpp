// without_sqlite.cpp: stubs that report that this build has no SQLite.
#ifdef RAFTCS_WITHOUT_SQLITE
#include "cli/sql/sqlite_import.hpp"
#include "cli/sql/sqlite_salvage.hpp"
#include "cli/table/sqlite_copy.hpp"

namespace tools {

int import_sqlite(const Context&, SqlService& service, const std::string& path) {
  throw Failure(kUsage, "this raftcs was built without SQLite, so it cannot read " + path +
                            ". Instead: sqlite3 FILE .dump | raftcs sql -s " + service.name() +
                            " import -");
}

Salvaged salvage_sqlite(const std::string&, const std::vector<ByteRange>&, const std::string&) {
  throw Failure(kUsage, "this raftcs was built without SQLite, which --salvage needs");
}

int copy_tables(const Context&, const TableCopy&) {
  throw Failure(kUsage, "this raftcs was built without SQLite; use 'raftcs table export' instead");
}

}  // namespace tools
#endif
