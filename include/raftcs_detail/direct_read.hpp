// direct_read.hpp: runs a C++ function as the callback of raftcs_server_read, for raftcs.hpp.
#ifndef RAFTCS_DETAIL_DIRECT_READ_HPP
#define RAFTCS_DETAIL_DIRECT_READ_HPP

#include <exception>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "raftcs.h"

// A program that reads includes raftcs_plugin.hpp, which defines these.
namespace raftcs_sm {
class StateMachine;
struct Query;
template <class T, class Read>
raftcs_status_t read_instance(StateMachine* sm, const raftcs_query& query, Read& read);
}  // namespace raftcs_sm

namespace raftcs::detail {

// An exception is a result too, so it is rethrown only if the instance is still valid.
template <class T, class Reader>
raftcs_status_t read(raftcs_server_t* server, const std::string& service,
                     raftcs_call_options_t options, uint32_t flags, Reader& reader) {
  std::exception_ptr thrown;
  auto run = [&](T& instance, const raftcs_sm::Query& query) {
    try {
      reader(instance, query);
    } catch (...) {
      thrown = std::current_exception();
      throw;
    }
  };
  options.type = T::kType.id;
  options.flags |= flags;
  const raftcs_read_fn callback = [](void* sm, const raftcs_query* query, void* context) {
    return raftcs_sm::read_instance<T>(static_cast<raftcs_sm::StateMachine*>(sm), *query,
                                       *static_cast<decltype(run)*>(context));
  };
  const raftcs_status_t status =
      raftcs_server_read(server, service.c_str(), &options, callback, &run);
  if (thrown && status == RAFTCS_ERR_PLUGIN_FAILED) std::rethrow_exception(thrown);
  return status;
}

// Returns the reader's result by value. `read` runs the function that it gets once, or throws.
template <class T, class Reader, class Read>
auto read_result(Reader& reader, const Read& read) {
  using Result = std::decay_t<std::invoke_result_t<Reader&, T&, const raftcs_sm::Query&>>;
  if constexpr (std::is_void_v<Result>) {
    read(reader);
  } else {
    std::optional<Result> result;
    read([&](T& instance, const raftcs_sm::Query& query) {
      result.emplace(reader(instance, query));
    });
    return Result(std::move(*result));
  }
}

}  // namespace raftcs::detail

#endif
