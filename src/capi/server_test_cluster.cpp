// server_test_cluster.cpp: ports, directories and settings for a cluster inside one test process.
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <system_error>

#include "capi/config.hpp"
#include "capi/error.hpp"
#include "capi/guard.hpp"
#include "config/paths.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::capi {

class TestCluster {
 public:
  ~TestCluster() {
    guard_void([this] {
      if (!directory_.empty()) std::filesystem::remove_all(directory_);
    });
  }

  Status reserve(uint32_t size) {
    if (size < 1 || size > kSizeMax)
      return {RAFTCS_ERR_INVALID_ARGUMENT,
              "a test cluster has 1 to " + std::to_string(kSizeMax) + " nodes"};
    for (uint32_t id = 1; id <= size; ++id) {
      RCS_ASSIGN(peer, reserve_port());
      RCS_ASSIGN(client, reserve_port());
      members_.push_back({id, peer, client, false});
    }
    const char* parent = std::getenv("TMPDIR");
    std::string path = std::string(parent && *parent ? parent : "/tmp") + "/raftcs-test-XXXXXX";
    RCS_TRY(config::make_absolute(&path));
    if (::mkdtemp(path.data()) == nullptr) return failed("create a directory in TMPDIR");
    directory_ = std::move(path);
    return {};
  }

  Status configure(uint32_t i, config::Config* values) const {
    if (i >= members_.size()) return {RAFTCS_ERR_INVALID_ARGUMENT, "no such node"};
    std::string cluster, endpoints;
    for (const config::Member& m : members_) {
      cluster += std::to_string(m.id) + "=" + m.peer_address + "/" + m.client_address + ",";
      endpoints += m.client_address + ",";
    }
    cluster.pop_back();
    endpoints.pop_back();
    const std::string id = std::to_string(members_[i].id);
    RCS_TRY(values->set("server.id", id));
    RCS_TRY(values->set("server.data", directory_ + "/" + id));
    RCS_TRY(values->set("server.peer_listen", members_[i].peer_address));
    RCS_TRY(values->set("server.client_listen", members_[i].client_address));
    RCS_TRY(values->set("server.cluster", cluster));
    if (!values->is_set("log.segment_bytes")) RCS_TRY(values->set("log.segment_bytes", "256KiB"));
    return values->set("client.endpoints", endpoints);
  }

 private:
  static constexpr uint32_t kSizeMax = 15;

  static Status failed(const char* what) {
    const std::string why = std::generic_category().message(errno);
    return {RAFTCS_ERR_IO, std::string("the test cluster cannot ") + what + ": " + why};
  }

  // The socket stays bound but never listens. The kernel then hands the port to no other socket,
  // even while its node is stopped, and SO_REUSEADDR still lets the node listen there.
  Result<std::string> reserve_port() {
    sys::occupy_closed_standard_streams();
    const int fd = ports_.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)).get();
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    const int on = 1;
    if (fd < 0 || ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        ::bind(fd, generic, size) != 0 || ::getsockname(fd, generic, &size) != 0)
      return failed("reserve a port");
    return "tcp://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }

  std::deque<sys::Descriptor> ports_;
  std::vector<config::Member> members_;
  std::string directory_;
};

}  // namespace raftcs::capi

struct raftcs_test_cluster : raftcs::capi::Handle<0x6374736574736372> {  // "rcstestc"
  raftcs::capi::TestCluster nodes;
};

using raftcs::capi::check_handle;
using raftcs::capi::fail;
using raftcs::capi::guard;

raftcs_status_t raftcs_test_cluster_create(uint32_t size, raftcs_test_cluster_t** out_cluster,
                                           raftcs_error_t** out_error) {
  return guard([&]() -> raftcs_status_t {
    if (!out_cluster) return RAFTCS_ERR_INVALID_ARGUMENT;
    auto cluster = std::make_unique<raftcs_test_cluster>();
    if (auto bad = fail(cluster->nodes.reserve(size), out_error)) return bad;
    *out_cluster = cluster.release();
    return RAFTCS_OK;
  });
}

raftcs_status_t raftcs_test_cluster_configure(const raftcs_test_cluster_t* cluster, uint32_t i,
                                              raftcs_config_t* config) {
  return guard([&]() -> raftcs_status_t {
    if (auto bad = check_handle(cluster)) return bad;
    if (auto bad = check_handle(config)) return bad;
    return cluster->nodes.configure(i, &config->values).code();
  });
}

void raftcs_test_cluster_destroy(raftcs_test_cluster_t* cluster) {
  if (check_handle(cluster) == RAFTCS_OK) delete cluster;  // a forked child leaves the data alone
}
