package org.raftcs;

/**
 * A push from a service to this client, such as a change of a watched key or a job.
 *
 * @param id its number, which restarts in each session
 * @param data the bytes that the state machine sent
 * @param session how many sessions the client had lost before this one
 */
public record Request(long id, byte[] data, long session) {}
