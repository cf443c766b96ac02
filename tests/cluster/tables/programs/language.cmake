# Plugin programs of several files, and the library that they load.
rcs_tables_test(programs/project python)
rcs_tables_test(programs/program_files)
rcs_tables_test(programs/program_library)
set_tests_properties(tables_program_library PROPERTIES SKIP_RETURN_CODE 77)
set_property(TEST tables_program_library APPEND PROPERTY ENVIRONMENT CC=${CMAKE_C_COMPILER})
set_property(TEST tables_project_python tables_program_library APPEND PROPERTY LABELS full)
