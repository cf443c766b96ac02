# If a JDK is installed, builds the Java binding's jar, with its native code and the library inside.
#
# Makes the target raftcs_java, and sets RAFTCS_JAR and RAFTCS_JDK for the tests.
find_program(RAFTCS_JAVAC javac)
set(jdk "")
set(jdk_version 0)
if(RAFTCS_JAVAC)
  get_filename_component(jdk ${RAFTCS_JAVAC} REALPATH)
  get_filename_component(jdk ${jdk}/../.. ABSOLUTE)
  execute_process(COMMAND ${RAFTCS_JAVAC} -version OUTPUT_VARIABLE jdk_version ERROR_QUIET)
  string(REGEX REPLACE "^javac ([0-9]+).*" "\\1" jdk_version "${jdk_version}")
endif()
if(NOT EXISTS "${jdk}/include/jni.h" OR jdk_version VERSION_LESS 17 OR NOT TARGET raftcs
   OR RAFTCS_SANITIZE)
  return()
endif()
set(RAFTCS_JDK ${jdk})
set(RAFTCS_JAR ${PROJECT_BINARY_DIR}/raftcs.jar)
set(java_source ${PROJECT_SOURCE_DIR}/bindings/java)
file(GLOB_RECURSE java_sources CONFIGURE_DEPENDS ${java_source}/src/*.java ${java_source}/native/*
  ${java_source}/resources/*)
add_custom_command(OUTPUT ${RAFTCS_JAR} VERBATIM COMMENT "Making raftcs.jar"
  COMMAND ${CMAKE_COMMAND} -E env JAVA_HOME=${RAFTCS_JDK} CC=${CMAKE_C_COMPILER}
    RAFTCS_STRICT=$<BOOL:${RAFTCS_WERROR}>
    ${java_source}/build.sh ${RAFTCS_JAR} $<TARGET_FILE:raftcs>
  DEPENDS raftcs ${java_source}/build.sh ${java_sources} ${PROJECT_SOURCE_DIR}/include/raftcs.h
    ${PROJECT_SOURCE_DIR}/include/raftcs_sql.h ${PROJECT_SOURCE_DIR}/include/raftcs_status.h)
add_custom_target(raftcs_java ALL DEPENDS ${RAFTCS_JAR})
if(RAFTCS_INSTALL)
  install(FILES ${RAFTCS_JAR} DESTINATION ${CMAKE_INSTALL_DATADIR}/java COMPONENT java OPTIONAL)
endif()
