# Indexes and live queries in Python.
rcs_tables_test(python_indexes)
rcs_tables_test(python_watches)
rcs_tables_test(jobs python)
set_property(TEST tables_jobs_python APPEND PROPERTY LABELS full)
