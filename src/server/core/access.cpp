// access.cpp: see access.hpp.
#include "server/core/access.hpp"

#include <format>
#include <utility>

namespace raftcs::server {

const config::Grant* Access::find(const CurveKey& key) const {
  if (list_ == nullptr) return nullptr;
  const auto found = list_->find(key);
  return found == list_->end() ? nullptr : &found->second;
}

bool Access::is_known(const CurveKey& key) const {
  return list_ == nullptr || find(key) != nullptr;
}

const std::string& Access::name_of(const CurveKey& key) const {
  static const std::string kNobody;
  const config::Grant* grant = find(key);
  return grant == nullptr ? kNobody : grant->name;
}

static Status with_needed_role(const Status& refusal, const std::string& role) {
  return {refusal.code(),
          std::format("{}. That needs the role {}. Add it in security.allow on every server, and "
                      "reload them",
                      refusal.text(), role)};
}

Status Access::to_open(const CurveKey& key) {
  if (list_ == nullptr) return {};
  const config::Grant* grant = find(key);
  if (grant != nullptr && (!grant->services.empty() || grant->has(config::Role::read) ||
                           grant->has(config::Role::write) || grant->has(config::Role::admin)))
    return {};
  return with_needed_role(refuse(grant, "open a session"),
                          "read for queries, write for commands, or admin for administration");
}

bool Access::has(const CurveKey& key, config::Role role, const std::string& service) const {
  if (list_ == nullptr) return true;
  const config::Grant* grant = find(key);
  return grant != nullptr && grant->has(role, service);
}

Status Access::to_use(const CurveKey& key, config::Role role, const std::string& service) {
  if (has(key, role, service)) return {};
  const char* what = role == config::Role::write ? "write to" : "read from";
  const std::string name = service.substr(0, 200);
  const char* needed = role == config::Role::write ? "write" : "read";
  return with_needed_role(refuse(find(key), what + (" service '" + name + "'")),
                          needed + (" or " + (needed + (":" + name))));
}

Status Access::to_administer(const CurveKey& key, const std::string& verb, bool only_looks) {
  if (list_ == nullptr) return {};
  const config::Grant* grant = find(key);
  if (grant != nullptr &&
      (grant->has(config::Role::admin) || (only_looks && grant->has(config::Role::read))))
    return {};
  return with_needed_role(refuse(grant, "do '" + verb.substr(0, 200) + "'"),
                          only_looks ? "read or admin" : "admin");
}

Status Access::to_vouch(const CurveKey& key) {
  if (list_ == nullptr) return {};
  const config::Grant* grant = find(key);
  if (grant != nullptr && grant->has(config::Role::vouch)) return {};
  return with_needed_role(refuse(grant, "name a user, as a gateway with tokens does"), "vouch");
}

Status Access::to_omit_user(const CurveKey& key) {
  const config::Grant* grant = find(key);
  if (grant == nullptr || !grant->has(config::Role::vouch)) return {};
  return refuse(grant,
                "call a table service without naming a user (start raftcs-gateway with --tokens, "
                "or use a key without that role)");
}

Status Access::refuse(const config::Grant* grant, const std::string& what) {
  ++refused_;
  refused_name_ = grant == nullptr ? "" : grant->name;
  const std::string who = grant == nullptr ? "a revoked key" : "the key '" + grant->name + "'";
  const std::string has = grant == nullptr ? "" : ": security.allow gives it " + grant->text();
  line_ = who + " may not " + what + has;
  return {RAFTCS_ERR_PERMISSION_DENIED, line_};
}

std::string Access::take_line(Mono now) {
  if (line_.empty()) return {};
  return told_.tell(refused_name_, std::exchange(line_, {}), now);
}

}  // namespace raftcs::server
