# raftcs_add_plugin(name [SHARED_RUNTIME] source...): builds <name>.so, exporting
# raftcs_plugin_entry_v1 only. It serves this tree's plugins, and those of projects that find, fetch
# or embed raftcs.
#
# A C++ plugin contains its standard library, because a node's may be older than the compiler's.
# SHARED_RUNTIME links the shared one, for a plugin that uses other shared C++ libraries.
function(raftcs_add_plugin name)
  cmake_parse_arguments(ARG SHARED_RUNTIME "" "" ${ARGN})
  add_library(${name} MODULE ${ARG_UNPARSED_ARGUMENTS})
  if(NOT ARG_SHARED_RUNTIME)
    # Deferred, to see the options and libraries that the caller adds.
    cmake_language(EVAL CODE "cmake_language(DEFER CALL _raftcs_link_static_runtime ${name})")
  endif()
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

function(_raftcs_link_static_runtime name)
  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  set(flags "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}} ${CMAKE_CXX_STANDARD_LIBRARIES}")
  foreach(property COMPILE_OPTIONS COMPILE_FLAGS LINK_OPTIONS LINK_FLAGS LINK_LIBRARIES)
    get_target_property(options ${name} ${property})
    string(APPEND flags " ${options}")
  endforeach()
  # Sanitizers intercept the shared runtime's functions. The other options choose a runtime.
  if(NOT CMAKE_CXX_COMPILER_LOADED OR RAFTCS_SANITIZE
     OR flags MATCHES "-fsanitize=|-stdlib=libc[+][+]|-nostdlib")
    return()
  endif()
  find_file(_raftcs_archive libstdc++.a PATHS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES}
    NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH NO_CACHE)
  if(_raftcs_archive)
    target_link_options(${name} PRIVATE $<$<LINK_LANGUAGE:CXX>:-static-libstdc++>)
    # An older libgcc_s lacks some arithmetic of std::format. The unwinder stays shared.
    # target_link_libraries would force one of its two signatures on the caller.
    set_property(TARGET ${name} APPEND PROPERTY LINK_LIBRARIES $<$<LINK_LANGUAGE:CXX>:-lgcc>)
  endif()
endfunction()
