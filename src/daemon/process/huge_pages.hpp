// huge_pages.hpp: a program that holds state gets huge pages when it has grown (huge_pages.cpp).
#pragma once

namespace tools {

// Starts a thread that opens files. Requires: the program has closed the descriptors that it does
// not want, and has its standard streams. Else the thread would read and close those of others.
#ifndef RAFTCS_WITHOUT_JEMALLOC
void allow_huge_pages_when_large();
#else
inline void allow_huge_pages_when_large() {}
#endif

}  // namespace tools
