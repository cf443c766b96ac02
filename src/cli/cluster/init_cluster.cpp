// init_cluster.cpp: `raftcs init-cluster` writes the keys and settings of a new secured cluster.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>

#include "cli/backup/backup_target.hpp"
#include "cli/context.hpp"

namespace tools {
namespace {

// Who runs the members. An embedding program also uses its member's key as a client.
enum class NodeHost : uint8_t { daemon, program };

struct InitRequest {
  NodeHost host = NodeHost::daemon;
  std::string directory, admin, install_dir;
  std::vector<std::string> members;
};

struct InitialMember {
  std::string name, peer_address, client_address;
};

struct InitialCluster {
  std::vector<InitialMember> members;
  std::string list;  // as in server.cluster
};

InitialCluster initial_cluster(const std::vector<std::string>& arguments) {
  InitialCluster cluster;
  std::vector<std::string> items;
  std::set<std::string> addresses;
  for (std::string text : arguments) {
    if (text.contains('@'))
      throw Failure(kUsage, "the member " + text + " has a user name; give only its host");
    text = CLI::detail::find_and_replace(text, "tcp://", "");
    if (text.find('/') == std::string::npos) text += ":7101/" + text + ":7001";
    const std::string id = std::to_string(items.size() + 1);
    items.push_back(join({id, text}, "="));
    const std::vector<std::string> parts = CLI::detail::split(text + "/", '/');
    for (const std::string& address : {parts.at(0), parts.at(1)})
      if (!address.empty() && !addresses.insert(CLI::detail::to_lower(address)).second)
        throw Failure(kUsage,
                      "the address " + address +
                          " occurs twice; give each member its own peer port and client port");
    cluster.members.push_back({"node" + id, parts.at(0), parts.at(1)});
  }
  cluster.list = join(items, ",");
  expect(kUsage, "a member is HOST or HOST:PEER_PORT/HOST:CLIENT_PORT: ", [&] {
    raftcs::Config::defaults().set("server.cluster", cluster.list);
  });
  return cluster;
}

void check_admin_name(const std::string& name, const InitialCluster& cluster) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-';
  };
  if (name.empty() || !std::ranges::all_of(name, is_plain) ||
      std::ranges::count(cluster.members, name, &InitialMember::name) > 0)
    throw Failure(kUsage,
                  "--admin needs a name of letters, digits, '_' and '-' that no member has");
}

// The mode does not follow the umask, because another user runs the server.
void write_public_file(const std::filesystem::path& path, const std::string& text) {
  std::ofstream out(path);
  out << text;
  out.close();
  if (!out) throw Failure(kFailed, "cannot write " + path.string());
  std::filesystem::permissions(path, std::filesystem::perms(0644));
}

// Creates FOLDER/NAME.key, and returns the public key.
std::string make_key_in(const std::filesystem::path& folder, const std::string& name) {
  std::filesystem::create_directory(folder);
  const std::string path = folder / name;
  raftcs_error_t* error = nullptr;
  if (const raftcs_status_t status = raftcs_make_keys(path.c_str(), &error); status != RAFTCS_OK)
    throw Failure(kFailed, take_error(error, status));
  std::string key;
  if (!(std::ifstream(path + ".pub") >> key))
    throw Failure(kFailed, "cannot read " + path + ".pub");
  return key;
}

std::string server_settings(const InitialCluster& cluster, size_t place,
                            const std::filesystem::path& folder, const std::string& data) {
  const auto line = [](const std::string& name, const std::string& value) {
    return name + " = " + Json(value).dump() + "\n";
  };
  const InitialMember& member = cluster.members[place];
  return "[server]\nid = " + std::to_string(place + 1) + "\n" + line("data", data) +
         line("log_level", "info") + line("client_listen", member.client_address) +
         line("peer_listen", member.peer_address) + line("cluster", cluster.list) +
         "\n[security]\n" + line("key", folder / "node.key") + line("allow", folder / "allow");
}

std::string shell_export(const std::string& name, const std::string& value) {
  return "export " + name + "='" + CLI::detail::find_and_replace(value, "'", "'\\''") + "'\n";
}

// The files are written into `draft`, and name each other by their later place in `target`.
void write_cluster_files(const InitRequest& request, const InitialCluster& cluster,
                         const std::filesystem::path& draft, const std::filesystem::path& target) {
  const bool is_embedded = request.host == NodeHost::program;
  std::string allow, server_keys;
  std::vector<std::string> endpoints;
  for (const InitialMember& member : cluster.members) {
    const std::string key = make_key_in(draft / member.name, "node");
    allow += key + " " + member.name + (is_embedded ? " peer,read,write,admin\n" : " peer\n");
    server_keys += key + "\n";
    endpoints.push_back(member.client_address);
  }
  const std::string& admin = request.admin;
  allow += make_key_in(draft / admin, admin) + " " + admin + " read,write,admin\n";
  write_public_file(draft / admin / "servers.pub", server_keys);
  write_public_file(draft / admin / "env",
                    shell_export("RAFTCS_ENDPOINTS", join(endpoints, ",")) +
                        shell_export("RAFTCS_KEY", target / admin / (admin + ".key")) +
                        shell_export("RAFTCS_SERVER_KEY", target / admin / "servers.pub"));
  for (size_t place = 0; place < cluster.members.size(); ++place) {
    const std::string& name = cluster.members[place].name;
    const auto folder =
        request.install_dir.empty() ? target / name : std::filesystem::path(request.install_dir);
    // A program has no flag --data, and no package has made a directory for it.
    const std::string data =
        is_embedded && request.install_dir.empty() ? (folder / "data").native() : "/var/lib/raftcs";
    write_public_file(draft / name / "allow", allow);
    write_public_file(draft / name / "server.toml", server_settings(cluster, place, folder, data));
  }
}

// Otherwise a power failure could leave the directory with its final name and empty files.
void sync_cluster_files(const std::filesystem::path& path) {
  if (std::filesystem::is_directory(path))
    for (const auto& entry : std::filesystem::directory_iterator(path))
      sync_cluster_files(entry.path());
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const int error = fd >= 0 && ::fsync(fd) == 0 ? 0 : errno;
  if (fd >= 0) ::close(fd);
  if (error != 0 && error != EINVAL)  // some file systems cannot sync directories
    throw std::system_error(error, std::generic_category(), "cannot sync " + path.string());
}

int init_cluster(const InitRequest& request) {
  const InitialCluster cluster = initial_cluster(request.members);
  check_admin_name(request.admin, cluster);
  if (!request.install_dir.empty() && !request.install_dir.starts_with('/'))
    throw Failure(kUsage, "--install-dir needs an absolute path, such as /etc/raftcs");
  const std::filesystem::path target =
      (std::filesystem::absolute(request.directory) / "").lexically_normal().parent_path();
  if (target.native().contains(','))
    throw Failure(kUsage, target.string() +
                              " has a comma, which separates the files in RAFTCS_SERVER_KEY. "
                              "Choose a path without one");
  if (std::filesystem::exists(target))
    throw Failure(kFailed, request.directory + " already exists and was not changed, because it " +
                               "may hold the keys of a cluster. Choose a new directory");
  std::string draft = target.string() + ".XXXXXX";
  if (::mkdtemp(draft.data()) == nullptr)
    throw std::system_error(errno, std::generic_category(), "cannot create " + request.directory);
  try {
    write_cluster_files(request, cluster, draft, target);
    sync_cluster_files(draft);
    std::filesystem::rename(draft, target);
  } catch (const std::exception&) {
    std::error_code ignored;
    std::filesystem::remove_all(draft, ignored);
    throw;
  }
  sync_directory_of(target);
  const std::string& at = target.native();
  const std::string start = request.host == NodeHost::program
                                ? "In the program of each member N, load the settings "
                                : "Start each member N: raftcs-server --config ";
  write_out(request.install_dir.empty() ? start + at + "/nodeN/server.toml\n"
                                        : "Copy the files in " + at + "/nodeN to " +
                                              request.install_dir + " on member N, and start it.\n",
            After::kDoing);
  write_out("Then use the cluster: . " + at + "/" + request.admin + "/env && raftcs status\n",
            After::kDoing);
  return kDone;
}

}  // namespace

void add_init_cluster_command(CLI::App& app, Context& context) {
  CLI::App* command =
      app.add_subcommand("init-cluster", "write the keys and settings of a new secured cluster");
  auto request = std::make_shared<InitRequest>();
  command->add_option("DIR", request->directory, "a new directory for the files")->required();
  command
      ->add_option("MEMBER", request->members,
                   "HOST, for the ports 7101 and 7001, or HOST:PEER_PORT/HOST:CLIENT_PORT, which "
                   "may end in /witness. The members get the ids from 1")
      ->required();
  command->add_option("--admin", request->admin, "the name of the first administrator")
      ->type_name("NAME")
      ->required();
  command
      ->add_option("--install-dir", request->install_dir,
                   "where each member will have its files; default: where they are written")
      ->type_name("DIR");
  command->add_flag_callback(
      "--embedded", [request] { request->host = NodeHost::program; },
      "for programs that embed the members: their keys also get the roles read, write and admin");
  command->callback(
      [&context, request] { context.action = [request] { return init_cluster(*request); }; });
}

}  // namespace tools
