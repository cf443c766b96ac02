# Plugins for tests: one correct C plugin, and one for each way to be wrong. They are built
# without raftcs_add_plugin(), which would refuse some of them at link time.
function(rcs_hostile name)
  cmake_parse_arguments(ARG "" "SOURCE" "DEFINES" ${ARGN})
  if(NOT ARG_SOURCE)
    set(ARG_SOURCE hostile.c)
  endif()
  add_library(hostile_${name} MODULE ${ARG_SOURCE})
  target_include_directories(hostile_${name} PRIVATE ${PROJECT_SOURCE_DIR}/include)
  target_compile_definitions(hostile_${name} PRIVATE ${ARG_DEFINES})
  set_target_properties(hostile_${name} PROPERTIES PREFIX "" OUTPUT_NAME ${name}
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-hostile)
  if(TARGET unit_plugin)
    add_dependencies(unit_plugin hostile_${name})
  endif()
endfunction()

rcs_hostile(correct DEFINES TYPE_ID="org.test.correct")
rcs_hostile(same_type DEFINES TYPE_ID="org.test.correct")
rcs_hostile(wrong_magic DEFINES "SPOIL=entry.magic=1")
rcs_hostile(short_entry DEFINES "SPOIL=entry.struct_size=40")
rcs_hostile(other_target DEFINES "SPOIL=entry.target=260")
rcs_hostile(newer_minor DEFINES "SPOIL=entry.abi_minor_required=9")
rcs_hostile(no_name DEFINES "SPOIL=entry.name=0")
rcs_hostile(no_types DEFINES "SPOIL=entry.type_count=0")
rcs_hostile(many_types DEFINES "SPOIL=entry.type_count=1025")
rcs_hostile(twice DEFINES "SPOIL=entry.type_count=2" TYPE_ID="org.test.twice")
rcs_hostile(short_type DEFINES "SPOIL=type.struct_size=64")
rcs_hostile(bad_id DEFINES TYPE_ID="Org/Test")
rcs_hostile(no_apply DEFINES "SPOIL=type.apply=0")
rcs_hostile(no_digest DEFINES "SPOIL=type.flags=8")
rcs_hostile(half_a_snapshot DEFINES "SPOIL=type.flags=4,type.restore=0")
rcs_hostile(versions DEFINES "SPOIL=type.apply_version_min=7")
rcs_hostile(snapshots DEFINES "SPOIL=type.snapshot_version_read_min=2")
rcs_hostile(half_a_timer DEFINES RAFTCS_TEST_TIMERS "SPOIL=type.next_timer_ns=half_a_timer")
rcs_hostile(init_fails DEFINES "SPOIL=entry.init=init_fails")
rcs_hostile(version_two DEFINES ENTRY=raftcs_plugin_entry_v2)
rcs_hostile(no_symbol DEFINES ENTRY=something_else)
rcs_hostile(undefined DEFINES NEEDS=no_such_function_anywhere)
# It brings a library along, in a folder beside it.
add_library(hostile_beside SHARED beside.c)
set_target_properties(hostile_beside PROPERTIES C_VISIBILITY_PRESET default
  LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/plugins-hostile/lib)
rcs_hostile(needs_beside DEFINES NEEDS=found_beside TYPE_ID="org.test.beside")
target_link_libraries(hostile_needs_beside PRIVATE hostile_beside)
set_target_properties(hostile_needs_beside PROPERTIES BUILD_RPATH_USE_ORIGIN ON)
rcs_hostile(throws SOURCE throws.cpp)
rcs_hostile(noisy SOURCE noisy.cpp)
rcs_hostile(answer SOURCE answer.c)
rcs_hostile(answer_odd SOURCE answer.c DEFINES ANSWER_ODD)
rcs_hostile(hang SOURCE answer.c DEFINES ANSWER_NEVER "ANSWER_TYPE=\"org.test.hang\"")
# One plugin in two versions, for upgrades.
rcs_hostile(sum_1 SOURCE sum.cpp DEFINES SUM_VERSION=1)
rcs_hostile(sum_2 SOURCE sum.cpp DEFINES SUM_VERSION=2)
rcs_hostile(sum_unguarded SOURCE sum.cpp DEFINES SUM_VERSION=1 SUM_UNGUARDED)
rcs_hostile(sum_dies SOURCE sum.cpp DEFINES SUM_VERSION=1 SUM_DIES)
rcs_hostile(sum_leaks SOURCE sum.cpp DEFINES SUM_VERSION=1 SUM_LEAKS SUM_DIES SUM_WALKS)
rcs_hostile(sum_hurries SOURCE sum.cpp DEFINES SUM_VERSION=1 SUM_HANGS SUM_TIMEOUT_MS=2000)
rcs_hostile(gate SOURCE gate.cpp)
rcs_hostile(gate_plain SOURCE gate.cpp DEFINES GATE_PLAIN GATE_FLAGS=0)
rcs_hostile(gate_time_of_day SOURCE gate.cpp DEFINES GATE_PLAIN GATE_FLAGS=RAFTCS_SM_TIME_OF_DAY)
rcs_hostile(gate_other_engine SOURCE gate.cpp DEFINES GATE_OTHER_ENGINE)
rcs_hostile(journal SOURCE journal.cpp)
rcs_hostile(segments SOURCE segments.c)
rcs_hostile(segments_links_tail SOURCE segments.c DEFINES SEGMENTS_LINKS_TAIL)
rcs_hostile(held_copy SOURCE held_copy.cpp)
rcs_hostile(settings SOURCE settings.c)
rcs_hostile(queries SOURCE queries.cpp)
rcs_hostile(steered SOURCE steered.cpp)
rcs_hostile(rotating SOURCE rotating.cpp)
find_library(RAFTCS_SQLITE sqlite3)
if(RAFTCS_SQLITE)
  rcs_hostile(tables SOURCE tables.cpp)
  target_link_libraries(hostile_tables PRIVATE ${RAFTCS_SQLITE})
endif()
rcs_hostile(fanout SOURCE fanout.cpp)
rcs_hostile(faulty SOURCE faulty.cpp)
rcs_hostile(faulty_fixed SOURCE faulty.cpp DEFINES FAULTY_FIXED)
rcs_hostile(trouble SOURCE trouble.cpp)
rcs_hostile(trouble_mended SOURCE trouble.cpp DEFINES TROUBLE_MENDED)
foreach(wrong unguarded dies hangs drifts pushes wakes digests)  # the second one, with a mistake
  string(TOUPPER SUM_${wrong} define)
  rcs_hostile(sum_2_${wrong} SOURCE sum.cpp DEFINES SUM_VERSION=2 ${define})
  if(TARGET unit_replay)
    add_dependencies(unit_replay hostile_sum_2_${wrong} hostile_sum_1 hostile_sum_2
      hostile_correct hostile_rotating)
  endif()
endforeach()
# Two that share the names of what is in them, built without hidden visibility.
foreach(which a b)
  rcs_hostile(pair_${which} SOURCE pair.cpp DEFINES TYPE_ID="org.test.pair.${which}")
  rcs_hostile(unique_${which} SOURCE unique.cpp DEFINES TYPE_ID="org.test.unique.${which}")
  set_target_properties(hostile_pair_${which} hostile_unique_${which} PROPERTIES
    CXX_VISIBILITY_PRESET default VISIBILITY_INLINES_HIDDEN OFF)
endforeach()
# Built with the header as it was at minor 0: must load for ever.
rcs_hostile(minor0 DEFINES TYPE_ID="org.test.minor0")
target_include_directories(hostile_minor0 BEFORE PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/minor0)

set(reference_plugins kv counter queue)
if(TARGET sql)  # where SQLite is
  list(APPEND reference_plugins sql)
endif()
if(TARGET unit_isolated AND TARGET raftcs-plugin-host)
  add_dependencies(unit_isolated raftcs-plugin-host kv counter queue hostile_sum_1 hostile_sum_dies
    hostile_sum_2 hostile_sum_hurries hostile_sum_2_hangs hostile_sum_leaks hostile_wrong_magic
    hostile_needs_beside hostile_queries hostile_steered hostile_faulty hostile_fanout
    hostile_rotating)
endif()

if(TARGET unit_plugin)
  add_dependencies(unit_plugin ${reference_plugins})
  if(TARGET sql_moving)
    add_dependencies(unit_plugin sql_moving)
  endif()
  # The checks of raftcs-plugin-check need only the plugin ABI and the names of statuses, so they are
  # tested here.
  target_sources(unit_plugin PRIVATE ${PROJECT_SOURCE_DIR}/src/capi/status.cpp
    ${PROJECT_SOURCE_DIR}/src/tools/raftcs-plugin-check/checks.cpp
    ${PROJECT_SOURCE_DIR}/src/tools/raftcs-plugin-check/instance.cpp
    ${PROJECT_SOURCE_DIR}/src/tools/raftcs-plugin-check/fake_environment.cpp)
endif()

# Property tests.
find_package(rapidcheck REQUIRED)
foreach(program unit_rsm unit_plugin)
  if(TARGET ${program})
    target_link_libraries(${program} PRIVATE rapidcheck)
  endif()
endforeach()

# The tool itself on the plugins of this tree, with samples of real commands (so that most of the
# state machine's code runs), and on one that no server would load.
if(TARGET raftcs-plugin-check)
  foreach(plugin ${reference_plugins})
    add_test(NAME plugin_check_${plugin}
      COMMAND raftcs-plugin-check --count 4000 --capability queue.worker=*
              --capability queue.capacity=9 --commands
              ${CMAKE_CURRENT_SOURCE_DIR}/${plugin}_commands.hex $<TARGET_FILE:${plugin}>)
    set_tests_properties(plugin_check_${plugin} PROPERTIES TIMEOUT 600
      FAIL_REGULAR_EXPRESSION "FAIL;: 0 done")
  endforeach()
  foreach(plugin journal tables)  # with their state in files
    if(TARGET hostile_${plugin})
      add_test(NAME plugin_check_${plugin}
        COMMAND raftcs-plugin-check --commands ${CMAKE_CURRENT_SOURCE_DIR}/tables_commands.hex
                $<TARGET_FILE:hostile_${plugin}>)
      set_tests_properties(plugin_check_${plugin} PROPERTIES TIMEOUT 600
        FAIL_REGULAR_EXPRESSION "FAIL;: 0 done")
    endif()
  endforeach()
  add_test(NAME plugin_check_refuses
    COMMAND raftcs-plugin-check ${PROJECT_BINARY_DIR}/plugins-hostile/wrong_magic.so)
  set_tests_properties(plugin_check_refuses PROPERTIES TIMEOUT 600
    PASS_REGULAR_EXPRESSION "FAIL load: .*magic")
endif()

# raftcs-sim --plugin: the plugins of this tree under faults, a bank with a workload of its own, and
# the bank with one mistake each, which must be found and told.
foreach(wrong right check static address clock crash loop status query snapshot restore)
  string(TOUPPER WRONG_${wrong} define)
  rcs_hostile(bank_${wrong} SOURCE bank.c DEFINES ${define})
endforeach()
set(queue_sessions --capability queue.worker=* --capability queue.capacity=9)
set(sql_queries --queries ${CMAKE_CURRENT_SOURCE_DIR}/sql_queries.hex)
foreach(plugin ${reference_plugins})
  add_test(NAME sim_plugin_${plugin}
    COMMAND raftcs-sim --plugin $<TARGET_FILE:${plugin}> --seeds 20 ${${plugin}_sessions}
            --commands ${CMAKE_CURRENT_SOURCE_DIR}/${plugin}_commands.hex ${${plugin}_queries})
  set_tests_properties(sim_plugin_${plugin} PROPERTIES TIMEOUT 600 FAIL_REGULAR_EXPRESSION
    "note:;FAILED")
endforeach()
if(TARGET hostile_tables)
  add_test(NAME sim_plugin_tables
    COMMAND raftcs-sim --plugin $<TARGET_FILE:hostile_tables> --seeds 40
            --commands ${CMAKE_CURRENT_SOURCE_DIR}/tables_commands.hex)
  set_tests_properties(sim_plugin_tables PROPERTIES TIMEOUT 600 FAIL_REGULAR_EXPRESSION
    "note:;FAILED")
endif()
function(rcs_sim_finds wrong sentence)
  add_test(NAME sim_plugin_finds_${wrong}
    COMMAND raftcs-sim --plugin ${PROJECT_BINARY_DIR}/plugins-hostile/bank_${wrong}.so --seeds 20)
  set_tests_properties(sim_plugin_finds_${wrong} PROPERTIES TIMEOUT 600
    PASS_REGULAR_EXPRESSION "${sentence}")
endfunction()
rcs_sim_finds(right "20 seeds: .*states of replicas compared")
rcs_sim_finds(check "FAILED seed .*own check says, at index [0-9]+: money was made or lost")
rcs_sim_finds(static "FAILED seed .*two fresh instances .* is not deterministic: .*replay: raftcs-sim")
rcs_sim_finds(address "FAILED seed .* is not deterministic: ")
rcs_sim_finds(clock "FAILED seed .* is not deterministic: .*No two machines agree on time.. in apply")
rcs_sim_finds(crash "FAILED the plugin crashed .segmentation fault. in apply, at log index .*--seed")
rcs_sim_finds(status "FAILED seed .*cannot go on: .*an app_code, not a status")
rcs_sim_finds(query "FAILED seed .*a query changed the state")
rcs_sim_finds(snapshot "FAILED seed .*restored from the snapshot .*is not in the snapshot")
rcs_sim_finds(restore "FAILED seed .*restore gave status .* which an instance of the same plugin")
