# A script that makes every definition in OBJECT local, except the C API. It takes NM and OBJCOPY.
#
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
