// deployments.cpp: see deployments.hpp.
#include "server/services/deployments.hpp"

#include "server/core/admin_json.hpp"
#include "server/services/services.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kAcceptancesMax = 64;

}  // namespace

Deployments::Deployments(NodeState& node, Clients& clients, TableServices& services)
    : node_(node),
      clients_(clients),
      services_(services),
      proposed_(
          clients, AnsweredBy::leader, kAcceptancesMax, "too many deployments are being accepted",
          {RAFTCS_ERR_DROPPED,
           "this node is no longer the leader, and another may complete it; it is safe to retry"}) {
}

Result<ServiceNum> Deployments::table_service_named(const nlohmann::json& args) const {
  const std::string name = text_arg(args, "name");
  if (!node_.services.contains(name) && node_.is_creating_service(name))
    return Status(RAFTCS_ERR_BUSY, "service '" + name + "' is being created; try again");
  RCS_ASSIGN(service, service_named(node_, name));
  if (services_.find(service.num) == nullptr)
    return Status(RAFTCS_ERR_UNSUPPORTED,
                  "service '" + name + "' is not a table service; see 'raftcs plugin list'");
  return service.num;
}

void Deployments::list(const AdminOrigin& origin, const nlohmann::json& args) {
  const Result<ServiceNum> service = table_service_named(args);
  if (!service) return clients_.answer(origin, service.status());
  if (flag_arg(args, "check")) services_.deployer(*service)->begin_check();
  clients_.answer(origin, Status::ok(), text_of(services_.deployer(*service)->to_json()));
}

void Deployments::accept(const AdminOrigin& origin, const nlohmann::json& args) {
  const Result<ServiceNum> service = table_service_named(args);
  if (!service) return clients_.answer(origin, service.status());
  const Result<std::string> digest = services_.deployer(*service)->accept(text_arg(args, "digest"));
  if (!digest) return clients_.answer(origin, digest.status());
  proposed_.add(origin, {*service, *digest});
}

void Deployments::answer_accepted() {
  if (proposed_.empty()) return;
  const auto is_decided = [this](const Acceptance& asked) {
    const Deployer* deployer = services_.deployer(asked.service);
    return deployer == nullptr || !deployer->is_accepting();
  };
  for (const auto& [origin, asked] : proposed_.take_if(is_decided)) {
    const TableService* service = services_.find(asked.service);
    if (service != nullptr && (service->member_code().record().accepted == asked.digest ||
                               service->member_code().record().active == asked.digest))
      clients_.answer(origin, Status::ok(), text_of(nlohmann::json{{"digest", asked.digest}}));
    else
      clients_.answer(origin, {RAFTCS_ERR_BAD_STATE,
                               "the service or its files changed meanwhile; see 'raftcs deployment "
                               "list'"});
  }
}

}  // namespace raftcs::server
