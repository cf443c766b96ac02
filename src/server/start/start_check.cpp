// start_check.cpp: see start_check.hpp.
#include "server/start/start_check.hpp"

#include <algorithm>

#include "server/core/open_access.hpp"
#include "server/start/bootstrap.hpp"
#include "server/start/security.hpp"
#include "storage/identity_file.hpp"

namespace raftcs::server {
namespace {

Result<std::string> plugins_text(sys::FileSystem& fs, const std::string& directory) {
  if (directory.empty()) return std::string("no plugins: server.plugins is not set");
  auto names = fs.list(directory);
  if (!names) return names.status().with_context("server.plugins");
  const auto files = std::count_if(names->begin(), names->end(), [](const std::string& name) {
    return name.size() > 3 && name.ends_with(".so");
  });
  return std::to_string(files) + (files == 1 ? " plugin" : " plugins") + " in " + directory;
}

Result<std::string> future_of(sys::FileSystem& fs, const Options& o) {
  RCS_ASSIGN(is_made, storage::DataDir::is_initialised(fs, o.data_dir));
  const std::string node = "node " + to_string(o.id);
  if (is_made) {
    RCS_ASSIGN(identity, storage::read_identity(fs, o.data_dir));
    RCS_TRY(check_owner(o, identity));
    return node + " resumes with the data in " + o.data_dir + ", as a " +
           (identity.witness ? "witness" : "member") + " of cluster " + identity.cluster.hex();
  }
  const std::string empty =
      o.data_dir + " has no data yet: " + node + (is_witness(fs, o) ? ", a witness," : "");
  if (!o.restore.empty()) return empty + " bootstraps a new cluster from the backup " + o.restore;
  if (!o.import.source.empty())
    return empty + " bootstraps a new cluster, whose service '" + o.import.service +
           "' gets a copy of " + o.import.source;
  if (!o.join.empty()) return empty + " joins the cluster that it finds at " + o.join.front();
  RCS_ASSIGN(cluster, founded_cluster(o, Uuid()));
  if (o.cluster.size() > 1)
    return empty + " bootstraps cluster " + cluster.hex() + " with " +
           std::to_string(o.cluster.size() - 1) +
           " others. All of them need the same list in server.cluster";
  return empty +
         " bootstraps a single-node cluster. For more members, list them all in server.cluster, or "
         "give the address of a running one in server.join";
}

}  // namespace

Status check_sizes(const Options& o) {
  uint64_t needed = o.append_bytes_max + o.batch_bytes_max + o.payload_bytes_max + (2u << 20);
  if (needed <= o.frame_bytes_max) return Status::ok();
  return {RAFTCS_ERR_INVALID_ARGUMENT,
          "limits.frame_bytes must be at least raft.append_bytes + batch.bytes + "
          "limits.payload_bytes + 2 MiB = " +
              std::to_string(needed)};
}

std::vector<std::string> unmatched_plugin_settings(sys::FileSystem& fs, const Options& options) {
  std::vector<std::string> files, warnings;
  if (!options.plugins_dir.empty())
    if (auto listed = fs.list(options.plugins_dir)) files = std::move(*listed);
  const auto is_plugin = [&files](const std::string& name) {
    return (name.ends_with(".so") || name.ends_with(".run")) && std::ranges::count(files, name) > 0;
  };
  const auto check = [&](const std::string& setting, const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      if (name == "*" || is_plugin(name)) continue;
      std::string meant = name.substr(name.rfind('/') + 1);
      if (!meant.ends_with(".so")) meant += ".so";
      std::string& warning = warnings.emplace_back(setting);
      warning += " names '" + name + "', which matches no plugin file in server.plugins. ";
      warning += is_plugin(meant) ? "Did you mean '" + meant + "'?"
                                  : "Give a file name such as kv.so, or *";
    }
  };
  check("plugins.isolated", options.isolated.files);
  check("plugins.in_node", options.isolated.in_node);
  return warnings;
}

Result<std::vector<std::string>> check_start(sys::FileSystem& fs, const Options& options) {
  RCS_TRY(check_sizes(options));
  RCS_ASSIGN(security, read_security(options));
  RCS_TRY(check_exposure(options));
  RCS_TRY(check_secured_data(fs, options));
  std::vector<std::string> lines;
  if (!security.warning.empty()) lines.push_back("warning: " + security.warning);
  for (const std::string& warning : unmatched_plugin_settings(fs, options))
    lines.push_back("warning: " + warning);
  lines.push_back(security.keys
                      ? "keys are required"
                      : "no keys are required: anyone who reaches a port has full access");
  RCS_ASSIGN(plugins, plugins_text(fs, options.plugins_dir));
  lines.push_back(std::move(plugins));
  RCS_ASSIGN(future, future_of(fs, options));
  lines.push_back(std::move(future));
  return lines;
}

}  // namespace raftcs::server
