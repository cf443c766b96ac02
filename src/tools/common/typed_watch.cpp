// typed_watch.cpp: see typed_watch.hpp.
#include "tools/common/typed_watch.hpp"

#include <utility>

#include "raftcs_watch.h"
#include "tools/common/msgpack.hpp"

namespace tools {

PumpedWatch::PumpedWatch(raftcs::Client& client, const std::string& service, std::string_view query,
                         const raftcs::CallOptions& options, Handler handler)
    : client_(client) {
  raftcs_call_options_t plain{};
  plain.struct_size = sizeof plain;
  plain.timeout_ms = options.timeout.count();
  if (options.stale) plain.consistency = RAFTCS_STALE;
  plain.max_age_ms = options.max_age.count();
  plain.min_index = options.min_index;
  if (!options.user.empty()) plain.user = options.user.c_str();
  raftcs::detail::check(raftcs_client_watch(client.handle(), service.c_str(), query.data(),
                                            query.size(), &plain, &number_));
  tag_ = client.pump().add(
      [this, deliver = std::move(handler)](const raftcs::Event& event) {
        is_waiting_ = false;
        deliver(event);
      },
      false);
}

PumpedWatch::~PumpedWatch() {
  client_.pump().remove(tag_);
  raftcs_client_unwatch(client_.handle(), number_);
}

void PumpedWatch::request_next() {
  if (is_waiting_) return;
  raftcs::detail::check(raftcs_client_watch_next(client_.handle(), number_, tag_, -1, nullptr));
  is_waiting_ = true;
}

TypedWatch::TypedWatch(raftcs::Client& client, std::string service, std::string method,
                       raftcs::CallOptions options, Handlers handlers)
    : client_(client),
      service_(std::move(service)),
      method_(std::move(method)),
      options_(std::move(options)),
      handlers_(std::move(handlers)),
      description_(client, service_, kDescribeQuery, options_,
                   [this](const raftcs::Event& event) { on_description(event); }) {}

void TypedWatch::request_next() {
  is_requested_ = true;
  description_.request_next();
  if (query_) query_->request_next();
}

// Once the query is watched, it meets the same errors and reports them.
void TypedWatch::on_description(const raftcs::Event& event) {
  const auto description =
      event.ok() ? parse_description(event.app_code(), event.data()) : std::nullopt;
  if (description && handlers_.continues_with && !handlers_.continues_with(*description))
    return query_.reset();
  if (description)
    follow(description->find(method_));
  else if (!query_)
    report_error(event);
  if (query_) description_.request_next();
}

void TypedWatch::follow(const ServiceMethod* method) {
  if (!call_) call_ = handlers_.encode(method);
  if (!call_ || method == nullptr || (query_ && method->result.text == result_type_.text)) return;
  result_type_ = method->result;
  // The new code's first result may have come before its type, so it is fetched again.
  may_repeat_ = query_.has_value();
  query_.emplace(client_, service_, *call_, options_,
                 [this](const raftcs::Event& event) { on_reply(event); });
  // A later start is linearizable, so that it cannot go back in time.
  options_ = {.timeout = options_.timeout, .user = options_.user};
  if (is_requested_) query_->request_next();
}

void TypedWatch::on_reply(const raftcs::Event& event) {
  if (!event.ok() || event.app_code() != 0) return report_error(event);
  const auto value = json_of_msgpack(event.data(), BytesAs::object);
  if (!value) return report_error(event);
  std::string json = json_text(result_type_, *value);
  // A value of the type `json` keeps its white space, but a result must be one line.
  std::erase_if(json, [](char each) { return each == '\n' || each == '\r'; });
  const size_t hash = std::hash<std::string>()(json);
  if (std::exchange(may_repeat_, false) && last_hash_ == hash) return request_next();
  last_hash_ = hash;
  is_requested_ = false;
  handlers_.on_result(event, json);
}

void TypedWatch::report_error(const raftcs::Event& event) {
  last_hash_.reset();
  is_requested_ = false;
  handlers_.on_error(event);
}

}  // namespace tools
