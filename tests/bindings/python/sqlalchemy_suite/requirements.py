"""The features that SQLAlchemy's tests may use: those of SQLite, without ATTACH and TEMP."""
from sqlalchemy.dialects.sqlite.base import SQLiteDialect as SQLite
from sqlalchemy.testing import exclusions
from sqlalchemy.testing.requirements import SuiteRequirements

HAS = """
    autocommit boolean_col_expressions check_constraint_reflection computed_columns
    computed_columns_reflect_persisted computed_columns_stored computed_columns_virtual ctes
    date_historic datetime_historic datetime_literals dbapi_lastrowid emulated_lastrowid
    emulated_lastrowid_even_with_sequences except_ fetch_expression fetch_offset_with_options
    fk_constraint_option_reflection_ondelete_noaction
    fk_constraint_option_reflection_ondelete_restrict
    fk_constraint_option_reflection_onupdate_restrict foreign_key_constraint_name_reflection
    foreign_key_constraint_option_reflection_ondelete
    foreign_key_constraint_option_reflection_onupdate index_ddl_if_exists indexes_with_expressions
    infinity_floats intersect isolation_level json_array_indexes json_type
    legacy_unconditional_json_extract nullsordering order_by_collation
    order_by_label_with_expression precision_numerics_enotation_large
    precision_numerics_enotation_small precision_numerics_retains_significant_digits
    reflects_pk_names regexp_match savepoints standalone_binds table_ddl_if_exists tuple_in
    tuple_in_w_empty unicode_ddl view_column_reflection view_reflection views window_functions
""".split()
HAS_NOT = """
    implicitly_named_constraints json_index_supplementary_unicode_element nested_aggregates
    parens_in_union_contained_select_w_limit_offset
    parens_in_union_contained_select_wo_limit_offset schema_reflection schemas temp_table_names
    temp_table_reflect_indexes temp_table_reflection temporary_tables temporary_views
""".split()


class Requirements(SuiteRequirements):
    def get_isolation_levels(self, config):
        # SQLAlchemy 2 expects the order in which the dialect's error message lists them.
        levels = ["SERIALIZABLE", "OPTIMISTIC", "AUTOCOMMIT"]
        if config.db.driver == "pysqlite":
            levels = ["READ UNCOMMITTED", "SERIALIZABLE", "AUTOCOMMIT"]
        return {"default": "SERIALIZABLE", "supported": levels}

    @property
    def reflect_table_options(self):
        return exclusions.open() if "get_table_options" in vars(SQLite) else exclusions.closed()

    def get_order_by_collation(self, config):
        return "NOCASE"


for name in HAS:
    setattr(Requirements, name, property(lambda self: exclusions.open()))
for name in HAS_NOT:
    setattr(Requirements, name, property(lambda self: exclusions.closed()))
