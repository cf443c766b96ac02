// Messages between a node and a plugin process. They match docs/extend/plugin-protocol.md, and a
// reader may know more or fewer fields than the writer.
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "wire/program_messages.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

Bytes bytes_of(const std::string& hex) {
  std::vector<uint8_t> bytes;
  std::istringstream in(hex);
  for (std::string byte; in >> byte;)
    bytes.push_back(static_cast<uint8_t>(std::stoi(byte, nullptr, 16)));
  return Bytes::adopt(std::move(bytes));
}

// The lines of hexadecimal bytes in the page, in their order; what follows two blanks is a remark.
std::vector<Bytes> examples() {
  std::ifstream in(std::string(RAFTCS_SOURCE_DIR) + "/docs/extend/plugin-protocol.md");
  std::vector<Bytes> all;
  std::string message;
  for (std::string line; std::getline(in, line);) {
    const bool is_bytes = line.size() > 6 && line.compare(0, 4, "    ") == 0 &&
                          isxdigit(line[4]) != 0 && isxdigit(line[5]) != 0 && (line[6] == ' ');
    if (is_bytes) message += line.substr(4, line.find("  ", 4) - 4) + " ";
    if (is_bytes || message.empty()) continue;
    all.push_back(bytes_of(message));
    message.clear();
  }
  return all;
}

template <class M>
M read(const Bytes& frame) {
  auto message = decode_program(frame);
  EXPECT_TRUE(message.is_ok()) << message.status().text();
  if (!message || !std::holds_alternative<M>(*message)) {
    ADD_FAILURE() << "another message";
    return {};
  }
  return std::get<M>(*message);
}

std::string refusal(const std::string& hex) {
  const Bytes frame = bytes_of(hex);
  return decode_program(frame).status().text();
}

}  // namespace

TEST(Program, CreateHasAFieldForSettingsOnlyIfThereAreAny) {
  ProgramCreate create{"t", "s", 1, {}};
  EXPECT_EQ(encode_program(create), bytes_of("95 a6 63 72 65 61 74 65 a1 74 a1 73 01 90"));
  create.settings = {{"cache", "1"}};
  const Bytes frame = encode_program(create);
  EXPECT_EQ(read<ProgramCreate>(frame).settings, create.settings);
}

TEST(Program, TheDocumentedExamplesMatchTheCodec) {
  const std::vector<Bytes> all = examples();
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(all[0], encode_program(ProgramApply{1, 1'000'000'000, {{7, 3, "tea"}}}));
  // A short form of what encode_program() writes in full.
  const auto done = read<ProgramDone>(all[1]);
  EXPECT_EQ(done.status, RAFTCS_OK);
  ASSERT_EQ(done.replies.size(), 1u);
  EXPECT_EQ(done.replies[0].data, "1");
  EXPECT_EQ(done.next_timer_ns, INT64_MAX);
}

TEST(Program, MessagesRoundTrip) {
  ProgramSessionEnded ended;
  ended.apply_version = 3;
  ended.time_ns = -5;
  ended.session = UINT64_MAX;
  ended.capabilities = {{"a", "b"}, {"c", ""}};
  ended.end_reason = 2;
  ended.undelivered = {"x", std::string_view("\0y", 2)};
  const Bytes frame = encode_program(ended);
  const auto e = read<ProgramSessionEnded>(frame);
  EXPECT_EQ(e.time_ns, -5);
  EXPECT_EQ(e.session, UINT64_MAX);
  EXPECT_EQ(e.capabilities, ended.capabilities);
  EXPECT_EQ(e.undelivered, ended.undelivered);
  ProgramDone done;
  done.status = -502;
  done.replies = {{0, 1, "no"}, {1, 0, ""}};
  done.next_timer_ns = 9;
  done.digest = UINT64_MAX;
  done.reason = "why";
  const Bytes last = encode_program(done);
  const auto d = read<ProgramDone>(last);
  EXPECT_EQ(d.status, -502);
  EXPECT_EQ(d.replies[0].app_code, 1);
  EXPECT_EQ(d.digest, UINT64_MAX);
  EXPECT_EQ(d.reason, "why");
  EXPECT_EQ(encode_program(d), last);
}

TEST(Program, FieldsMayBeMissingAtTheEndOrBeNew) {
  const Bytes hello = bytes_of("95 a5 68 65 6c 6c 6f 01 a1 74 a1 31 91 91 a1 78");
  const auto h = read<ProgramHello>(hello);
  ASSERT_EQ(h.types.size(), 1u);
  EXPECT_EQ(h.types[0].id, "x");
  EXPECT_EQ(h.types[0].apply_version_max, 1u);
  const Bytes status = bytes_of("94 a6 73 74 61 74 75 73 ff 93 01 02 03 c0");
  EXPECT_EQ(read<ProgramStatus>(status).status, -1);
}

// ["done", 0, [], next timer, digest]: the bytes are those of msgpackr and @msgpack/msgpack.
TEST(Program, AcceptsFloatsAsIntegers) {
  const auto done = [](const std::string& timer, const std::string& digest = "00") {
    return read<ProgramDone>(bytes_of("95 a4 64 6f 6e 65 00 90 " + timer + " " + digest));
  };
  EXPECT_EQ(done("cb 41 f0 04 cc b0 00 00 00").next_timer_ns, 4'300'000'000);
  EXPECT_EQ(done("cb 43 40 00 00 00 00 00 00").next_timer_ns, int64_t{1} << 53);
  EXPECT_EQ(done("ca 3f 80 00 00").next_timer_ns, 1) << "a float of 32 bits";
  EXPECT_EQ(done("cb 3f f8 00 00 00 00 00 00").next_timer_ns, 2) << "1.5: not before it";
  EXPECT_EQ(done("cb 7f f0 00 00 00 00 00 00").next_timer_ns, INT64_MAX) << "infinity";
  EXPECT_EQ(done("cb 43 e0 00 00 00 00 00 00").next_timer_ns, INT64_MAX) << "2^63";
  EXPECT_EQ(done("cb ff f0 00 00 00 00 00 00").next_timer_ns, INT64_MIN) << "-infinity";
  EXPECT_EQ(done("cf ff ff ff ff ff ff ff ff").next_timer_ns, INT64_MAX);
  EXPECT_EQ(done("c0").next_timer_ns, INT64_MAX) << "nil";
  EXPECT_EQ(done("00", "cb 43 e1 58 e4 60 91 3d 00").digest, 10'000'000'000'000'000'000u);
  EXPECT_EQ(done("00", "ff").digest, UINT64_MAX) << "signed, as in Java";
  EXPECT_EQ(done("00", "cb c1 e0 00 00 00 20 00 00").digest, uint64_t(-2'147'483'649));

  const Bytes push = bytes_of("93 a4 70 75 73 68 cb 41 f0 00 00 00 00 00 00 c4 01 78");
  EXPECT_EQ(read<ProgramPush>(push).session, uint64_t{1} << 32);
  const Bytes reply = bytes_of("94 a5 72 65 70 6c 79 ca 40 00 00 00 cb 40 08 00 00 00 00 00 00 c0");
  EXPECT_EQ(read<ProgramReply>(reply).entry, 2u);
  EXPECT_EQ(read<ProgramReply>(reply).app_code, 3);
}

TEST(Program, AcceptsStringsAndBytesInterchangeably) {
  const Bytes reply = bytes_of("94 a5 72 65 70 6c 79 00 00 a2 6f 6b");
  EXPECT_EQ(read<ProgramReply>(reply).data, "ok");
  const Bytes log = bytes_of("93 a3 6c 6f 67 01 c4 02 6f 6b");
  EXPECT_EQ(read<ProgramLog>(log).text, "ok");
  const Bytes done = bytes_of("93 a4 64 6f 6e 65 00 c0");  // nil: no replies
  EXPECT_TRUE(read<ProgramDone>(done).replies.empty());
}

TEST(Program, AWrongValueIsReportedWithTheExpectedType) {
  const std::string done = "95 a4 64 6f 6e 65 00 90 ";
  EXPECT_EQ(refusal(done + "cb 7f f8 00 00 00 00 00 00 00"),
            "done: `next_timer_ns` is a float that is not a whole number of 64 bits (byte 17)");
  EXPECT_EQ(refusal(done + "a1 35 00"),
            "done: `next_timer_ns` is a string instead of an integer (byte 8)");
  EXPECT_EQ(refusal(done + "00 cb 43 f0 00 00 00 00 00 00"),
            "done: `digest` is a float that is not a whole number of 64 bits (byte 18)");
  EXPECT_EQ(refusal("92 a4 64 6f 6e 65 cb 3f f8 00 00 00 00 00 00"),
            "done: `status` is a float that is not a whole number of 64 bits (byte 15)");
  EXPECT_EQ(refusal("92 a4 64 6f 6e 65 cb 41 f0 00 00 00 00 00 00"),
            "done: `status` is out of range (byte 15)");
  EXPECT_EQ(refusal("93 a4 70 75 73 68 ff c0"), "push: `session` is out of range (byte 7)");
  EXPECT_EQ(refusal("93 a4 70 75 73 68 d4 00 00 c0"),  // undefined, as msgpackr writes it
            "push: `session` is an extension type instead of an integer (byte 6)");
  EXPECT_EQ(refusal("92 a5 77 72 69 74 65 01"),
            "write: `data` is an integer instead of a byte string (byte 7)");
  EXPECT_EQ(refusal("92 a4 64 6f 6e 65 cb 3f f8"),
            "done: `status` is cut off by the end of the frame (byte 6)");
}

TEST(Program, MalformedMessagesAreRejected) {
  EXPECT_NE(refusal("").find("is missing"), std::string::npos);
  EXPECT_NE(refusal("90").find("is empty"), std::string::npos);
  EXPECT_EQ(refusal("91 a3 66 6f 6f"), "there is no message 'foo'");
  EXPECT_NE(refusal("92 a6 73 74 61 74 75 73 a1 78").find("`status`"), std::string::npos);
  EXPECT_NE(refusal("92 a6 73 74 61 74 75 73 01 01").find("after its end"), std::string::npos);
  EXPECT_NE(refusal("92 a4 64 61 74 61 c4 ff").find("cut off"), std::string::npos);
}

}  // namespace raftcs::wire::TEST_FILE
