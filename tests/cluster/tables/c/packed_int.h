/* packed_int.h: integers as MessagePack, for tests that call raftcs_txn_t as a binding does. */
#pragma once

#include <raftcs_tables.h>

/* Requires: an integer that the library gave out. */
static inline int64_t unpack_int(raftcs_packed_t value) {
  const uint8_t* bytes = (const uint8_t*)value.data;
  uint64_t number = bytes[0] >= 0xd0 && bytes[value.len > 1] >= 0x80 ? UINT64_MAX : 0;
  for (size_t i = value.len > 1; i < value.len; ++i) number = number << 8 | bytes[i];
  return (int64_t)number;
}

/* `room` must have 9 bytes. */
static inline raftcs_packed_t pack_int(int64_t number, uint8_t* room) {
  raftcs_packed_t value = {room, 9};
  room[0] = 0xd3;
  for (int i = 0; i < 8; ++i) room[8 - i] = (uint8_t)((uint64_t)number >> (8 * i));
  return value;
}
