// raftcs_tables.hpp: raftcs_table_service.hpp, together with all of msgpack-cxx.
//
// This is the header of release 0.5. Its users may rely on msgpack-cxx and on the standard headers
// that it includes, so it keeps them. New code compiles faster with raftcs_table_service.hpp.
#ifndef RAFTCS_TABLES_HPP
#define RAFTCS_TABLES_HPP

#include "raftcs_service.hpp"
#include "raftcs_table_service.hpp"

#endif
