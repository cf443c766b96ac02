// directory_fuzz.cpp: the list, the pieces and the manifest of a directory's checkpoint.
//
// Byte 0 says what the rest is: 0 a list, 1 a list that gets its digest, 2 a piece, 3 a manifest
// that gets its checksum.
#include "base/crc32c.hpp"
#include "checkpoints/directory_copy.hpp"
#include "support/sim_disk.hpp"
#include "tests/interface/fuzz/fuzz.hpp"

namespace raftcs::fuzz {
namespace {

using files::CopyList;

const files::DirectoryRoot kRoot{"/d/root"};
constexpr char kText[] = "some bytes";

files::Manifest sample() {
  const std::vector<uint64_t> blocks{files::hash_block(0, kText, sizeof kText)};
  CopyList list{
      0,
      {{"a", 0, files::FileKind::directory},
       {"a/b", sizeof kText, files::FileKind::linked, files::hash_file(blocks, sizeof kText)}},
      1};
  list.digest = files::digest_of_directory(list);
  return {list, {{}, {7, blocks}}};
}

void put(sim::SimDisk& disk, const std::string& path, std::string_view bytes) {
  auto file = disk.open(path, sys::OpenMode::create);
  require(file.is_ok() && (*file)->write_at(0, bytes.data(), bytes.size()).is_ok(), "writing");
}

std::string store_sample(sim::SimDisk& disk) {
  const std::string path = kRoot.checkpoint(files::id_of(1, sample().list));
  require(disk.make_directories(path + "/files/a").is_ok(), "creating a directory");
  put(disk, path + "/files/a/b", {kText, sizeof kText});
  require(files::write_manifest(disk, path, sample()).is_ok(), "writing a manifest");
  return path;
}

std::string manifest_without_checksum() {
  sim::SimDisk disk;
  const auto bytes = disk.contents(store_sample(disk) + "/manifest");
  return {bytes->begin(), bytes->end() - sizeof(uint32_t)};
}

void check_list(const Bytes& bytes) {
  const Result<CopyList> list = files::decode_list(bytes);
  if (!list) return require(list.status().code() == RAFTCS_ERR_MALFORMED, "another error");
  ++accepted;
  const Result<CopyList> again = files::decode_list(files::encode(*list));
  require(again && files::encode(*again).str() == files::encode(*list).str(), "a round trip");
  if (list->kind() != files::CheckpointKind::directory) return;
  for (const CopyList::File& file : list->files)
    for (const char* part : {"//", "/./", "/../"})
      require(("/" + file.name + "/").find(part) == std::string::npos,
              "a name may leave its directory", file.name);
  sim::SimDisk disk;
  const auto copy = files::DirectoryCopy::begin(disk, kRoot, 1, *list);
  require(copy.is_ok(), "a transfer does not begin", copy.status().text());
  const auto requests = (*copy)->next(1 << 20);
  require(requests || requests.status().code() == RAFTCS_ERR_CORRUPT, "a transfer fails otherwise");
}

void check_list_with_digest(Input& in) {
  CopyList list{0, {}, in.u8()};
  while (!in.empty()) {
    CopyList::File& file = list.files.emplace_back();
    file.name = in.bytes(in.u8());
    file.kind = static_cast<files::FileKind>(in.u8());
    file.size = in.number();
  }
  list.digest = files::digest_of_directory(list);
  check_list(files::encode(list));
}

void check_piece(const Bytes& request) {
  sim::SimDisk disk;
  store_sample(disk);
  const auto reader = files::DirectoryReader::open(disk, kRoot, files::id_of(1, sample().list));
  const auto answer = (*reader)->answer(request, 0);
  if (!answer) return require(answer.status().code() == RAFTCS_ERR_MALFORMED, "another error");
  ++accepted;
  const auto pieces = files::decode_pieces(answer->data);
  require(pieces.is_ok(), "an answer is malformed");
  for (const files::Piece& piece : *pieces)
    require(piece.offset + piece.size <= sizeof kText &&
                piece.data.view() == std::string_view(kText + piece.offset, piece.size),
            "a piece has other bytes than its file");
}

void check_manifest(std::string bytes) {
  const uint32_t checksum = crc32c(0, bytes.data(), bytes.size());
  bytes.append(reinterpret_cast<const char*>(&checksum), sizeof checksum);
  sim::SimDisk disk;
  const std::string path = store_sample(disk) + "/manifest";
  require(disk.remove(path).is_ok(), "removing");
  put(disk, path, bytes);
  const auto reader = files::DirectoryReader::open(disk, kRoot, files::id_of(1, sample().list));
  char text[sizeof kText] = {};
  const Status read = reader ? (*reader)->read(1, 0, text, sizeof text).status() : reader.status();
  if (!read.is_ok())
    return require(read.code() == RAFTCS_ERR_CORRUPT || read.code() == RAFTCS_ERR_VERSION_MISMATCH,
                   "a manifest fails otherwise", read.text());
  ++accepted;
  require(std::string_view(text) == kText, "a file has other bytes");
}

}  // namespace

void make_seeds(const SeedSink& sink) {
  sink("list", '\0' + files::encode(sample().list).str());
  sink("extended",
       '\0' + files::encode(sample().list.in_format(files::ListFormat::extended)).str());
  sink("entries", raw("\1\1\1a\2\0\3a/b\1\5\1c\0\0"));
  sink("piece", '\2' + files::encode(files::Piece{1, 2, 5}).str());
  sink("manifest", '\3' + manifest_without_checksum());
}

}  // namespace raftcs::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace raftcs::fuzz;
  if (size > 8 << 10) return 0;
  abort_at_failed_checks();
  Input in(data, size);
  const uint64_t kind = in.below(4);
  if (kind == 0) check_list(raftcs::Bytes::copy(in.rest()));
  if (kind == 1) check_list_with_digest(in);
  if (kind == 2) check_piece(raftcs::Bytes::copy(in.rest()));
  if (kind == 3) check_manifest(in.rest());
  return 0;
}
