# Cold code does not run for each command, row or byte. It is most of the product, and compiles in
# about half the time with less optimisation (docs/internals/testing.md#build-time).

# The cold sources of each folder of src/, as patterns of their paths. Other sources are hot.
# A second batch instantiates the common templates again, so only a large folder is worth dividing.
set(RAFTCS_COLD_config .+)
set(RAFTCS_COLD_http .+)
set(RAFTCS_COLD_replay .+)
set(RAFTCS_COLD_server admin facts server
  "(backup|memory|monitor|plugins|start)/.+"
  "core/(audit|engine_plan|library_record|open_access|repeated_logs|state_files)"
  "decoupled/(divergence_record|replica_engine)"
  "lanes/(new_plugins|restart_trial|snapshot_lane)"
  leadership/handover
  "members/(address_changes|clocks|copies|eligibility|healing|leaderless|lease_setting)"
  "members/(member_changes|member_plan|self_join|unreachable_members)"
  metering/worker_usage_report
  "services/(address_space|changes|engines|key_forecast|leaders_plugins|levels|member_offers)"
  "services/(memory_quota|plugin_advice|services|skips|upgrades)"
  "sessions/(missing_service|pending_bootstrap|revocation|session_rows)"
  "table_workers/(code_loaders|code_watcher|kept_code|loaded_code|sibling_files)"
  tables/table_facts
  "upkeep/(checkpoints|comparison|replica_check|reseed_plan|reseeding)")
set(RAFTCS_COLD_cli "(await_cluster|context|help|keygen|log|main)"
  "(backup|cluster|develop|explain|kv|process|queue|service)/.+"
  csv/csv_options
  "sql/(line_input|sql|sql_engine|sql_follow|sql_replicas|sql_service|sql_shell|without_sqlite)"
  "table/(index_builds|quota_plan|service_transfer|table|timer)"
  "table/table_(drop|feed|quota|repair)")

# rcs_sources(FOLDER HOT COLD): sets the two variables to the sources of src/FOLDER.
function(rcs_sources folder hot_variable cold_variable)
  set(directory ${PROJECT_SOURCE_DIR}/src/${folder})
  file(GLOB_RECURSE hot RELATIVE ${directory} CONFIGURE_DEPENDS ${directory}/*.cpp)
  set(cold ${hot})
  foreach(pattern ${RAFTCS_COLD_${folder}})
    list(FILTER hot EXCLUDE REGEX "^${pattern}[.]cpp$")
  endforeach()
  list(REMOVE_ITEM cold ${hot})
  list(TRANSFORM hot PREPEND ${directory}/ OUTPUT_VARIABLE ${hot_variable})
  list(TRANSFORM cold PREPEND ${directory}/ OUTPUT_VARIABLE ${cold_variable})
  return(PROPAGATE ${hot_variable} ${cold_variable})
endfunction()

# rcs_optimize_less(TARGET LEVEL): replaces the level of the build types that optimise for speed.
# The others, such as a distribution's "None", keep their own flags.
function(rcs_optimize_less target level)
  target_compile_options(${target} PRIVATE $<$<CONFIG:Release,RelWithDebInfo>:${level}>)
endfunction()

# rcs_cold(TARGET): all sources of the target are cold.
function(rcs_cold target)
  rcs_optimize_less(${target} -Og)
  if(RAFTCS_SANITIZE)  # the sanitizers' presets optimise their debug builds
    target_compile_options(${target} PRIVATE $<$<CONFIG:Debug>:-O0>)
  endif()
  # These warnings are often false without the analyses that -Og omits.
  target_compile_options(${target} PRIVATE
    "$<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized;-Wno-format-truncation>")
endfunction()

# rcs_link_first(TARGET LIBRARY): the linker keeps the first copy of each template and inline
# function. That must be the library's optimised copy, not the one in the target's own objects.
function(rcs_link_first target library)
  target_link_libraries(${target} PRIVATE ${library})
  target_link_options(${target} PRIVATE
    LINKER:--whole-archive,$<TARGET_FILE:${library}>,--no-whole-archive)
endfunction()

# rcs_link_hot_first(TARGET): for the same reason, links the hot objects of all folders before the
# folders' archives, which then add only cold objects.
function(rcs_link_hot_first target)
  foreach(hot ${RAFTCS_HOT_TARGETS})
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:${hot}>)
    string(REGEX REPLACE "_hot$" "" folder ${hot})
    target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:${folder}>)
  endforeach()
endfunction()
