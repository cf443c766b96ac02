// How bytes are displayed: the output never contains terminal control sequences.
#include "tools/common/payload.hpp"

#include <gtest/gtest.h>

#include <string_view>

#include "raftcs_msgpack.hpp"
#include "tools/common/msgpack.hpp"

namespace tools::TEST_FILE {
namespace {

using std::literals::operator""sv;

TEST(Payload, IsShownAsAStringJsonOrHex) {  // kShownMax
  EXPECT_EQ(payload_text("reset"), "reset");
  EXPECT_EQ(payload_text("Grüße, 世界"), "Grüße, 世界");
  EXPECT_EQ(payload_text(""), "\"\"");
  EXPECT_EQ(payload_text("a\nb"), "\"a\\nb\"");
  EXPECT_EQ(payload_text(raftcs::pack("set", "ключ", -5)), "[\"set\",\"ключ\",-5]");
  EXPECT_EQ(payload_text("\xff\xfe"), "0xfffe");
  EXPECT_EQ(payload_text(std::string(200, 'x')), std::string(200, 'x'));
  EXPECT_EQ(payload_text(std::string(201, 'x')), std::string(200, 'x') + "... (201 bytes)");
  std::string umlauts = "x";
  for (int i = 0; i < 200; ++i) umlauts += "ü";
  const std::string cut = payload_text(umlauts);
  EXPECT_EQ(cut.substr(199), "... (401 bytes)") << "between two letters";
  EXPECT_TRUE(is_harmless(cut));
}

TEST(Payload, AnyMsgpackIsShown) {
  const auto shown = [](std::string_view bytes) { return payload_text(bytes); };
  EXPECT_EQ(shown("\x95\xc0\xc3\xca\x3f\xc0\x00\x00\xcb\x3f\xf8\x00\x00\x00\x00\x00\x00\xd0\xff"
                  ""sv),
            "[null,true,1.5,1.5,-1]");
  EXPECT_EQ(shown("\x83\xa1k\xcd\x01\x00\x05\xd1\xff\x00\xa1"
                  "e\xd4\x01\x02"sv),
            "{\"k\":256,\"5\":-256,\"e\":\"extension\"}");
  EXPECT_EQ(shown("\x92\xcf\xff\xff\xff\xff\xff\xff\xff\xff\xc4\x01\xff"sv),
            "[18446744073709551615,\"0xff\"]");
  EXPECT_EQ(shown("\x92\xff"sv), "0x92ff") << "cut off";
  const std::string deep = std::string(100'000, '\x91') + '\x01';
  EXPECT_EQ(shown(deep).substr(0, 4), "0x91") << "kDepthMax";
}

TEST(Payload, NothingReachesATerminalRaw) {
  for (const std::string bad : {"\x1b[2J", "\x7f",
                                "\xc2\x9b"
                                "2J",
                                "\xe2\x80\xae"
                                "abc",
                                "\a"}) {
    EXPECT_FALSE(is_harmless(bad));
    EXPECT_TRUE(is_harmless(payload_text(bad))) << payload_text(bad);
    const std::string packed = raftcs::pack("x", bad, "\xff");
    EXPECT_TRUE(is_harmless(payload_text(packed))) << payload_text(packed);
  }
  EXPECT_EQ(terminal_text(std::string(300, 'x')), std::string(300, 'x'));
  EXPECT_TRUE(is_harmless(terminal_text("a plugin threw \x1b[2J")));
  EXPECT_FALSE(is_harmless("\xed\xa0\x80")) << "a surrogate";
  EXPECT_FALSE(is_harmless("\xc0\xaf")) << "a long form";
}

std::string as_json(std::string_view bytes, BytesAs form = BytesAs::digits) {
  const auto json = json_of_msgpack(bytes, form);
  return json ? json->dump() : "invalid";
}

constexpr auto kAllTypes =
    "\x9b\xc0\xc3\xff\xcf\xff\xff\xff\xff\xff\xff\xff\xff\xca\x7f\x80\0\0\xa0\xa1\xff\xc4\1x\xd4\1"
    "\2"
    "\x82\xa1z\x90\7\x80\xc4\0"sv;

TEST(MsgpackAsJson, ReadsEveryType) {
  EXPECT_EQ(as_json(kAllTypes), R"([null,true,-1,18446744073709551615,null,"","0xff","x",)"
                                R"("extension",{"z":[],"7":{}},""])");
  EXPECT_EQ(as_json(kAllTypes, BytesAs::object),
            R"([null,true,-1,18446744073709551615,"Infinity","",{"base64":"/w=="},)"
            R"({"base64":"eA=="},"extension",{"z":[],"7":{}},{"base64":""}])");
}

TEST(MsgpackAsJson, RejectsMalformedInput) {
  for (size_t size = 0; size < kAllTypes.size(); ++size)
    EXPECT_EQ(as_json(kAllTypes.substr(0, size)), "invalid") << size;
  for (const char* bytes : {"\1\1", "\xc1", "\xdd\xff\xff\xff\xff", "\xdb\xff\xff\xff\xff"})
    EXPECT_EQ(as_json(bytes), "invalid");
}

TEST(MsgpackAsJson, LimitsTheDepth) {
  EXPECT_NE(as_json(std::string(32, '\x91') + '\x90'), "invalid");
  EXPECT_EQ(as_json(std::string(33, '\x91') + '\1'), "invalid");
}

}  // namespace
}  // namespace tools::TEST_FILE
