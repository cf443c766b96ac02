// damage.cpp: is there anybody to heal from, and as whom.
#include "server/start/damage.hpp"

#include <algorithm>

#include "raft/membership.hpp"
#include "server/backup/index_jump.hpp"
#include "server/start/bootstrap.hpp"
#include "storage/healing.hpp"
#include "storage/identity_file.hpp"
#include "storage/salvage.hpp"
#include "storage/shared_mark.hpp"

namespace raftcs::server {
namespace {

constexpr char kLook[] = "'raftcs log verify --data DIR' lists all corruption";

Status refuse(const Status& damage, const std::string& why) {
  return {damage.code(), damage.text() + ". " + why};
}

bool has_other_voter(const raft::Membership& m, NodeId self) {
  for (const raft::Member& each : m.members)
    if (each.id != self && each.role == raft::MemberRole::voter) return true;
  return false;
}

// The configuration found, or, where none can be read, what the settings say.
bool others_are_there(const Options& o, const storage::Salvage& s) {
  if (!s.membership.members.empty()) return has_other_voter(s.membership, o.id);
  return o.cluster.size() > 1 || !o.join.empty();
}

std::string nobody_is_known(sys::FileSystem& fs, const Options& options) {
  const auto shared = storage::is_shared(fs, options.data_dir);
  const std::string nobody = "No other voting member is known to get the data from, ";
  if (shared && *shared)
    return nobody +
           "though this node has had some, so nothing was changed: if they serve, start this one "
           "with an empty directory and give 'raftcs member replace'; else restore the directory "
           "from a backup; " +
           kLook;
  return nobody + "so nothing was changed: restore the directory from a backup; " + kLook;
}

// The cluster's id, when the file that had it is damaged too.
Result<Uuid> cluster_by_settings(const Options& options) {
  if (!options.join_cluster.is_zero()) return options.join_cluster;
  if (options.cluster.size() > 1) return founded_cluster(options, Uuid());
  return {RAFTCS_ERR_CORRUPT,
          "The identity of the node cannot be read, so its cluster is not known: give server.join "
          "with addresses of other members, and it gets its data from them"};
}

}  // namespace

Status heal_or_refuse(sys::FileSystem& fs, const Options& options, sys::RandomSource& random,
                      const Status& damage, std::vector<std::string>* notes) {
  RCS_ASSIGN(salvage, storage::salvage_directory(fs, options.data_dir));
  if (salvage.identity && salvage.identity->node != options.id) return damage;
  if (!options.heal_damage && !options.reseed)
    return refuse(damage,
                  "Nothing was changed (storage.on_damage is refuse). Start it with "
                  "storage.on_damage=heal to set the data aside and get it from the other "
                  "members; " +
                      std::string(kLook));
  if (!others_are_there(options, salvage)) return refuse(damage, nobody_is_known(fs, options));
  storage::Healing healing;
  healing.fresh.node = options.id;
  healing.fresh.joined = true;
  healing.fresh.incarnation = random.uuid();
  if (salvage.identity) {
    healing.fresh.cluster = salvage.identity->cluster;
  } else {
    auto cluster = cluster_by_settings(options);
    if (!cluster) return refuse(damage, cluster.status().text());
    healing.fresh.cluster = *cluster;
  }
  healing.damage =
      damage.text() + "; the highest entry that was found is " + to_string(salvage.last);
  if (Status done = storage::heal_directory(fs, options.data_dir, healing); !done.is_ok())
    return refuse(damage, "It was not set aside: " + done.text());
  notes->push_back("corruption: " + healing.damage);
  notes->push_back("the old data is kept in " + options.data_dir + "/" + storage::kDamagedName +
                   "; this node starts with an empty log, does not vote until the leader readmits "
                   "it, and gets its data from the others");
  return Status::ok();
}

bool goes_on_alone(sys::FileSystem& fs, const Options& options) {
  const auto shared = storage::is_shared(fs, options.data_dir);
  const auto salvage = storage::salvage_directory(fs, options.data_dir);
  return shared && !*shared && salvage && salvage->identity &&
         salvage->identity->node == options.id && !salvage->identity->joined &&
         !others_are_there(options, *salvage);
}

Status accept_lost_end(sys::FileSystem& fs, const Options& options, const Status& damage,
                       Index last) {
  RCS_ASSIGN(identity, storage::read_identity(fs, options.data_dir));
  // After the jump the log ends at a higher index, so no later loss has this name.
  const std::string loss = identity.incarnation.hex().substr(0, 8) + "-" + to_string(last);
  if (options.accepted_loss == loss) return mark_leap(fs, options.data_dir, identity.cluster, last);
  return {RAFTCS_ERR_BAD_STATE,
          "the log is truncated: " + damage.text() + ". Acknowledged commands after entry " +
              to_string(last) +
              " may be missing, and no other member has them, so nothing was changed. Put back the "
              "complete file, or restore a backup that has more. To continue without those "
              "commands, start with storage.accept_loss=" +
              loss};
}

Status told_lost_end(const storage::DataDir& dir) {
  const Status shortened = dir.shortened();
  if (shortened.is_ok()) return shortened;
  return {shortened.code(),
          "the log is truncated: " + shortened.text() +
              ". As storage.accept_loss allows, this node continues with the remaining entries; "
              "anything stored after that entry may be missing, acknowledged or not"};
}

}  // namespace raftcs::server
