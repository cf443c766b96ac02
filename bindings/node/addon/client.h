// client.h: a client's handle and session.
//
// No call blocks. A status other than OK is returned as a number, and client.js creates the error.
//
// Invariant: a handle is used only by the thread of its environment. It is destroyed once, by
// destroy() or with its environment.
#pragma once

#include <node_api.h>

#include "raftcs.h"

// Events in one take(), numbers for each event, and the length of the array that receives them.
enum { kBatch = 256, kColumns = 10, kTakeNumbers = 1 + kBatch * kColumns };

typedef struct {
  raftcs_queue_t* queue;
  raftcs_client_t* client;
  raftcs_event_t* events[kBatch];  // of the last take()
  size_t count, given;             // how many were taken, and how many were delivered
} client_t;

void mark_delivered(client_t* self, size_t count);
void finalize_client(napi_env env, void* data, void* hint);
