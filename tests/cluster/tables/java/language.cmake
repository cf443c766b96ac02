# Table services in Java.
if(NOT TARGET bindings_java_cases)
  rcs_skip(tables_java "needs a JDK of Java 17 or later")
  return()
endif()
set(java_out ${CMAKE_CURRENT_BINARY_DIR}/java)
file(GLOB java_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/*.java)
list(APPEND java_files ${PROJECT_SOURCE_DIR}/tests/bindings/java/Tests.java)
add_custom_command(OUTPUT ${java_out}.stamp DEPENDS raftcs_java ${RAFTCS_JAR} ${java_files} VERBATIM
  COMMAND ${RAFTCS_JDK}/bin/javac ${RAFTCS_JAVAC_WARNINGS} --release 17 -cp ${RAFTCS_JAR}
    -d ${java_out} ${java_files}
  COMMAND ${CMAKE_COMMAND} -E touch ${java_out}.stamp)
add_custom_target(tables_java ALL DEPENDS ${java_out}.stamp)
# The bank crashes on purpose, and must leave no report behind.
set(java_command ${RAFTCS_JDK}/bin/java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData
  -XX:+SuppressFatalErrorMessage -XX:-CreateCoredumpOnCrash -cp ${RAFTCS_JAR}:${java_out})
list(JOIN java_command "' '" java_line)
foreach(name bank_1 bank_2 jobs_1 jobs_2 ordinary owners tasks values)
  rcs_tables_program(java_${name} "'${java_line}' Main ${name}")
endforeach()
rcs_tables_program(java_jobs_client "'${java_line}' JobsClient")

find_program(RAFTCS_MAVEN mvn)
set(java_tests languages/bank programs/compiled_programs languages/jobs languages/tasks
  languages/values languages/subscriptions languages/session_reads programs/project)
foreach(package plugins/maven-compiler-plugin plugins/maven-resources-plugin
                plugins/maven-jar-plugin plugins/maven-assembly-plugin surefire/surefire-junit4)
  if(NOT RAFTCS_MAVEN OR NOT EXISTS /usr/share/maven-repo/org/apache/maven/${package})
    list(REMOVE_ITEM java_tests programs/project)
  endif()
endforeach()
if(NOT programs/project IN_LIST java_tests)
  rcs_skip(tables_project_java "needs maven, its plugins and junit4: see scripts/deps.sh")
endif()
foreach(path ${java_tests})
  rcs_tables_test(${path} java)
  get_filename_component(test ${path} NAME)
  set_property(TEST tables_${test}_java APPEND PROPERTY LABELS full)
endforeach()

foreach(class HarnessTest IdiomsTest EmbeddedTest NegativeSessionTest RedeploymentTest)
  add_test(NAME tables_java_${class} COMMAND ${java_command} -Xcheck:jni ${class})
  set_tests_properties(tables_java_${class} PROPERTIES TIMEOUT 600 LABELS full
    FAIL_REGULAR_EXPRESSION "WARNING in native method" ENVIRONMENT
    "RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>;RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR}")
endforeach()
set_property(TEST tables_java_IdiomsTest APPEND PROPERTY ENVIRONMENT
  RAFTCS_IDIOMS=${PROJECT_SOURCE_DIR}/tests/cluster/tables/idioms.txt)
# A dozen JVMs start within the default deadline of a call.
set_tests_properties(tables_project_java PROPERTIES PROCESSORS 4)
