"""A regular package, so that an installed PyTables cannot take the name."""
