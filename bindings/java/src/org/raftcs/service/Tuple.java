package org.raftcs.service;

/**
 * Marks a record that a table service passes as a tuple of its fields. Any record is a tuple as the
 * key of a table or the item of a set.
 */
public interface Tuple {}
