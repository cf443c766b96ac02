// deployment_record.hpp: the replicated facts about a service's code, and the members' reports.
//
// The facts are rows of the service's store (docs/internals/storage-format.md). The leader writes
// them in ordinary transactions, so they are ordered with those of methods.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/strong_id.hpp"
#include "table_store/layout.hpp"
#include "table_store/tree.hpp"

namespace raftcs::tables {

constexpr std::string_view kDeploymentKey("\0\0deployment", 12);
constexpr std::string_view kInterfaceKey("\0\0deployment.interface", 22);  // see review.hpp
constexpr uint64_t kDeploymentsListed = 100;
constexpr uint32_t kLevelSharedFiles = 13;  // DeploymentRecord::shared

enum class Protection : uint8_t {
  enforced,      // only the active code runs commands
  unidentified,  // its digest does not cover all of the code, so each leader runs its own
  own_builds     // no two voters have ever shared a file, so each leader runs its own
};

// A member's relation to the shared file of an unprotected service. The numbers are stored.
enum class Sharing : uint8_t { never_had, has, has_replaced };

struct MemberFile {
  std::string incarnation{};
  std::string digest{};      // empty once a refused file has replaced a vote
  bool had_active = false;   // the active code has been its file since the activation
  bool has_changed = false;  // its file has changed since code was last superseded
  Sharing sharing = Sharing::never_had;
  bool operator==(const MemberFile&) const = default;
};

struct DeploymentRecord {
  uint64_t revision = 0;  // rises with each change of this record; 0: there is none
  std::string cluster{};  // differs after a restore or a forced new cluster
  uint64_t number = 0;    // of the active deployment
  std::string active{};
  Protection protection = Protection::enforced;
  bool may_hold = false;  // only releases before 0.10 read it
  // The digest or the declarations (declarations.hpp) that an admin has accepted, until active.
  std::string accepted{};
  std::map<NodeId, MemberFile> members{};
  bool was_copied = false;  // two voters have had the same active file
  // Of unidentified code: the last file that a majority of the voters had, until it is superseded.
  std::string shared{};
  bool operator==(const DeploymentRecord&) const = default;

  bool has_unshared_code() const { return !shared.empty() && shared != active; }
  bool has_changed_to(NodeId member, const std::string& digest) const;
};

// The numbers are stored. Only histories from before release 0.11 have `reachable`.
enum class Activation : uint8_t { adopted, majority, reachable, accepted, leader, reloaded };
const char* text_of(Activation cause);

struct Deployment {
  uint64_t number = 0;
  int64_t wall_ms = 0;
  std::string digest{}, label{};
  Activation cause = Activation::adopted;
  std::vector<std::string> changes{}, warnings{};
};

// What a member has. Each one sends this to the leader.
struct CodeReport {
  enum class Verdict : uint8_t { loading, refused, held, fits };
  static constexpr uint64_t kMustNotLead = UINT64_MAX;

  uint64_t revision = 0;  // of the record that the member has applied
  Verdict verdict = Verdict::loading;
  std::string digest{}, label{};  // of its file; empty if that cannot be read
  std::string reason{};           // why that is refused or held
  std::string declarations{};  // their id, if the file is held and its digest does not cover them
  std::string running{};       // the digest of the code in its workers
  bool can_run_commands = false;
  uint64_t unserved = 0;      // the number of services that it could not serve as leader
  std::string other_files{};  // in its plugins directory; the digest does not cover them
  // The leader's last check that this report satisfies (server/tables/deployer.hpp), or 0.
  std::optional<uint64_t> check{};
  // If only a drain has made `unserved` kMustNotLead, its real value.
  std::optional<uint64_t> unserved_as_last_resort{};
  bool operator==(const CodeReport&) const = default;

  bool has_loaded() const { return verdict == Verdict::held || verdict == Verdict::fits; }
};

DeploymentRecord read_record(const store::Tree& tree);
DeploymentRecord decode_record(std::string_view bytes);
std::vector<Deployment> read_history(const store::Tree& tree);  // oldest first
std::string layout_key(std::string_view digest);  // of code that has been active; see review.hpp
std::string superseded_key(std::string_view digest);
bool is_superseded(const store::Tree& tree, std::string_view digest);
// What these rows add to the data of the store. Users cannot delete them, so the quota omits them.
uint64_t deployment_bytes(const store::Tree& tree);

void append_record(ByteWriter* writes, const DeploymentRecord& record);
void append_history(ByteWriter* writes, const Deployment& deployment);

std::string encode_report(const CodeReport& report);
std::optional<CodeReport> decode_report(std::string_view bytes);

inline std::string short_digest(const std::string& digest) { return digest.substr(0, 12); }

}  // namespace raftcs::tables
