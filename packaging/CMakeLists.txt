# Generates manual pages and shell completions from the programs' help, and defines the Debian
# packages. They are made from an existing build: cpack --config BUILD/CPackConfig.cmake
find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND AND NOT RAFTCS_SANITIZE)
  set(described ${CMAKE_CURRENT_BINARY_DIR}/described)
  set(programs raftcs-cli raftcs-server raftcs-plugin-check)
  set(completed server:raftcs-server tools:raftcs)  # component and program
  if(TARGET raftcs-bench)
    list(APPEND programs raftcs-bench)
    install(FILES ${described}/man/raftcs-bench.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1
      COMPONENT tools)
  endif()
  if(TARGET raftcs-gateway)
    list(APPEND programs raftcs-gateway)
    list(APPEND completed gateway:raftcs-gateway)
    install(FILES ${described}/man/raftcs-gateway.8.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man8
      COMPONENT gateway)
  endif()
  list(TRANSFORM programs REPLACE "(.+)" "$<TARGET_FILE:\\1>" OUTPUT_VARIABLE files)
  add_custom_command(OUTPUT ${described}.stamp
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/describe.py
      ${described} ${PROJECT_VERSION} ${files}
    COMMAND ${CMAKE_COMMAND} -E touch ${described}.stamp
    DEPENDS describe.py ${programs} COMMENT "Describing the programs" VERBATIM)
  add_custom_target(raftcs_described ALL DEPENDS ${described}.stamp)
  install(FILES ${described}/man/raftcs-server.8.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man8
    COMPONENT server)
  install(FILES ${described}/man/raftcs-plugin-check.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1
    COMPONENT development)
  install(FILES ${described}/man/raftcs.1.gz
    DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT tools)
  foreach(pair ${completed})
    string(REPLACE ":" ";" pair ${pair})
    list(GET pair 0 program)
    list(GET pair 1 name)
    install(FILES ${described}/bash/${name}
      DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT ${program})
    install(FILES ${described}/fish/${name}.fish
      DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d COMPONENT ${program})
    # zsh has separate folders for packaged and for locally installed completions.
    install(FILES ${described}/zsh/_${name} COMPONENT ${program} EXCLUDE_FROM_ALL
      DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)
    install(FILES ${described}/zsh/_${name} COMPONENT built_here
      DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
  endforeach()
else()
  message(STATUS "No manual pages and completion: they need Python 3, and no sanitizers")
endif()

# Only the Debian package contains these files.
install(FILES raftcs-server.service DESTINATION lib/systemd/system COMPONENT server EXCLUDE_FROM_ALL)
install(FILES server.toml DESTINATION /etc/raftcs COMPONENT server EXCLUDE_FROM_ALL)
install(FILES raftcs-gateway.service DESTINATION lib/systemd/system COMPONENT gateway
  EXCLUDE_FROM_ALL)
install(FILES gateway.toml DESTINATION /etc/raftcs COMPONENT gateway EXCLUDE_FROM_ALL)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/bindings/python/raftcs DESTINATION lib/python3/dist-packages
  COMPONENT python EXCLUDE_FROM_ALL PATTERN __pycache__ EXCLUDE)

# Python has separate folders for packaged and for locally installed modules. Under a prefix that
# Python does not search, the first name is used.
set(python_folder lib/python3/dist-packages)
# The first Python in PATH may be pyenv's, which searches only its own prefix.
foreach(python ${Python3_EXECUTABLE} /usr/bin/python3)
  execute_process(OUTPUT_VARIABLE searched OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND ${python} -c "import site, sys
prefix = sys.argv[1].rstrip('/') + '/'
known = [x[len(prefix):] for x in site.getsitepackages() if x.startswith(prefix)]
print(*known[:1])" ${CMAKE_INSTALL_PREFIX})
  if(searched)
    set(python_folder ${searched})
    break()
  endif()
endforeach()
message(STATUS "raftcs: Python package: ${CMAKE_INSTALL_PREFIX}/${python_folder}")
install(DIRECTORY ${PROJECT_SOURCE_DIR}/bindings/python/raftcs DESTINATION ${python_folder}
  COMPONENT built_here PATTERN __pycache__ EXCLUDE)
if(TARGET raftcs_python)
  install(TARGETS raftcs_python LIBRARY DESTINATION ${python_folder}/raftcs COMPONENT built_here)
  install(TARGETS raftcs_python LIBRARY DESTINATION lib/python3/dist-packages/raftcs
    COMPONENT python EXCLUDE_FROM_ALL)
endif()

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "raftcs <root@localhost>")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_COMPONENTS_ALL library development server tools python)
if(TARGET raftcs-gateway)
  list(APPEND CPACK_COMPONENTS_ALL gateway)
endif()
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS ${PROJECT_BINARY_DIR})

# A file of each library whose code is compiled in. Shared libraries bring their own notices.
set(compiled_in "")
foreach(header boost/version.hpp msgpack.hpp nlohmann/json.hpp toml++/toml.h CLI/CLI.hpp
               spdlog/spdlog.h fmt/format.h)
  unset(header_path)
  find_file(header_path ${header} NO_CACHE)
  if(header_path)
    string(APPEND compiled_in " [[${header_path}]]")
  endif()
endforeach()
if(RAFTCS_SQLITE_STATIC)
  string(APPEND compiled_in " [[${RAFTCS_SQLITE_STATIC}]]")
endif()

# rcs_package(COMPONENT NAME SECTION DEPENDS DESCRIPTION)
function(rcs_package component name section depends description)
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${name} PARENT_SCOPE)
  set(CPACK_DEBIAN_${upper}_PACKAGE_SECTION ${section} PARENT_SCOPE)
  set(CPACK_DEBIAN_${upper}_PACKAGE_DEPENDS "${depends}" PARENT_SCOPE)
  set(CPACK_COMPONENT_${upper}_DESCRIPTION "${description}" PARENT_SCOPE)
  file(GLOB extra ${CMAKE_CURRENT_SOURCE_DIR}/debian/${component}/*)
  set(CPACK_DEBIAN_${upper}_PACKAGE_CONTROL_EXTRA "${extra}" PARENT_SCOPE)
  set(documents ${CMAKE_INSTALL_DATADIR}/doc/${name})
  set(only_packaged COMPONENT ${component} EXCLUDE_FROM_ALL)
  if(component STREQUAL "python")
    install(FILES copyright DESTINATION ${documents} ${only_packaged})
    return()
  endif()
  # The notices are written when cpack runs, so that they name the versions installed at that time.
  set(notices ${CMAKE_CURRENT_BINARY_DIR}/notices)
  # Concurrent installations from one build share this directory.
  install(CODE "file(LOCK [[${notices}.lock]])" ${only_packaged})
  install(CODE "execute_process(COMMAND_ERROR_IS_FATAL ANY COMMAND python3 -B
    [[${CMAKE_CURRENT_SOURCE_DIR}/notices.py]] [[${notices}]] ${compiled_in})" ${only_packaged})
  install(FILES ${notices}/copyright DESTINATION ${documents} ${only_packaged})
  if(component STREQUAL "library")  # the others depend on it
    install(DIRECTORY ${notices}/licenses DESTINATION ${documents} ${only_packaged})
  endif()
  install(CODE "file(LOCK [[${notices}.lock]] RELEASE)" ${only_packaged})
endfunction()
# A package from a later commit gets a higher version, so that apt upgrades to it. The commit may
# change after configuration, so version.cmake looks it up when cpack runs.
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_SOURCE_DIR}/version.cmake)
set(CPACK_RAFTCS_SOURCE ${PROJECT_SOURCE_DIR})
set(library "libraftcs${PROJECT_VERSION_MAJOR}")
set(same "${library} (= RAFTCS_PACKAGE_VERSION)")
rcs_package(library ${library} libs "" "Replicated state machines as a service: the library")
rcs_package(development libraftcs-dev libdevel
  "${same}, libzmq3-dev, libtomlplusplus-dev, libstdc++-12-dev | libstdc++-dev"
  "Headers and static library of raftcs, and what plugins are checked with")
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_RECOMMENDS libmsgpack-cxx-dev)  # for raftcs_service.hpp
rcs_package(server raftcs-server database "${same}, adduser, debconf (>= 0.5) | debconf-2.0"
  "One node of a raftcs cluster, with the services kv, queue and counter")
rcs_package(tools raftcs database "${same}" "Command line for raftcs clusters")
rcs_package(gateway raftcs-gateway database "${same}, adduser"
  "HTTP gateway for raftcs clusters")
rcs_package(python python3-raftcs python "python3 (>= 3.9), ${library} (>= ${PROJECT_VERSION})"
  "Client of raftcs clusters for Python")
set(CPACK_DEBIAN_SERVER_PACKAGE_RECOMMENDS raftcs)
if(NOT TARGET raftcs_python)
  set(CPACK_DEBIAN_PYTHON_PACKAGE_ARCHITECTURE all)
endif()
# The extension needs only the C library, on which libraftcs depends too.
set(CPACK_DEBIAN_PYTHON_PACKAGE_SHLIBDEPS OFF)
include(CPack)
