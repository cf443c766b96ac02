# The optional target c_reference: HTML from the C headers. Only building it needs Doxygen.
add_custom_target(c_reference
  COMMAND ${CMAKE_COMMAND} -E env RAFTCS_REFERENCE_DIR=${CMAKE_CURRENT_BINARY_DIR}
    doxygen ${CMAKE_CURRENT_SOURCE_DIR}/Doxyfile
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  COMMENT "Running doxygen: ${CMAKE_CURRENT_BINARY_DIR}/html/index.html"
  VERBATIM)
