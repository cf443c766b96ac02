// sqlite_randomness.cpp: replaces SQLite's random number generator, which is per process and
// differs between members. The linker keeps this definition (CMakeLists.txt).
//
// random() and randomblob() are unaffected: they come from raftcs_sqlite.hpp. But SQLite itself
// randomizes the sixth duplicate column name, and newer versions also the prefix of fts5_locale().
// Both reach replies and tables. The output variables are already initialized, so if they are left
// unchanged, SQLite keeps counting: a:4, a:5, a:6.
#include <sqlite3.h>

void sqlite3_randomness(int /*size*/, void* /*bytes*/) {}
