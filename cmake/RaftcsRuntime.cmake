# On Debian, everything is linked against Debian's own C++ runtime, which may be older than the
# compiler's. The library then loads into any program of that system, and the packages run there.
#
# The few functions that this runtime lacks come from the compiler's archives, and are hidden. A
# wholly static runtime would bypass the host's operator new.
# Sets RAFTCS_RUNTIME to these linker arguments, and RAFTCS_DEBIAN_RUNTIME to Debian's library.
set(RAFTCS_RUNTIME "")
find_program(RAFTCS_DPKG_QUERY dpkg-query)
if(NOT RAFTCS_DPKG_QUERY OR NOT CMAKE_LIBRARY_ARCHITECTURE OR CMAKE_CROSSCOMPILING
   OR RAFTCS_SANITIZE
   OR "${CMAKE_CXX_FLAGS} ${CMAKE_SHARED_LINKER_FLAGS}" MATCHES "-fsanitize=|-static|-stdlib=")
  return()
endif()

# Ask dpkg, because an installation of another compiler may redirect the link libstdc++.so.6.
execute_process(COMMAND ${RAFTCS_DPKG_QUERY} --search
  "*/${CMAKE_LIBRARY_ARCHITECTURE}/libstdc++.so.6.0.[3-9][0-9]"  # Debian 12 has 6.0.30
  OUTPUT_VARIABLE owned ERROR_QUIET)
if(NOT owned MATCHES "libstdc[+][+]6:[^ ]+ (/[^\n]+)")
  return()
endif()
set(RAFTCS_DEBIAN_RUNTIME ${CMAKE_MATCH_1})
set(runtime -nostdlib++ ${RAFTCS_DEBIAN_RUNTIME} -l:libstdc++.a -Wl,--exclude-libs,libstdc++.a
  -lgcc -lm)

# This fails without the archive, and for a compiler with a system root of its own.
include(CheckSourceCompiles)
block()
  set(CMAKE_REQUIRED_LIBRARIES ${runtime})
  check_source_compiles(CXX "int main() { delete new int; }" RAFTCS_LINKS_DEBIAN_RUNTIME)
endblock()
if(RAFTCS_LINKS_DEBIAN_RUNTIME)
  set(RAFTCS_RUNTIME ${runtime})
  list(JOIN runtime " " runtime)
  string(APPEND CMAKE_CXX_STANDARD_LIBRARIES " ${runtime}")  # the end of each link command
endif()
