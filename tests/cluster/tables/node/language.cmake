# Table services in Node.js and TypeScript. tests/bindings builds the addon.
if(NOT TARGET bindings_node_cases)
  return()
endif()
set(node_here ${CMAKE_CURRENT_LIST_DIR})
foreach(version 1 2)
  rcs_tables_program(node_bank_${version}
    "env BANK_VERSION=${version} '${RAFTCS_NODE}' '${node_here}/bank.js'")
  rcs_tables_program(node_jobs_${version}
    "env JOBS_VERSION=${version} '${RAFTCS_NODE}' '${node_here}/jobs.js'")
endforeach()
rcs_tables_program(node_jobs_client "'${RAFTCS_NODE}' '${node_here}/jobs_client.js'")
rcs_tables_program(node_tasks "'${RAFTCS_NODE}' '${node_here}/tasks.js'")
rcs_tables_program(node_values "'${RAFTCS_NODE}' '${node_here}/values.js'")
rcs_tables_program(node_owners "'${RAFTCS_NODE}' '${node_here}/owners.js'")
rcs_tables_test(languages/session_reads node)
rcs_tables_test(languages/bank node)
rcs_tables_test(languages/jobs node)
rcs_tables_test(languages/tasks node)
rcs_tables_test(languages/values node)
rcs_tables_test(languages/subscriptions node)
add_test(NAME tables_harness_node COMMAND ${RAFTCS_NODE} ${node_here}/harness.test.js)
add_test(NAME tables_call_codec_node COMMAND ${RAFTCS_NODE} ${node_here}/call_codec.test.js)
add_test(NAME tables_contract_node COMMAND ${RAFTCS_NODE} ${node_here}/contract.test.js)
add_test(NAME tables_constants_node COMMAND ${RAFTCS_NODE} ${node_here}/constants.test.js)
add_test(NAME tables_embedded_node COMMAND ${RAFTCS_NODE} ${node_here}/embedded.test.js)
add_test(NAME tables_indexes_node COMMAND ${RAFTCS_NODE} ${node_here}/indexes.test.js)
add_test(NAME tables_watches_node COMMAND ${RAFTCS_NODE} --expose-gc ${node_here}/watches.test.js)
add_test(NAME tables_plugins_node COMMAND Python3::Interpreter ${node_here}/test_plugins.py)
set(node_tests tables_harness_node tables_contract_node tables_embedded_node tables_plugins_node
  tables_indexes_node tables_watches_node tables_call_codec_node tables_constants_node)
set_tests_properties(${node_tests} PROPERTIES TIMEOUT 600 LABELS process ENVIRONMENT
  "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>;PYTHONDONTWRITEBYTECODE=1")
list(APPEND node_tests tables_bank_node tables_jobs_node tables_values_node
  tables_subscriptions_node tables_tasks_node tables_session_reads_node)

find_program(RAFTCS_NPM npm)
if(RAFTCS_NPM AND RAFTCS_NODE_MODULES)
  rcs_tables_test(programs/project typescript)
  set_property(TEST tables_project_typescript APPEND PROPERTY ENVIRONMENT
    RAFTCS_NODE_MODULES=${RAFTCS_NODE_MODULES})
  add_test(NAME tables_types_typescript COMMAND ${RAFTCS_NODE_MODULES}/.bin/tsc --strict --noEmit
    --target es2025 --lib es2025 --module nodenext --typeRoots ${RAFTCS_NODE_MODULES}/@types
    --types node ${node_here}/types.ts)
  set_tests_properties(tables_types_typescript PROPERTIES TIMEOUT 600)
  add_test(NAME tables_origins_node
    COMMAND ${RAFTCS_NODE} ${node_here}/origins.test.js ${RAFTCS_NODE_MODULES}/.bin/esbuild)
  set_tests_properties(tables_origins_node PROPERTIES TIMEOUT 600 LABELS process ENVIRONMENT
    "RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>")
  add_test(NAME tables_libraries_node
    COMMAND Python3::Interpreter ${node_here}/test_libraries.py ${RAFTCS_NODE_MODULES})
  set_tests_properties(tables_libraries_node PROPERTIES TIMEOUT 600 LABELS process ENVIRONMENT
    "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  list(APPEND node_tests tables_project_typescript tables_types_typescript tables_origins_node
    tables_libraries_node)
else()
  rcs_skip(tables_typescript "needs npm and the npm packages of scripts/deps.sh full")
endif()
set_property(TEST ${node_tests} APPEND PROPERTY LABELS full)
