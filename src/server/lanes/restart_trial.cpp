// restart_trial.cpp: see restart_trial.hpp.
#include "server/lanes/restart_trial.hpp"

#include "rsm/services.hpp"

namespace raftcs::server {
namespace {

constexpr uint64_t kTrialFilesBytesMax = 16 << 20;  // the trial holds several copies in memory

// Its instances keep their state files in memory, so the trial leaves nothing on the disk.
class TypesWithoutHome final : public rsm::TypeSource {
 public:
  explicit TypesWithoutHome(rsm::TypeSource& types)
      : types_(types), host_(types.host(), files::kHomeExtension, nullptr) {}

  const raftcs_sm_type_t* find(const std::string& type_id) override { return types_.find(type_id); }
  const raftcs_sm_type_t* find_for(const std::string& type_id,
                                   const rsm::TypeNeeds& needs) override {
    return types_.find_for(type_id, needs);
  }
  rsm::CallRecord* calls() override { return types_.calls(); }
  const raftcs_host_t* host() override { return host_.get(); }

 private:
  rsm::TypeSource& types_;
  const plugin::HostWith host_;
};

}  // namespace

// The built-in types are known to restart, and a trial would delay the start of each new cluster.
Status try_restart(ServiceHome& home, const rsm::CreateService& op) {
  RCS_TRY(home.check_hard_links());
  const raftcs_sm_type_t* type = home.find(op.type);
  if (type == nullptr || (type->flags & RAFTCS_SM_ON_DISK) == 0 ||
      op.type.starts_with("org.raftcs.") || home.home().sizes.bytes > kTrialFilesBytesMax)
    return Status::ok();
  TypesWithoutHome types(home);
  RCS_ASSIGN(first, rsm::open_service(types, op.name, op.type, op.apply_version, Index()));
  // A plugin may refuse a snapshot, and take a later one.
  if (!rsm::measure(*first, Index(), UINT64_MAX)) return Status::ok();
  const auto second = rsm::carry_over(types, *first, op.name, Index());
  return second ? Status::ok() : second.status().with_context("a trial restart has failed");
}

}  // namespace raftcs::server
