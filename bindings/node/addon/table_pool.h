// table_pool.h: passes methods from an embedded node's threads to JavaScript worker threads.
//
// In a plugin and a harness, the library runs a method on the thread that called it from
// JavaScript. In an embedded node it uses threads of its own, which cannot enter JavaScript. Each
// of those waits while a worker thread takes its call from a pool and runs it. The exception is
// a blocking query, which stays on its thread if that thread has the node's code.
#pragma once

#include "raftcs_tables.h"

typedef struct pool pool_t;

// Blocks until a worker thread has run the method, or the pool is closed.
raftcs_status_t run_in_pool(pool_t* pool, raftcs_txn_t* txn, uint32_t type_number);
