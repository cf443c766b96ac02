# Changes of the stored schema.
rcs_tables_test(changing_tables)
