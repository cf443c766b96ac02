// raftcs_values.hpp: the value codec of typed services, with all of msgpack-cxx.
//
// Used by raftcs_service.hpp, through which programs may use msgpack-cxx themselves.
#ifndef RAFTCS_VALUES_HPP
#define RAFTCS_VALUES_HPP

#ifndef MSGPACK_NO_BOOST
#define MSGPACK_NO_BOOST
#endif

#include <msgpack.hpp>

#include "raftcs_value_codec.hpp"

#endif
