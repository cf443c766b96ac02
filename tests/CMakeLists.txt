# Tests by kind. rcs_gtest(name DIR d DEPS ...) makes one program of all *_test.cpp of a folder.
find_package(GTest REQUIRED)
include(GoogleTest)

# An environment in which the simulator and the explorer take up to a quarter less time.
set(RAFTCS_QUICK_MALLOC "")
if(JEMALLOC_FOUND AND NOT RAFTCS_SANITIZE)
  list(GET JEMALLOC_LINK_LIBRARIES 0 jemalloc)
  set(RAFTCS_QUICK_MALLOC LD_PRELOAD=${jemalloc})
endif()

# An environment in which compilers and clang-tidy take up to a tenth less time.
set(RAFTCS_HUGE_PAGES GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216)

# rcs_compile_quickly(TARGET): the tests' own sources compile in half the time without optimisation,
# and in half of that again with clang. rcs_link_first keeps the tested library optimised.
option(RAFTCS_TESTS_BY_CLANG "With ccache and RAFTCS_UNITY: clang compiles the tests' own sources" OFF)
# clang must read the standard library of this GCC, also if the system has an older one.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-libgcc-file-name OUTPUT_VARIABLE libgcc
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET libgcc PARENT_PATH gcc_install_dir)
function(rcs_compile_quickly target)
  target_compile_options(${target} PRIVATE -O0)
  if(RAFTCS_TESTS_BY_CLANG AND CCACHE AND RAFTCS_UNITY)
    set_property(TARGET ${target} PROPERTY CXX_COMPILER_LAUNCHER
      ${CMAKE_COMMAND} -E env CCACHE_COMPILER=clang++-22 ${CCACHE})
    # It gets the options that are meant for g++.
    target_compile_options(${target} PRIVATE
      $<$<COMPILE_LANGUAGE:CXX>:-Qunused-arguments -Wno-unknown-warning-option
        --gcc-install-dir=${gcc_install_dir}>)
  endif()
endfunction()

# rcs_precompile_gtest(SOURCE...): for those of the sources that are compiled alone. Batches do
# without it: they parse GoogleTest once anyway, and ccache could not share them between checkouts.
set(gtest_pch ${CMAKE_CURRENT_BINARY_DIR}/gtest.pch)
add_custom_command(OUTPUT ${gtest_pch} DEPENDS support/precompiled.hpp VERBATIM COMMAND_EXPAND_LISTS
  COMMAND clang++-22 -std=c++23 -fPIE -fvisibility=hidden -fvisibility-inlines-hidden -DNDEBUG
    "$<TARGET_PROPERTY:GTest::gtest,INTERFACE_COMPILE_OPTIONS>"  # as the tests get them
    --gcc-install-dir=${gcc_install_dir}
    -fpch-instantiate-templates -x c++-header ${CMAKE_CURRENT_SOURCE_DIR}/support/precompiled.hpp
    -o ${gtest_pch})
function(rcs_precompile_gtest)
  if(NOT (RAFTCS_TESTS_BY_CLANG AND CCACHE AND RAFTCS_UNITY) OR RAFTCS_SANITIZE)
    return()
  endif()
  foreach(source ${RAFTCS_EDITED})
    if(${PROJECT_SOURCE_DIR}/${source} IN_LIST ARGN)
      set_source_files_properties(${PROJECT_SOURCE_DIR}/${source} PROPERTIES
        COMPILE_OPTIONS "-include-pch;${gtest_pch}" OBJECT_DEPENDS ${gtest_pch})
    endif()
  endforeach()
endfunction()

# Unoptimised code has these checks at every use of a pointer and in every frame. The tests' own
# sources do without them; the folder under test keeps them. As a library, they follow rcs_flags.
add_library(rcs_fewer_checks INTERFACE)
if(RAFTCS_SANITIZE MATCHES "address,undefined" AND CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  target_compile_options(rcs_fewer_checks INTERFACE -fsanitize-address-use-after-return=never
    -fno-sanitize=null,alignment,vptr,function,pointer-overflow)
endif()

function(rcs_gtest name)
  cmake_parse_arguments(ARG "" "DIR" "DEPS" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_DIR}/*.cpp)
  if(NOT sources)
    return()
  endif()
  add_executable(${name} ${sources})
  # Several files in one compilation: each begins with `namespace ...::TEST_FILE`, which is another
  # one for each there, so that they may use the same names.
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${RAFTCS_UNITY}
    UNITY_BUILD_UNIQUE_ID TEST_FILE UNITY_BUILD_BATCH_SIZE 40)
  cmake_language(EVAL CODE "cmake_language(DEFER CALL rcs_fix_batches ${name})")
  rcs_precompile_gtest(${sources})
  set(shared ${sources})
  list(FILTER shared EXCLUDE REGEX "_test\\.cpp$")
  set_source_files_properties(${shared} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE rcs_flags rcs_fewer_checks GTest::gtest_main)
  rcs_compile_quickly(${name})
  if(RAFTCS_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # Fixtures in anonymous namespaces: the compiler takes the sources for headers.
    target_compile_options(${name} PRIVATE $<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage>)
  endif()
  foreach(dep ${ARG_DEPS})
    rcs_link_first(${name} rcs_${dep})
  endforeach()
  target_compile_definitions(${name} PRIVATE RAFTCS_SOURCE_DIR="${PROJECT_SOURCE_DIR}" RAFTCS_BINARY_DIR="${PROJECT_BINARY_DIR}")
  # RapidCheck draws a new seed unless it is given one, as when the program is run by hand.
  gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST
    PROPERTIES TIMEOUT 600 LABELS ${name} ENVIRONMENT RC_PARAMS=seed=1)
endfunction()

foreach(folder base raft rsm wire sys table_store tables storage checkpoints net plugin isolated config http client kv sql server replay)
  rcs_gtest(unit_${folder} DIR unit/${folder} DEPS ${folder})
endforeach()
# It has the library's objects, because the function behind RCS_CHECK is not exported.
if(TARGET raftcs)
  rcs_gtest(unit_failed_checks DIR unit/failed_checks DEPS node_harness client kv sql replay)
  target_sources(unit_failed_checks PRIVATE $<TARGET_OBJECTS:raftcs>)
  add_dependencies(unit_failed_checks raftcs)
endif()
# A program of its own for its operator new, which a sanitizer has too.
if(NOT RAFTCS_SANITIZE)
  rcs_gtest(unit_client_shortage DIR unit/client_shortage DEPS client)
endif()
# These run without free descriptors, and the check of an object's type needs a pipe. Without one it
# calls every object invalid.
if(RAFTCS_SANITIZE MATCHES undefined)
  add_library(rcs_no_vptr_check INTERFACE)  # so the option comes after those of rcs_flags
  target_compile_options(rcs_no_vptr_check INTERFACE -fno-sanitize=vptr)
  foreach(target rcs_sys unit_sys)
    set_property(TARGET ${target} APPEND PROPERTY LINK_LIBRARIES rcs_no_vptr_check)
  endforeach()
endif()
if(TARGET rcs_tools_common)
  rcs_gtest(unit_tools DIR unit/tools DEPS tools_common)
  foreach(name cluster/cluster_view cluster/health_check explain/explanation_common
               explain/explanation_leader explain/explanation_member explain/explanation_session
               explain/remedies process/supervised_command csv/csv sql/csv_table
               csv/csv_cells csv/csv_file csv/csv_numbers csv/text_encoding
               table/csv_values table/json_records table/row_repeats
               sql/sql_output sql/statements table/index_builds)
    target_sources(unit_tools PRIVATE ${PROJECT_SOURCE_DIR}/src/cli/${name}.cpp)
  endforeach()
  if(RAFTCS_SQLITE_STATIC AND RAFTCS_SQLITE_INCLUDE)
    target_sources(unit_tools PRIVATE ${PROJECT_SOURCE_DIR}/src/cli/sql/sqlite_file.cpp
      ${PROJECT_SOURCE_DIR}/src/cli/sql/sqlite_contents.cpp)
    target_link_libraries(unit_tools PRIVATE ${RAFTCS_SQLITE_STATIC} ${CMAKE_DL_LIBS} m)
  else()
    set_source_files_properties(unit/tools/sqlite_contents_test.cpp PROPERTIES HEADER_FILE_ONLY ON)
  endif()
endif()
if(TARGET raftcs-gateway)
  rcs_gtest(unit_gateway DIR unit/gateway DEPS tools_common)
  target_sources(unit_gateway PRIVATE ${RAFTCS_GATEWAY_VALUES})
  target_link_libraries(unit_gateway PRIVATE OpenSSL::Crypto)
else()
  rcs_skip(gateway_tests "raftcs-gateway is not built: it needs RAFTCS_TOOLS and OpenSSL")
endif()
if(NOT TARGET sql)
  rcs_skip(sql_tests "the sql plugin is not built: it needs libsqlite3.a with the preupdate hook")
endif()
# Reading a header costs less than making it ready where few compilations read it.
if(NOT RAFTCS_UNITY)
  foreach(folder raft rsm storage plugin client)  # those with many files
    if(TARGET unit_${folder})
      rcs_precompile(unit_${folder} <gtest/gtest.h>)
    endif()
  endforeach()
  if(TARGET unit_server)
    rcs_precompile(unit_server <gtest/gtest.h> <nlohmann/json.hpp>)
  endif()
endif()
rcs_gtest(paper DIR model/paper DEPS raft)
rcs_gtest(scenario DIR model/scenario DEPS raft)
if(TARGET paper)
  target_sources(paper PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/model/scenario/cluster.cpp)
endif()
# scripts/deps.sh installs the packages of cluster/tables/node/libraries there.
find_path(RAFTCS_NODE_MODULES typescript/package.json NO_DEFAULT_PATH
  PATH_SUFFIXES npm/node_modules PATHS ENV RAFTCS_TEST_CACHE)
# Later folders look for the targets of earlier ones. The simulator takes longest to compile.
foreach(folder sim interface/abi bench bindings interface/capi bench/costs interface/documents
    cluster/engines model/explore interface/fixtures interface/fuzz model/history
    interface/install lint model/mutants cluster/nemesis cluster/net interface/plugin
    cluster/process interface/released lint/requirements lint/runner cluster/sqllogictest
    support cluster/tables lint/tidy cluster/typed)
  add_subdirectory(${folder})
endforeach()

# The longer cluster suites of these languages. CI runs their unit tests, their clients on the
# shared cases, and a table service and a deterministic service with their clients.
set(language_suites bindings.go.sql bindings.java.cluster bindings.java.jdbc
  tables_java_EmbeddedTest tables_java_RedeploymentTest bindings.node.locks bindings.node.sql
  bindings.node.takeover bindings.node.untaken bindings.node.watchers tables_embedded_node
  tables_libraries_node tables_plugins_node tables_watches_node tables_project_typescript)
foreach(language go java node rust)
  list(APPEND language_suites bindings.${language}.sql_differential documents_${language}_readme
    typed_cluster_${language} typed_embedded_${language})
  foreach(suite compiled_programs jobs project session_reads subscriptions tasks values versions)
    list(APPEND language_suites tables_${suite}_${language})
  endforeach()
endforeach()

rcs_default_tier(
  DIRECTORIES interface/abi interface/capi interface/fixtures interface/plugin model/history sim
    support
  # An end-to-end test of each main feature. They may need only C++ and Python's standard library.
  TESTS process_backup process_command_names process_gateway_protocol process_keys process_locks
    process_membership process_plugins process_queue process_reads process_released
    process_released_clusters process_rolling process_sql_command process_state_files
    process_upgrade process_witness
    bindings.python.cluster bindings.python.sql documents_readme documents_plugin_guide tidy_text
    typed_cluster_cpp tables_methods tables_c
  TARGETS typed_driver typed_probe typed_seats typed_checked tables_c
  EXCEPT sim_seeds sim_regress sim_replicas sim_reads raftcs-bench plugin_check_sql sim_plugin_sql
  # Only scripts/release-check.sh runs these. They are slow and rarely fail.
  RELEASE plugin_check_sql tidy_headers
    install_client_alone install_debian install_from_source install_other_flags
    bindings.go.package bindings.node.package bindings.python.package bindings.rust.package
    bindings.go.standin bindings.rust.standin bindings.python.sql_sqlalchemy sim_plugin_sql
    documents_first_year process_sql_comparison
    process_sql_large process_sql_row_ids sqllogictest tables_memory_limit_LongLog
    tables_memory_limit_Full install_package_contents documents_c_pages
    documents_native_tasks process_aparts process_faults process_kubernetes process_long_log
    process_sql_engine tables_advice tables_incidents tables_moving tables_tool_development
    typed_tutorial engines_lmdb_in_process engines_rocksdb_in_process engines_rocksdb_disks
    engines_rocksdb_pages process_absent_member process_long_checkpoints
    ${language_suites})
