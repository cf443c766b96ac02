// change_stream_test.cpp: each change is sent once, whatever happens to sessions and readers.
#include "gateway/change_stream.hpp"

#include <gtest/gtest.h>

#include "packed.hpp"
#include "requests.hpp"
#include "tools/common/msgpack.hpp"

namespace gateway::TEST_FILE {
namespace {

using Place = ChangeStream::Place;

std::string asked(ChangeStream& stream) {
  const auto message = stream.next();
  return message ? tools::json_of_msgpack(message->payload)->dump() : "";
}

void accept(ChangeStream& stream) { EXPECT_FALSE(stream.answered({.app_code = 0})); }

// Returns the events in short form: "put a=1 @5.1;"
std::string told(ChangeStream& stream) {
  std::string out, id;
  const std::string text = stream.take();
  std::string event;
  for (size_t at = 0; at < text.size();) {
    const std::string line = text.substr(at, text.find('\n', at) - at);
    at += line.size() + 1;
    if (line.starts_with("id: ")) id = " @" + line.substr(4);
    if (id == " @9223372036854775807.0") id = " @listing";
    if (line.starts_with("event: ")) event = line.substr(7);
    if (!line.starts_with("data: ")) continue;
    const Json data = Json::parse(line.substr(6));
    out += event + (data.contains("key") ? " " + data["key"].get<std::string>() : "") +
           (data.contains("value") ? "=" + data["value"].get<std::string>() : "") + id + ";";
    id.clear();
  }
  return out;
}

void put(ChangeStream& stream, std::string_view key, std::string_view value, uint64_t version) {
  stream.changed(packed("put", key, value, version));
}

// Returns a stream that has listed the keys at version 7. One key was newer when it was read.
ChangeStream begun() {
  ChangeStream stream("s/", true, std::nullopt);
  EXPECT_EQ(asked(stream), R"(["watch","s/",true,9223372036854775807])");
  EXPECT_FALSE(stream.answered({.app_code = 8, .data = packed(1, 7)}));
  EXPECT_EQ(asked(stream), R"(["range","s/","s0",1000])");
  const std::string first = packed(true, std::make_tuple(std::make_tuple("s/a", "1", 3)));
  EXPECT_FALSE(stream.answered({.data = first}));
  EXPECT_EQ(asked(stream), R"(["range","s/a\u0000","s0",1000])");
  const std::string second = packed(false, std::make_tuple(std::make_tuple("s/b", "2", 9)));
  EXPECT_FALSE(stream.answered({.data = second}));
  EXPECT_EQ(asked(stream), R"(["watch","s/",true,7])");
  accept(stream);
  EXPECT_EQ(asked(stream), "");
  return stream;
}

TEST(ChangeStreams, StartWithAListingOfTheExistingKeys) {
  ChangeStream stream = begun();
  EXPECT_EQ(told(stream), "put s/a=1 @listing;put s/b=2 @listing;current @7.0;");
  put(stream, "s/b", "old", 8);
  put(stream, "s/b", "2", 9);
  put(stream, "s/b", "3", 10);
  stream.changed(packed("del", "s/b", std::nullopt, 10));
  EXPECT_EQ(told(stream), "put s/b=3 @10.1;delete s/b @10.2;");
}

TEST(ChangeStreams, ResumeWithinAVersion) {
  ChangeStream stream("k", false, ChangeStream::place_of("10.1"));
  EXPECT_EQ(asked(stream), R"(["watch","k",false,10])");
  put(stream, "k", "first", 10);  // may come before the answer to the watch
  accept(stream);
  put(stream, "k", "second", 10);
  EXPECT_EQ(told(stream), "put k=second @10.2;");
  stream.go_on();  // a new session receives the whole version again
  EXPECT_EQ(asked(stream), R"(["watch","k",false,10])");
  accept(stream);
  for (const char* value : {"first", "second", "third"}) put(stream, "k", value, 10);
  EXPECT_EQ(told(stream), "put k=third @10.3;");
}

TEST(ChangeStreams, SendAResetWhenTheHistoryWasCompacted) {
  ChangeStream stream("k", false, Place{3, 0});
  EXPECT_FALSE(stream.answered({.app_code = 8, .data = packed(100, 200)}));
  EXPECT_EQ(asked(stream), R"(["range","k","k\u0000",1000])");
  EXPECT_FALSE(stream.answered({.data = packed(false, std::vector<std::tuple<std::string>>{})}));
  EXPECT_EQ(told(stream), "reset @listing;current @200.0;");
}

TEST(ChangeStreams, ASlowReaderPausesTheWatchAndResumesAtItsPosition) {
  ChangeStream stream("k", false, Place{3, 0});
  accept(stream);
  const std::string large(70 << 10, 'x');
  put(stream, "k", large, 4);
  EXPECT_FALSE(stream.is_behind());
  put(stream, "k", large, 5);
  EXPECT_TRUE(stream.is_behind()) << "more than kWaitingBytesMax";
  stream.go_on();
  EXPECT_EQ(asked(stream), "") << "not before there is room";
  EXPECT_GT(stream.take().size(), size_t{128} << 10);
  EXPECT_EQ(asked(stream), R"(["watch","k",false,5])");
}

TEST(ChangeStreams, AServiceErrorBecomesAnHttpError) {
  ChangeStream stream("k", false, std::nullopt);
  EXPECT_EQ(summary(*stream.answered({.app_code = 4})), "409 refused");
  EXPECT_EQ(summary(*stream.answered({.app_code = 8, .data = "odd"})), "500 refused");
}

TEST(ChangeStreams, AnEventIdEncodesTheStreamPosition) {
  EXPECT_EQ(ChangeStream::place_of("12.3")->version, 12u);
  EXPECT_EQ(ChangeStream::place_of("12.3")->told, 3u);
  EXPECT_EQ(ChangeStream::place_of("12")->told, 0u);
  for (const char* id : {"", "x", "12.", "12.x", "12,3", "12.3.4", "-1", "9223372036854775808"})
    EXPECT_FALSE(ChangeStream::place_of(id)) << id;
}

}  // namespace
}  // namespace gateway::TEST_FILE
