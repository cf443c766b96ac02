# The mutants need a separate build (scripts/mutants.sh). This test only checks that run.py, the
# sources and README.md name the same bugs.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME mutants_table
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py --table)
# If the build has the mutants, as the address sanitizer's in scripts/test.sh does, run three of
# them against their direct tests. This checks both those tests and run.py.
if(RAFTCS_MUTANTS)
  add_test(NAME mutants_smoke
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${PROJECT_BINARY_DIR}
                   --only EL-03,CM-01,PS-02 --no-explore --no-sim)
  set_tests_properties(mutants_smoke PROPERTIES LABELS mutants_smoke TIMEOUT 600)
endif()
