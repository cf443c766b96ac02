# Writes OUT, a source file with the commit id of SOURCE. An enclosing repository is ignored,
# because the commit of unpacked sources is unknown.
set(commit "")
if(GIT AND EXISTS ${SOURCE}/.git)
  execute_process(COMMAND ${GIT} rev-parse --short=12 HEAD WORKING_DIRECTORY ${SOURCE}
    OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
file(WRITE ${OUT} "// Written by cmake/RaftcsCommit.cmake.
#include \"raftcs.h\"

const char* raftcs_version_commit(void) { return \"${commit}\"; }
")
