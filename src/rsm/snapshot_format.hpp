// snapshot_format.hpp: the bytes of a snapshot of the replicated state machine.
//
//   "RCSM" version(u32)  then sections, each: chunk* end
//   chunk:  size(u32, 1..65536) crc(u32) bytes        end: size 0, crc
//   section 1        head, limits, counts, all sessions by number
//   from format 4 on a section with the commands that have a name
//   two sections     the first service: its description, then its own stream; and so on
//   last section     "done" and the number of sections
//
// Each crc continues the one before it (CRC32C over size and bytes), so that a chunk that
// is changed, lost, repeated or moved is found before its bytes are used. Chunks are cut by
// size alone: the bytes are a function of the state, however a plugin slices its writes.
// Integers are varints but for hashes and ids.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/byte_io.hpp"
#include "base/result.hpp"
#include "rsm/machine.hpp"
#include "rsm/state.hpp"

namespace raftcs::rsm {

constexpr uint32_t kSnapshotMagic = 0x4D534352;  // "RCSM"
// 2: sessions have a holder and are connected or not. 3: there is a level, and numbers of services
// may lack. 4: commands have names. 5: as 4, for members that know no level 4. 6: decoupled
// services list their writers. 7: their backlogs have the digests of the logged replies. 8: the
// head has the quota of tables, and sessions have their refused ids. 9: sessions list the services
// that they write to, the head has the memory budget, and idempotency keys are hashed.
// Lower levels are written as 2 to 8, which the releases before read.
constexpr uint32_t kSnapshotVersion = 10;
constexpr uint32_t kSnapshotVersionMin = 1;
constexpr size_t kSnapshotChunk = 64 * 1024;

class ChunkWriter {
 public:
  explicit ChunkWriter(const WriteFn& write, uint32_t version);
  // False from the first time the other side said stop.
  bool raw(const void* data, size_t size);
  bool add(const ByteWriter& piece) { return raw(piece.data(), piece.size()); }
  bool end_section();
  uint64_t sections() const { return sections_; }
  bool ok() const { return ok_; }

 private:
  bool put_chunk();

  const WriteFn& write_;
  std::vector<uint8_t> chunk_;
  uint32_t crc_ = 0;
  uint64_t sections_ = 0;
  bool ok_ = true;
};

// Reads within the section at hand. The first thing that is wrong fills status() and every
// later read gives nothing.
class ChunkReader {
 public:
  explicit ChunkReader(const ReadFn& read);
  size_t read(void* out, size_t size);  // up to size; 0 at the section's end or after a failure
  uint8_t u8();
  uint64_t u64();
  uint64_t varint();
  Bytes blob();  // memory grows with the bytes that are really there
  Uuid uuid();
  // The section must have been read to its end.
  void end_section();
  void expect_end_of_source();
  uint64_t sections() const { return sections_; }
  uint64_t taken() const { return taken_; }  // bytes
  uint32_t version() const { return version_; }

  void fail(const std::string& what);
  const Status& status() const { return status_; }
  bool ok() const { return status_.is_ok(); }

 private:
  bool fill();
  bool source(void* out, size_t size);

  const ReadFn& read_;
  std::vector<uint8_t> chunk_;
  size_t at_ = 0;
  bool section_over_ = false;
  uint32_t crc_ = 0;
  uint64_t sections_ = 0, taken_ = 0;
  uint32_t version_ = 0;
  Status status_;
};

// Everything a snapshot holds besides the services' own streams.
struct SnapshotHead {
  Limits limits;
  Index applied;
  Term term;
  LogTime time;
  uint64_t ops_hash = 0;
  uint64_t pushes_hash = 0;
  uint64_t pushes_dropped = 0;
  SessionNum next_session;
  uint64_t sessions = 0;
  uint64_t services = 0;
  uint64_t services_made = 0;
  uint64_t service_changes = 0;
  uint32_t level = 1;
  TableQuota table_quota{};                // from format 8 on
  std::optional<TimeOfDay> time_of_day{};  // from kLevelTimeOfDay on

  uint32_t version() const {
    if (level >= kLevelTableUse) return 10;
    // The checkpoint of a decoupled service has a low level, but may have a budget.
    if (level >= kLevelKeyStore || table_quota.budget != MemoryBudget()) return 9;
    if (level >= kLevelQuota) return 8;
    if (level >= kLevelDigests) return 7;
    if (level >= kLevelWriters) return 6;
    if (level >= kLevelWitness) return 5;
    if (level >= kLevelNames) return 4;
    return level >= kLevelServices ? 3 : 2;
  }
};
struct SnapshotService {
  uint64_t num = 0;
  std::string name;
  std::string type;
  uint32_t apply_version = 0;
  uint32_t snapshot_version = 0;
  bool apart = false;  // from format 3 on
  bool tables = false;  // from format 7 on, as the next two
  std::optional<ServiceCapabilities> capabilities{};
  std::optional<std::set<SessionNum>> callers{};
};

void encode(const SnapshotHead& head, ByteWriter* out);
void encode(const Session& session, uint32_t version, ByteWriter* out);
void encode(const SnapshotService& service, uint32_t version, ByteWriter* out);
// In the place of the service's own stream.
struct SnapshotApart {
  std::vector<Apart::Open> open;
  Index answered, at;
  uint32_t part = 0;
  uint64_t commands = 0;
  bool stands = false;
  Bytes base;
  Index base_at;
  std::vector<BacklogEntry> work;
  std::optional<Writers> writers;  // from format 6 on
  std::vector<EngineChange> engines{};
  std::optional<Index> early_until{};
  std::vector<AnswersTaken> logged{};  // from format 7 on
};
// Fails if a stored payload cannot be read. If `out` has stopped, only out->ok() says so.
Status write(const SnapshotApart& apart, uint32_t version, ChunkWriter* out);
std::unique_ptr<Apart> decode_apart(ChunkReader* in, const SnapshotHead& head, ServiceNum service,
                                    BacklogStore* store);
// Its beginning, up to the base itself, which comes as a blob.
std::unique_ptr<Apart> decode_before_base(ChunkReader* in, const SnapshotHead& head);
SnapshotHead decode_head(ChunkReader* in);
// From format 4 on.
bool write(const NamesView& names, uint32_t level, ChunkWriter* out);
Names decode_names(ChunkReader* in, const SnapshotHead& head);
// nullptr after a failure.
std::unique_ptr<Session> decode_session(ChunkReader* in, const SnapshotHead& head);
SnapshotService decode_service(ChunkReader* in);

}  // namespace raftcs::rsm
