# These tests install each binding outside the source tree with the language's own tool. A test is
# reported as skipped if that tool is missing.

# rcs_package(LANGUAGE TOOLS CONDITION...)
function(rcs_package language tools)
  if(NOT (${ARGN}))
    rcs_skip(bindings.${language}.package "needs ${tools}")
    return()
  endif()
  add_test(NAME bindings.${language}.package COMMAND ${packaging_python}
           ${CMAKE_CURRENT_SOURCE_DIR}/test_packages.py ${language} ${PROJECT_BINARY_DIR})
  set_tests_properties(bindings.${language}.package PROPERTIES TIMEOUT 600
                       ENVIRONMENT "${cluster_environment};PYTHONDONTWRITEBYTECODE=1")
endfunction()

find_program(RAFTCS_NPM npm)
# The system's Python may have the packaging modules even if the first Python in PATH does not.
set(packaging_python ${Python3_EXECUTABLE})
foreach(python ${Python3_EXECUTABLE} /usr/bin/python3)
  execute_process(COMMAND ${python} -c "import setuptools, wheel, pip"
                  RESULT_VARIABLE has_no_pip OUTPUT_QUIET ERROR_QUIET)
  if(NOT has_no_pip)
    set(packaging_python ${python})
    break()
  endif()
endforeach()
rcs_package(python "pip, setuptools and wheel" NOT has_no_pip)
rcs_package(node "Node.js 26 with its headers and npm" RAFTCS_NPM AND TARGET bindings_node_cases)
rcs_package(go golang-go RAFTCS_GO)
rcs_package(rust cargo RAFTCS_CARGO)
