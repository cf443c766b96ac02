// sql_exchange.hpp: a request for an SQL service, from its JSON to that of the answer.
//
//   {"sql": "insert into orders(item) values (?)", "args": ["tea"]}, or an array of them
//
// One request is one transaction: all its statements take effect, or none does. Bytes are
// {"base64": "..."} in both directions. Nothing is sent here: the exchange says what is to be sent.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "raftcs-gateway/json_values.hpp"
#include "raftcs-gateway/kv_requests.hpp"
#include "raftcs-gateway/message.hpp"
#include "raftcs-gateway/outcome.hpp"
#include "raftcs_sql.h"

namespace gateway {

// The statements as the service reads them: MessagePack [[sql, parameters], ...].
std::variant<std::string, Answer> packed_statements(const Json& request);

class SqlExchange {
 public:
  // What is to be sent now, or the end.
  using Next = std::variant<Message, Answer>;

  // With Repetition::named the command has an idempotency key, so the client may retry.
  Next begin(std::string_view body, Repetition repetition);
  // Requires: the last Next was a message, and this is how it ended.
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
  bool is_list_ = false;  // it was asked with an array, and is answered with one
  std::string statements_;
  Json results_ = Json::array();
  size_t size_ = 0;       // of the results, packed
  uint64_t more_of_ = 0;  // the result that is arriving in parts; 0: none
  bool has_more_ = false;
};

}  // namespace gateway
