# The stable surface: headers alone, exported names, constants and layouts.
foreach(pair "${CMAKE_C_COMPILER}|c99" "${CMAKE_CXX_COMPILER}|c++17" "${CMAKE_CXX_COMPILER}|c++20"
        "gcc|c99" "gcc|c23" "g++|c++17" "g++|c++20" "g++|c++23"
        "clang-22|c99" "clang++-22|c++17" "clang++-22|c++20")
  string(REPLACE "|" ";" parts ${pair})
  list(GET parts 0 compiler)
  list(GET parts 1 standard)
  get_filename_component(short ${compiler} NAME)
  find_program(RAFTCS_ABI_${short} ${compiler})
  if(TEST abi_header_${short}_${standard})
    continue()
  elseif(NOT RAFTCS_ABI_${short})
    rcs_skip(abi_header_${short}_${standard} "needs ${short}")
    continue()
  endif()
  set(language c++)
  if(standard MATCHES "^c[0-9]")
    set(language c)
  endif()
  add_test(NAME abi_header_${short}_${standard}
    COMMAND ${RAFTCS_ABI_${short}} -x ${language} -std=${standard} -Wall -Wextra -Wpedantic
            ${RAFTCS_WERROR_FLAG}
            -fsyntax-only -I${PROJECT_SOURCE_DIR}/include ${CMAKE_CURRENT_SOURCE_DIR}/header_alone.c)
  add_test(NAME abi_plugin_header_${short}_${standard}
    COMMAND ${RAFTCS_ABI_${short}} -x ${language} -std=${standard} -Wall -Wextra -Wpedantic
            ${RAFTCS_WERROR_FLAG}
            -fsyntax-only -DRAFTCS_ABI_PLUGIN_HEADER -I${PROJECT_SOURCE_DIR}/include
            ${CMAKE_CURRENT_SOURCE_DIR}/header_alone.c)
endforeach()

# Every users' header has the manual's standard. Only those of typed services may need C++20.
file(GLOB headers ${PROJECT_SOURCE_DIR}/include/*.h* ${PROJECT_SOURCE_DIR}/bindings/cpp/*.hpp)
if(NOT RAFTCS_SQLITE_INCLUDE)
  list(FILTER headers EXCLUDE REGEX "_sqlite[.]hpp$")
endif()
list(TRANSFORM headers PREPEND -include)
set(check -Wall -Wextra -Wpedantic ${RAFTCS_WERROR_FLAG} -fsyntax-only
  -I${PROJECT_SOURCE_DIR}/include -idirafter${RAFTCS_MSGPACK_INCLUDE}
  -idirafter${RAFTCS_SQLITE_INCLUDE})
separate_arguments(cxx UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
list(PREPEND cxx ${CMAKE_CXX_COMPILER})
set(uses ${CMAKE_CURRENT_SOURCE_DIR}/header_uses.cpp)
add_test(NAME abi_header_uses_c++20 COMMAND ${cxx} -std=c++20 ${check} ${uses})
list(FILTER headers EXCLUDE REGEX
  "_(service|service_classes|proxy|harness|live_query|typed_reply)[.]hpp$")
add_test(NAME abi_all_headers_c++17 COMMAND ${cxx} -std=c++17 ${check} ${headers} ${uses})
list(FILTER headers INCLUDE REGEX "[.]h$")
add_test(NAME abi_all_headers_c99 COMMAND ${CMAKE_C_COMPILER} -std=c99 ${check} ${headers}
  ${CMAKE_CURRENT_SOURCE_DIR}/header_alone.c)

find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND AND EXISTS /etc/debian_version AND NOT RAFTCS_SANITIZE)
  set(files "")
  foreach(target raftcs raftcs_static raftcs-server raftcs-cli raftcs-gateway raftcs-plugin-host
                 raftcs-plugin-check raftcs-sim kv queue counter sql raftcs_python)
    if(TARGET ${target})
      list(APPEND files $<TARGET_FILE:${target}>)
    endif()
  endforeach()
  add_test(NAME abi_debian_runtime COMMAND ${Python3_EXECUTABLE}
    ${CMAKE_CURRENT_SOURCE_DIR}/debian_runtime.py ${CMAKE_C_COMPILER} ${files})
else()
  rcs_skip(abi_debian_runtime "needs Debian, and no sanitizers")
endif()
if(Python3_FOUND AND TARGET raftcs)
  add_test(NAME abi_exported_names
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/exported_names.py
            ${PROJECT_SOURCE_DIR}/include/raftcs.h ${PROJECT_SOURCE_DIR}/include/raftcs_sql.h
            ${PROJECT_SOURCE_DIR}/include/raftcs_kv_recipes.h
            ${PROJECT_SOURCE_DIR}/include/raftcs_harness.h ${PROJECT_SOURCE_DIR}/include/raftcs_worker.h
            ${PROJECT_SOURCE_DIR}/include/raftcs_value.h ${PROJECT_SOURCE_DIR}/include/raftcs_call.h
            ${PROJECT_SOURCE_DIR}/include/raftcs_method.h ${PROJECT_SOURCE_DIR}/include/raftcs_watch.h
            ${PROJECT_SOURCE_DIR}/include/raftcs_backup.h
            ${PROJECT_SOURCE_DIR}/src/capi/raftcs.map $<TARGET_FILE:raftcs>)
  add_test(NAME abi_golden
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/golden.py
            --compiler ${CMAKE_C_COMPILER} --include ${PROJECT_SOURCE_DIR}/include
            --golden ${CMAKE_CURRENT_SOURCE_DIR}/golden.txt)
endif()
if(Python3_FOUND)
  add_test(NAME abi_versions
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/versions.py ${PROJECT_SOURCE_DIR})
endif()
