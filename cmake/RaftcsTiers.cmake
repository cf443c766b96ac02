# Test tiers (docs/internals/testing.md). A test is in the default tier unless it has the label
# "full", which it normally gets from its directory.

# rcs_full_tier([EXCEPT TEST...]): only test.sh --full builds this directory and runs its tests.
# The exceptions run in the default tier, so they cannot use this directory's targets.
function(rcs_full_tier)
  cmake_parse_arguments(ARG "" "" "EXCEPT" ${ARGN})
  set_directory_properties(PROPERTIES RAFTCS_FULL_TIER ON RAFTCS_DEFAULT_TESTS "${ARG_EXCEPT}")
  cmake_language(DEFER CALL rcs_label_full_tier)
endfunction()

function(rcs_label_full_tier)
  get_directory_property(tests TESTS)
  get_directory_property(exceptions RAFTCS_DEFAULT_TESTS)
  list(REMOVE_ITEM tests ${exceptions})
  set_property(TEST ${tests} APPEND PROPERTY LABELS full)
endfunction()

# rcs_skip(NAME REASON): stands in for tests that cannot run here, so that the summary lists them.
function(rcs_skip name reason)
  add_test(NAME ${name} COMMAND ${CMAKE_COMMAND} -E echo "${reason}")
  set_tests_properties(${name} PROPERTIES SKIP_REGULAR_EXPRESSION ".")
endfunction()

# rcs_add_to_default_tier(DIRECTORY): makes the target default_tier build its C and C++ binaries.
function(rcs_add_to_default_tier directory)
  get_directory_property(is_full DIRECTORY ${directory} RAFTCS_FULL_TIER)
  if(is_full)
    return()
  endif()
  get_directory_property(targets DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
  list(REMOVE_ITEM targets raftcs-bench)
  foreach(target ${targets})
    get_target_property(type ${target} TYPE)
    get_target_property(excluded ${target} EXCLUDE_FROM_ALL)
    if(type MATCHES "EXECUTABLE|MODULE|SHARED" AND NOT excluded)
      add_dependencies(default_tier ${target})
    endif()
  endforeach()
  get_directory_property(children DIRECTORY ${directory} SUBDIRECTORIES)
  foreach(child ${children})
    rcs_add_to_default_tier(${child})
  endforeach()
endfunction()
