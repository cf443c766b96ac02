# The reference plugin "sql": an SQLite database. SQLite is linked into it, so that all members of a
# cluster that have the same file of the plugin have the same version, and its generator of
# random numbers can be replaced.
find_library(RAFTCS_SQLITE_STATIC libsqlite3.a)
find_path(RAFTCS_SQLITE_INCLUDE sqlite3.h)
if(RAFTCS_SQLITE_STATIC AND RAFTCS_SQLITE_INCLUDE)
  include(CheckLibraryExists)
  set(CMAKE_REQUIRED_LIBRARIES ${CMAKE_DL_LIBS} m)
  check_library_exists(${RAFTCS_SQLITE_STATIC} sqlite3_preupdate_hook "" RAFTCS_SQLITE_HAS_HOOK)
  unset(CMAKE_REQUIRED_LIBRARIES)
  if(NOT RAFTCS_SQLITE_HAS_HOOK)
    message(STATUS "No plugin sql: build SQLite with -DSQLITE_ENABLE_PREUPDATE_HOOK for it")
  endif()
endif()
if(RAFTCS_SQLITE_HAS_HOOK)
  find_library(RAFTCS_MPFR mpfr)
  find_path(RAFTCS_MPFR_INCLUDE mpfr.h)
  if(NOT RAFTCS_MPFR OR NOT RAFTCS_MPFR_INCLUDE)
    message(FATAL_ERROR "The plugin sql needs MPFR 4: install libmpfr-dev, or run scripts/deps.sh")
  endif()
  add_library(sql_objects OBJECT sql.cpp child_rows.cpp dates.cpp digests.cpp effects.cpp engine.cpp
    functions.cpp held_pages.cpp history.cpp id_allocator.cpp insert_text.cpp limits.cpp
    local_files.cpp lock.cpp memory.cpp parts.cpp recorder.cpp regexp.cpp reservations.cpp
    results.cpp row_numbers.cpp service_commits.cpp service_trials.cpp shared_transaction.cpp
    skipped_ids.cpp sqlite_randomness.cpp steps.cpp trials.cpp tuning.cpp)
  rcs_unity(sql_objects)
  set_source_files_properties(regexp.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # another Step
  target_compile_definitions(sql_objects PRIVATE SQLITE_ENABLE_PREUPDATE_HOOK)  # for sqlite3.h
  set_target_properties(sql_objects PROPERTIES POSITION_INDEPENDENT_CODE ON
    CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
  target_include_directories(sql_objects PRIVATE
    $<TARGET_PROPERTY:raftcs::raftcs,INTERFACE_INCLUDE_DIRECTORIES>)
  target_include_directories(sql_objects SYSTEM PRIVATE ${RAFTCS_SQLITE_INCLUDE}
    ${RAFTCS_MPFR_INCLUDE})
  # Results must not depend on the processor (portable_math.hpp).
  target_sources(sql_objects PRIVATE fingerprint.cpp portable_math.cpp)
  target_compile_options(sql_objects PRIVATE -ffp-contract=off)
  set(wrapped_math acos acosh asin asinh atan atan2 atanh cos cosh exp log log10 log2 pow sin sinh
    tan tanh)
  list(TRANSFORM wrapped_math PREPEND -Wl,--wrap=)
  set(first_counts -Wl,--allow-multiple-definition)  # sqlite_randomness.cpp comes before SQLite

  # Odd versions from 3 on are left for this: they have the rules of the version before.
  set(RAFTCS_SQLITE_NEXT_FROM 15 CACHE STRING "the behaviour version that begins another SQLite")

  # sql_moving(NAME BEFORE NEXT): the plugin with two versions of SQLite (two_engines.cpp). Each is joined
  # with the plugin's objects to one, in which only the function sql_before or sql_next is global.
  function(sql_moving name)
    raftcs_add_plugin(${name} SHARED_RUNTIME two_engines.cpp)
    target_compile_definitions(${name} PRIVATE RAFTCS_SQLITE_NEXT_FROM=${RAFTCS_SQLITE_NEXT_FROM})
    foreach(which before next)
      list(POP_FRONT ARGN library)
      set(object ${CMAKE_CURRENT_BINARY_DIR}/${name}_${which}.o)
      add_custom_command(OUTPUT ${object}
        COMMAND ${CMAKE_CXX_COMPILER} -r -nostdlib -o ${object} $<TARGET_OBJECTS:sql_objects>
          -Wl,--force-group-allocation ${first_counts} ${wrapped_math} ${library}
        COMMAND ${CMAKE_OBJCOPY} --redefine-sym raftcs_plugin_entry_v1=sql_${which} ${object}
        COMMAND ${CMAKE_OBJCOPY} --wildcard --weaken-symbol=_Z* ${object}
        COMMAND ${CMAKE_OBJCOPY} --keep-global-symbol=sql_${which} ${object}
        DEPENDS sql_objects $<TARGET_OBJECTS:sql_objects> ${library}
        COMMENT "Joining the plugin sql and ${library}" COMMAND_EXPAND_LISTS VERBATIM)
      set_source_files_properties(${object} PROPERTIES EXTERNAL_OBJECT ON GENERATED ON)
      target_sources(${name} PRIVATE ${object})
    endforeach()
    target_link_libraries(${name} PRIVATE ${RAFTCS_MPFR} ${CMAKE_DL_LIBS} m)
  endfunction()

  set(RAFTCS_SQLITE_NEXT "" CACHE FILEPATH
    "another libsqlite3.a, for SQL services from behaviour version RAFTCS_SQLITE_NEXT_FROM on")
  if(RAFTCS_SQLITE_NEXT)
    sql_moving(sql ${RAFTCS_SQLITE_STATIC} ${RAFTCS_SQLITE_NEXT})
  else()
    raftcs_add_plugin(sql SHARED_RUNTIME $<TARGET_OBJECTS:sql_objects>)
    target_link_libraries(sql PRIVATE ${first_counts} ${wrapped_math} ${RAFTCS_SQLITE_STATIC}
      ${RAFTCS_MPFR} ${CMAKE_DL_LIBS} m)
  endif()
  set(RAFTCS_SQLITE_TESTED_NEXT "" CACHE FILEPATH
    "another libsqlite3.a for the tests of a move; without it they have the same one twice")
  if(NOT RAFTCS_SANITIZE)  # for tests
    set(RAFTCS_SQLITE_NEXT_FROM 15)  # whatever the cache has
    if(RAFTCS_SQLITE_TESTED_NEXT)
      sql_moving(sql_moving ${RAFTCS_SQLITE_STATIC} ${RAFTCS_SQLITE_TESTED_NEXT})
      raftcs_add_plugin(sql_next SHARED_RUNTIME $<TARGET_OBJECTS:sql_objects>)
      target_link_libraries(sql_next PRIVATE ${first_counts} ${wrapped_math}
        ${RAFTCS_SQLITE_TESTED_NEXT} ${RAFTCS_MPFR} ${CMAKE_DL_LIBS} m)
      set_target_properties(sql_next PROPERTIES
        LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-next)
    else()
      sql_moving(sql_moving ${RAFTCS_SQLITE_STATIC} ${RAFTCS_SQLITE_STATIC})
    endif()
    set_target_properties(sql_moving PROPERTIES EXCLUDE_FROM_ALL ON
      LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-moving)
  endif()
endif()
