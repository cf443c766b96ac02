// no_draws.cpp: takes the place of SQLite's generator of random numbers, which belongs to the
// process and gives other numbers on each member. The linker keeps this one (CMakeLists.txt).
//
// random() and randomblob() are not concerned: they are those of raftcs_sqlite.hpp. But SQLite
// itself draws a name for the sixth column that is called like others, and newer versions draw the
// bytes that fts5_locale() begins with. Both get into replies and tables. It draws into variables
// that have a value, so if these stay as they are, it counts on: a:4, a:5, a:6.
#include <sqlite3.h>

void sqlite3_randomness(int /*size*/, void* /*bytes*/) {}
