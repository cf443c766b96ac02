/* The state machine of machine.c, for raftcs_server_register_sm. */
#include "raftcs_plugin.h"

const raftcs_sm_type_t *notes_type(void);
