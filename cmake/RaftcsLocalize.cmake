# A script that makes every definition in OBJECT local, except the C API. It takes CXX, AR, NM and
# OBJCOPY, and RUNTIME from RaftcsRuntime.cmake.
set(work ${OBJECT}.work)
file(REMOVE_RECURSE ${work})
file(MAKE_DIRECTORY ${work})
set(in_work WORKING_DIRECTORY ${work} COMMAND_ERROR_IS_FATAL ANY)

# Adds the functions that Debian's runtime lacks, so that Debian's compiler can link the object. A
# partial link cannot take a shared library, so the map of a trial link names them.
set(members "")
if(RUNTIME)
  separate_arguments(RUNTIME UNIX_COMMAND "${RUNTIME}")
  execute_process(COMMAND ${CXX} -shared -s -o trial.so -Wl,-Map=map ${OBJECT} ${RUNTIME} ${in_work})
  set(member "^(/.*/lib(stdc[+][+]|gcc)[.]a)[(]([^)]+)[)]")
  file(STRINGS ${work}/map lines REGEX ${member})
  foreach(line ${lines})
    string(REGEX MATCH ${member} line "${line}")
    execute_process(COMMAND ${AR} x ${CMAKE_MATCH_1} ${CMAKE_MATCH_3} ${in_work})
    list(APPEND members ${CMAKE_MATCH_3})
  endforeach()
endif()
execute_process(COMMAND ${CXX} -r -nostdlib -Wl,--force-group-allocation -o joined ${OBJECT}
  ${members} ${in_work})
file(RENAME ${work}/joined ${OBJECT})
file(REMOVE_RECURSE ${work})

# objcopy localizes GCC's unique symbols only once they are weak. References must stay strong: for
# weak ones the linker drops a library or skips an archive, and the calls then jump to address 0.
execute_process(COMMAND ${NM} --portability --extern-only --defined-only ${OBJECT}
  OUTPUT_VARIABLE symbols COMMAND_ERROR_IS_FATAL ANY)
string(REGEX MATCHALL "\n[^ \n]+ u " unique "\n${symbols}")
if(unique)
  list(TRANSFORM unique REPLACE " u $" "")
  file(WRITE ${OBJECT}.unique ${unique} "\n")
  execute_process(COMMAND ${OBJCOPY} --weaken-symbols=${OBJECT}.unique ${OBJECT}
    COMMAND_ERROR_IS_FATAL ANY)
endif()
execute_process(COMMAND ${OBJCOPY} --wildcard --keep-global-symbol=raftcs_* ${OBJCOPY_FLAGS} ${OBJECT}
  COMMAND_ERROR_IS_FATAL ANY)
