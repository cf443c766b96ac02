# Read by cpack: gives the packages the version VERSION+TIME.COMMIT, in the place of VERSION alone.
execute_process(COMMAND ${CMAKE_COMMAND} -E env TZ=UTC git -C ${CPACK_RAFTCS_SOURCE} log -1 --abbrev=7
  --format=+%cd.%h --date=format-local:%Y%m%d%H%M%S
  OUTPUT_VARIABLE built_from OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
if(NOT EXISTS ${CPACK_RAFTCS_SOURCE}/.git)
  set(built_from "")
endif()
string(APPEND CPACK_PACKAGE_VERSION "${built_from}")
get_cmake_property(names VARIABLES)
foreach(name ${names})
  if(name MATCHES "^CPACK_DEBIAN_.*_PACKAGE_DEPENDS$")
    string(REPLACE "RAFTCS_PACKAGE_VERSION" "${CPACK_PACKAGE_VERSION}" ${name} "${${name}}")
  endif()
endforeach()

# Remove earlier builds' packages, so that `apt install FOLDER/*.deb` finds only one of each.
file(GLOB earlier ${CPACK_PACKAGE_DIRECTORY}/*raftcs*_*.deb)
if(earlier)
  file(REMOVE ${earlier})
endif()
