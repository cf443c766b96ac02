// raftcs_service.hpp: a class with typed methods as a replicated service.
//
// Header only, C++20; needs msgpack-cxx and no library. See docs/extend/deterministic-services.md.
//
//   struct Sum {
//     static constexpr raftcs::ServiceInfo kService{.id = "org.example.sum"};
//     uint64_t total = 0;
//     RAFTCS_FIELDS(total)
//     uint64_t add(raftcs::Context&, uint32_t n) { return total += n; }  // a command
//     uint64_t get() const { return total; }                             // const: a query
//     static constexpr std::tuple kMethods{raftcs::Method<&Sum::add>("add", "n"),
//                                          raftcs::Method<&Sum::get>("get")};
//   };
//   RAFTCS_PLUGIN("sum", "1.0.0", "example.org", "MIT", raftcs::Service<Sum>)
#ifndef RAFTCS_SERVICE_HPP
#define RAFTCS_SERVICE_HPP

#ifndef MSGPACK_NO_BOOST
#define MSGPACK_NO_BOOST
#endif

// Programs may use all of msgpack-cxx through this header.
#include <msgpack.hpp>

#include "raftcs_service_classes.hpp"

#endif
