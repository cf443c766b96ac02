# raftcs_add_plugin(name source...): builds <name>.so, exporting raftcs_plugin_entry_v1 only.
# It serves this tree's plugins, and those of projects that find, fetch or embed raftcs.
function(raftcs_add_plugin name)
  add_library(${name} MODULE ${ARGN})
  set_target_properties(${name} PROPERTIES PREFIX "" OUTPUT_NAME ${name}
    CXX_VISIBILITY_PRESET hidden C_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
  # A plugin needs the headers but not the library, because the host passes its functions in each
  # call.
  target_include_directories(${name} PRIVATE
    $<TARGET_PROPERTY:raftcs::raftcs,INTERFACE_INCLUDE_DIRECTORIES>)
  target_link_options(${name} PRIVATE
    -Wl,--version-script=${CMAKE_CURRENT_FUNCTION_LIST_DIR}/raftcs_plugin.map -Wl,-z,now)
  if(NOT RAFTCS_SANITIZE)
    target_link_options(${name} PRIVATE -Wl,-z,defs)
  endif()
endfunction()
