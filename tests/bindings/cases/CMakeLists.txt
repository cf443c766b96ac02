# One small runner per language runs the shared cases against real servers. A language whose tools
# are missing is reported as skipped.
set(bindings ${PROJECT_SOURCE_DIR}/bindings)
set(out ${CMAKE_CURRENT_BINARY_DIR})

add_library(raftcs_old_library SHARED ../standin/old_library.c)
target_include_directories(raftcs_old_library PRIVATE ${PROJECT_SOURCE_DIR}/include)
target_compile_definitions(raftcs_old_library PRIVATE RAFTCS_BUILDING)

# rcs_cases(LANGUAGE COMMAND...): registers the tests for the runner that COMMAND starts.
function(rcs_cases language)
  add_test(NAME bindings.${language}.cases
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/run_cases.py ${ARGN})
  set(environment ${cluster_environment} RAFTCS_CASES_LIBRARY=$<TARGET_FILE:raftcs>
      RAFTCS_CASES_STANDIN=$<TARGET_FILE:raftcs_standin> ${python_path}
      PYTHONDONTWRITEBYTECODE=1)
  add_test(NAME bindings.${language}.old_library COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/test_old_library.py $<TARGET_FILE:raftcs_old_library> ${ARGN})
  set_tests_properties(bindings.${language}.cases bindings.${language}.old_library
                       PROPERTIES TIMEOUT 600 ENVIRONMENT "${environment}")
  if(TARGET sql AND NOT language MATCHES "cpp|python")  # bindings.python.sql_differential has both
    add_test(NAME bindings.${language}.sql_differential COMMAND Python3::Interpreter
      ${CMAKE_CURRENT_SOURCE_DIR}/../python/test_sql_differential.py --runner ${ARGN})
    set_tests_properties(bindings.${language}.sql_differential PROPERTIES TIMEOUT 600
                         ENVIRONMENT "${environment};RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>")
  endif()
endfunction()

# rcs_runner(LANGUAGE PROGRAM SOURCES COMMAND...): builds a runner with the language's own tool.
# rcs_language_test(LANGUAGE FOLDER COMMAND...): runs the language's own tests on the mock library.
function(rcs_language_test language folder)
  add_test(NAME bindings.${language}.standin WORKING_DIRECTORY ${folder} COMMAND ${ARGN})
  set(environment RAFTCS_LIBRARY=$<TARGET_FILE:raftcs_standin> PKG_CONFIG_PATH=${out}/pkgconfig
      LD_LIBRARY_PATH=$<TARGET_FILE_DIR:raftcs_standin> GOCACHE=${out}/go GOFLAGS=-mod=mod)
  set_tests_properties(bindings.${language}.standin PROPERTIES TIMEOUT 600
                       ENVIRONMENT "${environment}")
endfunction()

function(rcs_runner language program sources)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS ${sources})
  add_custom_command(OUTPUT ${program} DEPENDS raftcs ${files} VERBATIM
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/${language}
    COMMAND ${CMAKE_COMMAND} -E env PKG_CONFIG_PATH=${out}/pkgconfig ${ARGN}
    COMMAND ${CMAKE_COMMAND} -E touch ${program})  # a tool may skip an unchanged output
  add_custom_target(bindings_${language}_cases ALL DEPENDS ${program})
  rcs_cases(${language} ${program})
endfunction()

# Describes the library in the build folder, for tools that use pkg-config.
file(GENERATE OUTPUT ${out}/pkgconfig/raftcs.pc CONTENT "Name: raftcs
Description: Replicated state machines as a service
Version: ${PROJECT_VERSION}
Libs: -L$<TARGET_FILE_DIR:raftcs> -lraftcs
Cflags: -I${PROJECT_SOURCE_DIR}/include
")

rcs_binding_program(bindings_cpp_cases runner.cpp raftcs)
set_target_properties(bindings_cpp_cases PROPERTIES SKIP_BUILD_RPATH ON)  # run_cases.py chooses it
rcs_cases(cpp $<TARGET_FILE:bindings_cpp_cases>)
rcs_cases(python ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/runner.py)
add_test(NAME bindings.python.asyncio COMMAND Python3::Interpreter
  ${cluster_program} 1
  ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/test_asyncio.py)
set_tests_properties(bindings.python.asyncio PROPERTIES TIMEOUT 600 ENVIRONMENT
  "${cluster_environment};RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>;${python_path}")

find_program(RAFTCS_NODE node)
find_program(RAFTCS_GO go)
find_program(RAFTCS_CARGO cargo)
if(RAFTCS_NODE)
  execute_process(COMMAND ${RAFTCS_NODE} ${bindings}/node/build.js --check
                  RESULT_VARIABLE node_lacks)
endif()
if(RAFTCS_NODE AND NOT node_lacks)
  set(addon ${bindings}/node/build/raftcs.node)
  file(GLOB addon_sources CONFIGURE_DEPENDS ${bindings}/node/addon/*.[ch]
    ${PROJECT_SOURCE_DIR}/include/*.h ${PROJECT_SOURCE_DIR}/include/raftcs_detail/*.h)
  add_custom_command(OUTPUT ${addon} VERBATIM COMMAND ${RAFTCS_NODE} ${bindings}/node/build.js
    DEPENDS ${bindings}/node/build.js ${addon_sources})
  add_custom_target(bindings_node_cases ALL DEPENDS ${addon})
  rcs_cases(node ${RAFTCS_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/runner.js)
  rcs_language_test(node ${CMAKE_CURRENT_SOURCE_DIR}/../node ${RAFTCS_NODE} --test)
  add_test(NAME bindings.node.takeover COMMAND ${Python3_EXECUTABLE}
    ${CMAKE_CURRENT_SOURCE_DIR}/../node/takeover.py)
  set_tests_properties(bindings.node.takeover PROPERTIES TIMEOUT 600
    ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  set(parts locks untaken watchers)
  if(TARGET sql)
    list(APPEND parts sql)
  endif()
  foreach(name ${parts})
    add_test(NAME bindings.node.${name} COMMAND ${Python3_EXECUTABLE}
      ${cluster_program} 1
      ${RAFTCS_NODE} --test ${CMAKE_CURRENT_SOURCE_DIR}/../node/${name}_cluster.js)
    set_tests_properties(bindings.node.${name} PROPERTIES TIMEOUT 600
      ENVIRONMENT "${cluster_environment};RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>")
  endforeach()
else()
  rcs_skip(bindings.node "needs Node.js 26 with its headers")
endif()
if(TARGET raftcs_java)
  set(here ${CMAKE_CURRENT_SOURCE_DIR})
  file(GLOB sources CONFIGURE_DEPENDS ${here}/java/*.java ${here}/../java/*.java)
  add_custom_command(OUTPUT ${out}/java.stamp DEPENDS raftcs_java ${RAFTCS_JAR} ${sources} VERBATIM
    COMMAND ${RAFTCS_JDK}/bin/javac ${RAFTCS_JAVAC_WARNINGS} --release 17 -cp ${RAFTCS_JAR}
      -d ${out}/java ${sources}
    COMMAND ${CMAKE_COMMAND} -E touch ${out}/java.stamp)
  add_custom_target(bindings_java_cases ALL DEPENDS ${out}/java.stamp)
  # These tests run for only seconds, so the JVM's optimising compiler would cost more than it
  # saves.
  set(java ${RAFTCS_JDK}/bin/java -Xcheck:jni -XX:+UseSerialGC -XX:TieredStopAtLevel=1
    -cp ${RAFTCS_JAR}:${out}/java)
  rcs_cases(java ${java} Runner)
  rcs_language_test(java ${out} ${java} StandinTest)
  # rcs_java_test(NAME CLASS): runs a test class against a real server.
  function(rcs_java_test name class)
    add_test(NAME bindings.java.${name} COMMAND ${Python3_EXECUTABLE} ${cluster_program} 1
      ${java} ${class})
    set_tests_properties(bindings.java.${name} PROPERTIES TIMEOUT 600
      ENVIRONMENT "${cluster_environment};RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>")
  endfunction()
  rcs_java_test(cluster ClusterTest)
  if(TARGET sql)
    rcs_java_test(jdbc JdbcTest)
  endif()
else()
  rcs_skip(bindings.java "needs a JDK of Java 17 or later")
endif()
if(RAFTCS_GO)
  rcs_runner(go ${out}/cases-go "${bindings}/go/*.go;${CMAKE_CURRENT_SOURCE_DIR}/go/*.go"
    GOCACHE=${out}/go GOPROXY=off GOFLAGS=-mod=mod ${RAFTCS_GO} build -o ${out}/cases-go .)
  rcs_language_test(go ${bindings}/go ${RAFTCS_GO} test -count=1 ./...)
  if(TARGET sql)
    add_test(NAME bindings.go.sql WORKING_DIRECTORY ${bindings}/go
      COMMAND ${Python3_EXECUTABLE} ${cluster_program} 1
        ${RAFTCS_GO} test -count=1 -tags cluster -run TestCluster ./sqldriver)
    set(environment ${cluster_environment} PKG_CONFIG_PATH=${out}/pkgconfig
        LD_LIBRARY_PATH=$<TARGET_FILE_DIR:raftcs> GOCACHE=${out}/go GOFLAGS=-mod=mod)
    set_tests_properties(bindings.go.sql PROPERTIES TIMEOUT 600 ENVIRONMENT "${environment}")
  endif()
else()
  rcs_skip(bindings.go "needs golang-go")
endif()
if(RAFTCS_CARGO)
  rcs_runner(rust ${out}/rust/release/cases
    "${bindings}/rust/src/*.rs;${CMAKE_CURRENT_SOURCE_DIR}/rust/src/*.rs"
    ${RAFTCS_CARGO} build --quiet --release --offline --locked --target-dir ${out}/rust)
  rcs_language_test(rust ${bindings}/rust
                    ${RAFTCS_CARGO} test --quiet --offline --locked --target-dir ${out}/rust)
else()
  rcs_skip(bindings.rust "needs cargo")
endif()
