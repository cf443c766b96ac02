# The simulator: whole nodes and clients in virtual time.
if(TARGET rcs_test_support OR EXISTS ${PROJECT_SOURCE_DIR}/tests/support/sim_disk.hpp)
  add_library(rcs_sim STATIC sim_cluster.cpp sim_lanes.cpp sim_net.cpp sim_clients.cpp
    sim_hostile.cpp sim_faults.cpp sim_partitions.cpp sim_disk_faults.cpp sim_rot.cpp sim_losses.cpp sim_founding.cpp
    sim_healing.cpp sim_members.cpp sim_plugin_faults.cpp sim_upgrades.cpp sim_services.cpp
    sim_witness.cpp oracles_witness.cpp sim_power_cuts.cpp sim_replicas.cpp sim_engines.cpp
    sim_plugin.cpp plugin_under_test.cpp plugin_probe.cpp
    ${PROJECT_SOURCE_DIR}/src/tools/raftcs-plugin-check/fake_environment.cpp
    plugin_reference.cpp oracles.cpp oracles_elections.cpp oracles_members.cpp oracles_durable.cpp
    oracles_answers.cpp oracles_end.cpp oracles_liveness.cpp sim_marks.cpp sim_profile.cpp
    sim_bounds.cpp sim_loads.cpp sim_islands.cpp sim_replay.cpp sim_shrink.cpp session_model.cpp
    chain_export.cpp chain_jobs.cpp index_oracle.cpp sim_watches.cpp sim_feed.cpp sim_changes.cpp
    session_model_tables.cpp chain_service.cpp table_oracle.cpp sim_tables.cpp sim_table_workers.cpp
    sim_table_pressure.cpp sim_deployments.cpp session_model_cache.cpp sim_access.cpp
    sim_shared_client.cpp sim_time.cpp sim_leases.cpp sim_priorities.cpp sim_reads.cpp
    sim_copies.cpp sim_swapped_disks.cpp)
  set_source_files_properties(
    ${PROJECT_SOURCE_DIR}/src/tools/raftcs-plugin-check/fake_environment.cpp PROPERTIES
    SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -U_FORTIFY_SOURCE)  # as for that tool
  target_include_directories(rcs_sim PUBLIC ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(rcs_sim PUBLIC rcs_flags rcs_node_process rcs_client)
  rcs_unity(rcs_sim)
  add_executable(raftcs-sim sim_main.cpp)
  target_link_libraries(raftcs-sim PRIVATE rcs_sim)
  rcs_link_hot_first(raftcs-sim)
  # Plugin authors use the simulator too (--plugin), so it is installed, and built even without
  # tests.
  if(RAFTCS_INSTALL)
    install(TARGETS raftcs-sim RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT development)
  endif()
  if(NOT RAFTCS_TESTS)
    return()
  endif()
  add_executable(sim_session_time session_time_test.cpp session_ids_test.cpp ledger_bytes_test.cpp
    round_trips_test.cpp scenario.cpp shrink_test.cpp scripts_test.cpp)
  target_link_libraries(sim_session_time PRIVATE GTest::gtest_main)
  rcs_compile_quickly(sim_session_time)
  rcs_unity(sim_session_time)
  set_source_files_properties(scenario.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  rcs_link_first(sim_session_time rcs_sim)
  gtest_discover_tests(sim_session_time DISCOVERY_MODE PRE_TEST
    PROPERTIES TIMEOUT 600 LABELS sim_session_time)
  set(seeds 550)  # a campaign of this size must meet every rare event
  if(RAFTCS_SANITIZE)
    set(seeds 60)  # fewer seeds, because each takes several times as long
  endif()
  add_test(NAME sim_seeds_first COMMAND raftcs-sim --from 1 --seeds 20)
  set_tests_properties(sim_seeds_first PROPERTIES ENVIRONMENT "${RAFTCS_QUICK_MALLOC}" COST 200)
  add_test(NAME sim_seeds COMMAND raftcs-sim --from 1000000300 --seeds ${seeds})
  add_test(NAME sim_regress
           COMMAND raftcs-sim --list ${CMAKE_CURRENT_SOURCE_DIR}/regress_seeds.txt)
  # The mixed seeds have these features too. A range needs only enough seeds for its mutants, and
  # for the rare events that sim_main.cpp requires of it.
  add_test(NAME sim_replicas COMMAND raftcs-sim --from 50000000 --seeds 40)
  add_test(NAME sim_engines COMMAND raftcs-sim --from 51000000 --seeds 60)
  add_test(NAME sim_priorities COMMAND raftcs-sim --from 52000000 --seeds 20)
  add_test(NAME sim_leases COMMAND raftcs-sim --from 53000000 --seeds 40)
  add_test(NAME sim_reads COMMAND raftcs-sim --from 54000000 --seeds 100)
  add_test(NAME sim_own_writes COMMAND raftcs-sim --from 56000000 --seeds 20)
  set_tests_properties(sim_own_writes
                       sim_seeds sim_regress sim_replicas sim_engines sim_priorities sim_leases
    sim_reads PROPERTIES ENVIRONMENT "${RAFTCS_QUICK_MALLOC}")
  # COST starts the longest test first, so that both cores finish at about the same time.
  set_tests_properties(sim_seeds PROPERTIES TIMEOUT 1800 COST 1000)
endif()
