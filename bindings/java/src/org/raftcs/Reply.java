package org.raftcs;

/**
 * The reply of a state machine.
 *
 * @param data the reply's bytes
 * @param appCode the state machine's code; 0 is success
 * @param index the log index at which the command was applied
 */
public record Reply(byte[] data, int appCode, long index) {}
