# Go, Node.js, Java and Rust, where tests/bindings found their tools. They share its build caches.
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(out ${CMAKE_CURRENT_BINARY_DIR})
set(seats ${PROJECT_SOURCE_DIR}/examples/seats)
set(cases ${PROJECT_BINARY_DIR}/tests/bindings/cases)

# Takes three shell commands, and writes the scripts that languages.py runs.
function(rcs_typed_language language seats_command probe_command driver_command)
  foreach(program seats probe driver)
    file(GENERATE OUTPUT ${out}/${language}_${program} CONTENT "#!/bin/sh
export LD_LIBRARY_PATH='$<TARGET_FILE_DIR:raftcs>' RAFTCS_LIBRARY='$<TARGET_FILE:raftcs>'
exec ${${program}_command} \"$@\"
" FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
  endforeach()
  foreach(test convention cluster embedded)
    rcs_typed_test(${test} ${language})
    set_property(TEST typed_${test}_${language} APPEND PROPERTY LABELS full)
  endforeach()
endfunction()

# rcs_typed_build(LANGUAGE DEPENDENCIES SOURCE_PATTERNS COMMAND...)
function(rcs_typed_build language dependencies patterns)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS ${patterns} ${here}/${language}/*)
  add_custom_command(OUTPUT ${out}/${language}.stamp DEPENDS ${dependencies} ${files} VERBATIM
    WORKING_DIRECTORY ${here}/${language}
    COMMAND ${CMAKE_COMMAND} -E env PKG_CONFIG_PATH=${cases}/pkgconfig ${ARGN}
    COMMAND ${CMAKE_COMMAND} -E touch ${out}/${language}.stamp)
  add_custom_target(typed_${language} ALL DEPENDS ${out}/${language}.stamp)
endfunction()

if(TARGET bindings_go_cases)
  rcs_typed_build(go raftcs "${PROJECT_SOURCE_DIR}/bindings/go/*.go;${seats}/*.go"
    GOCACHE=${cases}/go GOPROXY=off GOFLAGS=-mod=mod
    ${RAFTCS_GO} build -buildvcs=false -o ${out}/go/ . seats/plugin)
  rcs_typed_language(go "'${out}/go/plugin'" "'${out}/go/driver'" "'${out}/go/driver'")
endif()
if(TARGET bindings_node_cases)
  rcs_typed_language(node "'${RAFTCS_NODE}' '${seats}/seats.js'"
    "'${RAFTCS_NODE}' '${here}/node/probe.js'" "'${RAFTCS_NODE}' '${here}/node/driver.js'")
endif()
if(TARGET bindings_java_cases)
  rcs_typed_build(java "raftcs_java;${RAFTCS_JAR}" "${seats}/*.java"
    ${RAFTCS_JDK}/bin/javac ${RAFTCS_JAVAC_WARNINGS} --release 17 -cp ${RAFTCS_JAR} -d ${out}/java
    Driver.java Probe.java StateTest.java ${seats}/Seats.java)
  set(class_path ${RAFTCS_JAR}:${out}/java)
  set(java "'${RAFTCS_JDK}/bin/java' -Xcheck:jni -XX:+UseSerialGC -XX:TieredStopAtLevel=1")
  string(APPEND java " -XX:-UsePerfData -cp '${class_path}'")
  rcs_typed_language(java "${java} Seats" "${java} Probe" "${java} Driver")
  add_test(NAME typed_state_java
    COMMAND ${RAFTCS_JDK}/bin/java -cp ${class_path} org.raftcs.service.StateTest)
  set_tests_properties(typed_state_java PROPERTIES TIMEOUT 600 LABELS full)
endif()
if(TARGET bindings_rust_cases)
  rcs_typed_build(rust raftcs "${PROJECT_SOURCE_DIR}/bindings/rust/src/*.rs;${seats}/*.rs"
    ${RAFTCS_CARGO} build --quiet --release --offline --locked --target-dir ${cases}/rust)
  set(driver "'${cases}/rust/release/driver'")
  rcs_typed_language(rust "env SERVE_SEATS=1 ${driver}" "${driver}" "${driver}")
endif()
