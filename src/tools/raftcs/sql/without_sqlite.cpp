// without_sqlite.cpp: stubs that report that this build has no SQLite.
#ifdef RAFTCS_WITHOUT_SQLITE
#include "raftcs/sql/sqlite_import.hpp"

namespace tools {

int import_sqlite(const Context&, SqlService& service, const std::string& path) {
  throw Failure(kUsage, "this raftcs was built without SQLite, so it cannot read " + path +
                            ". Instead: sqlite3 FILE .dump | raftcs sql -s " + service.name() +
                            " import -");
}

}  // namespace tools
#endif
