// outcome.hpp: HTTP responses for failed commands.
//
// Each outcome has distinct status codes, so that a client can decide by the status alone:
//
//   2xx            applied exactly once
//   4xx            rejected: the same request will be rejected again
//   503            not applied, and never will be: retry
//   504            unknown: it may have been applied, or may yet be, at most once
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "gateway/message.hpp"
#include "raftcs.hpp"

namespace gateway {

// The result of a command or query. The views live as long as its event.
struct Reply {
  raftcs_status_t status = RAFTCS_OK;
  raftcs::Outcome outcome = raftcs::Outcome::kNone;
  int32_t app_code = 0;  // the service's code; 0 means success
  int64_t retry_after_ms = 0;
  std::string_view data{};
  std::string_view text{};  // set if the status is not OK
  uint64_t index = 0;       // in the log

  bool done() const { return status == RAFTCS_OK && app_code == 0; }
};

// Classifies a request by whether it is safe to repeat.
enum class Repetition : uint8_t {
  harmless,  // it only reads
  named,     // it has an idempotency key, so it runs once
  doubled,   // it could take effect twice
};

// Whether the gateway can safely retry the request.
bool may_repeat(const Reply& reply, Repetition repetition);

// An error response in the format of RFC 9457, with the extra member `outcome`.
Answer problem(unsigned status, std::string_view detail, std::string_view outcome = "refused");
// The same for a refusal by the service, with its code and reply.
Answer refusal(unsigned status, std::string_view detail, int32_t code, std::string_view reply = {});
// For a refusal of a request whose idempotency key the cluster has not looked up.
Answer with_unknown_outcome(const Answer& refused);
// For a typed method that ran, but whose result could not be sent.
Answer bad_result(Repetition repetition);

// Requires: the status is not OK.
Answer failure(const Reply& reply, Repetition repetition);

}  // namespace gateway
