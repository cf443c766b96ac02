# Tests that drive the real programs over loopback. They wait for conditions and run beside other
# tests, but for two that tell how long something took.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
function(rcs_process_tests)  # NAME...
  foreach(name ${ARGN})
    add_test(NAME process_${name}
      COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
    set_tests_properties(process_${name} PROPERTIES TIMEOUT 600 COST 100 LABELS process
      ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  endforeach()
endfunction()
if(TARGET raftcs-server AND TARGET raftcs-cli AND TARGET kv)
  rcs_process_tests(reads queries_beside failover restart long_log refusals garbage overload rolling membership recovery
    healing lost_end scrubbing divergence plugins disk_space monitoring keys moves backup places
    explain only_copy disks log relay help distance leader_lease closed)
  if(NOT RAFTCS_SANITIZE)  # it tells how much memory a witness takes
    rcs_process_tests(witness)
  endif()
  if(TARGET queue)
    rcs_process_tests(command_line typed_input hangup command_names)
  endif()
  if(TARGET sql)
    rcs_process_tests(sql_command sql_follow sql_files sql_versions sql_comparison released_sql)
    rcs_process_tests(sql_os_upgrade sql_engine sql_salvage sql_lock_owner capabilities denials)
    rcs_process_tests(tool_advice early_start)
    if(TARGET raftcs-gateway)
      rcs_process_tests(gateway gateway_counting gateway_protocol gateway_settings sql_kept_rows)
      rcs_process_tests(gateway_empty_lines gateway_roles)
    endif()
  endif()
  # Skipped, and counted so, where no browser or no Prometheus is installed.
  foreach(name page dashboards)
    add_test(NAME process_${name}
      COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
    set_tests_properties(process_${name} PROPERTIES TIMEOUT 600 LABELS process SKIP_RETURN_CODE 77
      ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  endforeach()
  set_tests_properties(process_failover process_overload PROPERTIES RUN_SERIAL TRUE)
  # Skipped, and counted so, where there is no root or no loop device.
  add_test(NAME process_fsync_failure
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_fsync_failure.py)
  set_tests_properties(process_fsync_failure PROPERTIES TIMEOUT 600 LABELS process
    SKIP_RETURN_CODE 77 ENVIRONMENT
    "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
  if(NOT RAFTCS_SANITIZE)  # skipped, and counted so, without root
    rcs_process_tests(kubernetes)
    set_tests_properties(process_kubernetes PROPERTIES SKIP_RETURN_CODE 77)
  endif()
  if(TARGET hostile_sum_1 AND TARGET raftcs-plugin-check)
    rcs_process_tests(replay state_files corrupt_readers own_directory)
    rcs_process_tests(absent_member service_settings import_directory directory_backlog)
    rcs_process_tests(long_checkpoints)
  endif()
  if(NOT RAFTCS_SANITIZE)  # its shim stands before the C library
    rcs_process_tests(slow_disk faults memory)
    add_library(late_main MODULE late_main.c)
    set_target_properties(late_main PROPERTIES PREFIX "" C_EXTENSIONS ON
      C_VISIBILITY_PRESET default)
    target_link_libraries(late_main PRIVATE ${CMAKE_DL_LIBS})
    foreach(program raftcs-server raftcs-plugin-host)  # as src/daemon/process/malloc_conf.cpp has it
      if(TARGET ${program})
        add_test(NAME memory_of_${program} COMMAND ${CMAKE_COMMAND} -E env
          MALLOC_CONF=stats_print:true $<TARGET_FILE:${program}> --version)
        set_tests_properties(memory_of_${program} PROPERTIES PASS_REGULAR_EXPRESSION "opt.thp: .always")
      endif()
    endforeach()
  endif()
  if(TARGET hostile_sum_leaks AND TARGET raftcs-plugin-host AND NOT RAFTCS_SANITIZE)
    rcs_process_tests(isolated plugin_host containment supervision)
  endif()
  if(TARGET queue AND NOT RAFTCS_SANITIZE)
    foreach(name queue locks)
      add_test(NAME process_${name}
        COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
      set_tests_properties(process_${name} PROPERTIES TIMEOUT 600 COST 100 LABELS process
        ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1;RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>")
    endforeach()
  endif()
endif()

# The integration suites use the Python binding, which a sanitized library cannot be loaded into.
# They wait for conditions and may run beside other tests.
if(TARGET raftcs AND TARGET raftcs-server AND TARGET raftcs-cli AND TARGET kv AND NOT RAFTCS_SANITIZE)
  function(rcs_process_suite name)
    add_test(NAME ${name} COMMAND Python3::Interpreter ${ARGN})
    set_tests_properties(${name} PROPERTIES TIMEOUT 600 COST 100 LABELS process
      ENVIRONMENT "RAFTCS_BUILD_DIR=${PROJECT_BINARY_DIR};RAFTCS_LIBRARY=$<TARGET_FILE:raftcs>;PYTHONDONTWRITEBYTECODE=1")
  endfunction()
  foreach(name session_management command_submission leadership session_durability
               server_requests client_connection_states client_event_stream session_timeouts
               numbers resumed_failures io_threads)
    rcs_process_suite(process_${name} ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
  endforeach()
  add_library(eight_cores MODULE eight_cores.c)  # for process_io_threads
  set_target_properties(eight_cores PROPERTIES PREFIX "" C_EXTENSIONS ON
    C_VISIBILITY_PRESET default)
  if(TARGET hostile_sum_1)
    rcs_process_suite(process_upgrade ${CMAKE_CURRENT_SOURCE_DIR}/test_upgrade.py)
    rcs_process_suite(process_failed_calls ${CMAKE_CURRENT_SOURCE_DIR}/test_failed_calls.py)
    rcs_process_suite(process_hung_plugins ${CMAKE_CURRENT_SOURCE_DIR}/test_hung_plugins.py)
    rcs_process_suite(process_reply_modes ${CMAKE_CURRENT_SOURCE_DIR}/test_reply_modes.py)
    rcs_process_suite(process_aparts ${CMAKE_CURRENT_SOURCE_DIR}/test_aparts.py)
    rcs_process_suite(process_service_changes ${CMAKE_CURRENT_SOURCE_DIR}/test_service_changes.py)
    rcs_process_suite(process_plugin_trouble ${CMAKE_CURRENT_SOURCE_DIR}/test_plugin_trouble.py)
    rcs_process_suite(process_changed_code ${CMAKE_CURRENT_SOURCE_DIR}/test_changed_code.py)
    rcs_process_suite(process_untrusted_text ${CMAKE_CURRENT_SOURCE_DIR}/test_untrusted_text.py)
  endif()
  if(TARGET sql)
    rcs_process_suite(process_replicas ${CMAKE_CURRENT_SOURCE_DIR}/test_replicas.py)
    rcs_process_suite(process_sql_kills ${CMAKE_CURRENT_SOURCE_DIR}/test_sql_kills.py)
    rcs_process_suite(process_sql_large ${CMAKE_CURRENT_SOURCE_DIR}/test_sql_large.py)
    rcs_process_suite(process_sql_vacuum ${CMAKE_CURRENT_SOURCE_DIR}/test_sql_vacuum.py)
    if(TARGET raftcs-gateway)
      rcs_process_suite(process_sql_lock_wait ${CMAKE_CURRENT_SOURCE_DIR}/test_sql_lock_wait.py)
    endif()
    rcs_process_suite(process_sql_row_ids ${CMAKE_CURRENT_SOURCE_DIR}/test_sql_row_ids.py)
    rcs_process_suite(process_engine_election ${CMAKE_CURRENT_SOURCE_DIR}/test_engine_election.py)
    rcs_process_suite(process_late_member ${CMAKE_CURRENT_SOURCE_DIR}/test_late_member.py)
    if(TARGET hostile_sum_1)
      rcs_process_suite(process_checksums ${CMAKE_CURRENT_SOURCE_DIR}/test_checksums.py)
    endif()
  endif()
  if(TARGET queue AND TARGET counter)
    rcs_process_suite(process_released ${CMAKE_CURRENT_SOURCE_DIR}/test_released.py)
    rcs_process_suite(process_kv_versions ${CMAKE_CURRENT_SOURCE_DIR}/test_kv_versions.py)
    if(TARGET sql)
      rcs_process_suite(process_level_raise ${CMAKE_CURRENT_SOURCE_DIR}/test_level_raise.py)
      rcs_process_suite(process_released_clusters
        ${CMAKE_CURRENT_SOURCE_DIR}/test_released_clusters.py)
    endif()
  endif()
  if(TARGET sql)
    rcs_process_suite(process_mixed_release ${CMAKE_CURRENT_SOURCE_DIR}/test_mixed_release.py)
    set_tests_properties(process_mixed_release PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600)
  endif()
  # The short form; scripts/exactly_once.sh runs the long one.
  rcs_process_suite(process_exactly_once ${CMAKE_CURRENT_SOURCE_DIR}/exactly_once_60s.py 12)
endif()
