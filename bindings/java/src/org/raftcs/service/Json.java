package org.raftcs.service;

/** The text of any JSON value in a table service. The library checks it and removes white space. */
public record Json(String text) {}
