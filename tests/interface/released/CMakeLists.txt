# Programs and plugins that were written for a release, built with the present headers. Not with
# sanitizers, whose runtime a plain program would not have loaded first.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
if(NOT TARGET raftcs-server OR NOT TARGET raftcs-cli OR NOT TARGET kv OR RAFTCS_SANITIZE)
  return()
endif()

function(rcs_released release)
  set(source ${CMAKE_CURRENT_SOURCE_DIR}/${release})
  set(out ${PROJECT_BINARY_DIR}/released/${release})
  set(program released_${release})
  # The upgrade step of 0.11 for a type whose new services must not get its highest version.
  foreach(name machine.c plugin.cpp)
    file(READ ${source}/${name} text)
    string(REPLACE "4, /* apply_version_max */" "3, /* apply_version_max */" text "${text}")
    string(REPLACE ".apply_version_max = 2" ".apply_version_max = 1" text "${text}")
    file(CONFIGURE OUTPUT ${out}/${name} CONTENT "${text}" @ONLY)
  endforeach()
  add_executable(${program} ${source}/program.c ${out}/machine.c)
  target_link_libraries(${program} PRIVATE $<TARGET_FILE:raftcs>)
  add_dependencies(${program} raftcs)
  set_target_properties(${program} PROPERTIES OUTPUT_NAME program RUNTIME_OUTPUT_DIRECTORY ${out}
    BUILD_RPATH $<TARGET_FILE_DIR:raftcs>)
  add_library(${program}_text MODULE ${out}/plugin.cpp)
  add_library(${program}_notes MODULE ${out}/machine.c)
  target_compile_definitions(${program}_notes PRIVATE "NOTES_ID=\"org.released.filed\"")
  set_target_properties(${program}_text PROPERTIES OUTPUT_NAME text)
  set_target_properties(${program}_notes PROPERTIES OUTPUT_NAME notes)
  set_target_properties(${program}_text ${program}_notes PROPERTIES PREFIX ""
    LIBRARY_OUTPUT_DIRECTORY ${out}/plugins)
  foreach(target ${program} ${program}_text ${program}_notes)
    target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR}/include ${source})
  endforeach()
endfunction()

file(GLOB releases RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS
  ${CMAKE_CURRENT_SOURCE_DIR}/*/program.c)
foreach(program ${releases})
  get_filename_component(release ${program} DIRECTORY)
  rcs_released(${release})
endforeach()

foreach(name programs frames)
  add_test(NAME released_${name}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
endforeach()
set_tests_properties(released_programs released_frames PROPERTIES TIMEOUT 600 COST 100 LABELS process
  ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>;PYTHONDONTWRITEBYTECODE=1")
