// sql_exchange.hpp: translates a JSON request for an SQL service into messages and a JSON response.
//
//   {"sql": "insert into orders(item) values (?)", "args": ["tea"]}, or an array of them
//
// One request is one transaction: all its statements take effect, or none does. Bytes are
// {"base64": "..."} in both directions. This class does no I/O: it returns the messages to send.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "gateway/json_values.hpp"
#include "gateway/kv_requests.hpp"
#include "gateway/message.hpp"
#include "gateway/outcome.hpp"
#include "raftcs_sql.h"

namespace gateway {

// The statements as the service reads them: MessagePack [[sql, parameters], ...].
std::variant<std::string, Answer> packed_statements(const Json& request);

class SqlExchange {
 public:
  // Either the next message to send, or the final response.
  using Next = std::variant<Message, Answer>;

  // With Repetition::named the command has an idempotency key, so the client may retry.
  Next begin(std::string_view body, Repetition repetition);
  // Requires: the last Next was a message, and `reply` is its reply.
  Next answered(const Reply& reply);

 private:
  Next after(raftcs_status_t status);
  Next finish();
  Answer failed() const;
  // Returns false if the reply is malformed.
  bool keep_results();

  struct Destroy {
    void operator()(raftcs_sql_protocol_t* protocol) const {
      raftcs_sql_protocol_destroy(protocol);
    }
  };
  std::unique_ptr<raftcs_sql_protocol_t, Destroy> protocol_;
  raftcs_sql_turn_t turn_{};
  Repetition repetition_ = Repetition::doubled;
  bool has_sent_command_ = false;
  bool is_list_ = false;  // the request was an array, so the response is one too
  std::string statements_;
  Json results_ = Json::array();
  size_t size_ = 0;       // the packed size of the results
  uint64_t more_of_ = 0;  // the result that is arriving in parts; 0: none
  bool has_more_ = false;
};

}  // namespace gateway
