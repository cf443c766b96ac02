# Indexes and live queries in the command line, the gateway and the monitor.
rcs_tables_test(tools/tool_indexes)
set_property(TEST tables_tool_indexes APPEND PROPERTY LABELS full)
if(TARGET raftcs-gateway)
  rcs_tables_test(tools/tool_watches)
  set_property(TEST tables_tool_watches APPEND PROPERTY LABELS full)
endif()
