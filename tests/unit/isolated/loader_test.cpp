// Which plugin files run out of process, and the errors for those that cannot run.
#include "isolated/loader.hpp"

#include <sys/stat.h>

#include "isolated/types.hpp"
#include "twins.hpp"

namespace raftcs::isolated::TEST_FILE {
namespace {

class Scripts {
 public:
  explicit Scripts(DurationNs timeout_ns = 60 * kNsPerSecond) : loader(options(timeout_ns)) {
    std::string name = (std::filesystem::temp_directory_path() / "raftcs-run-XXXXXX").string();
    path = mkdtemp(name.data());
    setenv("PATH", (built("bin") + ":/usr/bin:/bin").c_str(), 1);
    registry.set_apart(&loader);
  }
  ~Scripts() { std::filesystem::remove_all(path); }
  std::string refusal(const std::string& script, mode_t mode = 0755) {
    const std::filesystem::path file = path / "x.run";
    std::ofstream(path / "new") << "#!/bin/sh\n" << script << "\n";
    chmod((path / "new").c_str(), mode);
    std::filesystem::rename(path / "new", file);
    return again();
  }
  std::string again() {
    const auto loaded = registry.load_file(path / "x.run");
    return loaded.is_ok() ? "" : loaded.status().text();
  }
  static Options options(DurationNs timeout_ns) {
    Options o;
    o.timeout_ns = timeout_ns;
    return o;
  }
  std::filesystem::path path;
  std::string log;
  Loader loader;
  plugin::Registry registry{
      [this](int, std::string_view line) { log += std::string(line) + "\n"; }};
};

void expect_part(const std::string& text, const std::string& part) {
  EXPECT_NE(text.find(part), std::string::npos) << text.substr(0, 1000);
}

}  // namespace

TEST(Loader, IsolatesConfiguredFilesAndAllExecutables) {
  Options options;
  EXPECT_FALSE(Loader(options).takes("a.so"));
  EXPECT_TRUE(Loader(options).takes("a.run"));
  options.files = {"a.so"};
  EXPECT_TRUE(Loader(options).takes("a.so"));
  EXPECT_FALSE(Loader(options).takes("b.so"));
  options.files = {"*"};
  EXPECT_TRUE(Loader(options).takes("b.so"));
  EXPECT_FALSE(Loader(options).takes("README.md"));
}

// Long output is logged in parts (kLineBytesMax), and read in steps (kReadsAtOnce).
TEST(Loader, SaysHowAProgramFails) {
  Scripts scripts;
  expect_part(scripts.refusal("exit 0", 0644), "it is not executable (chmod +x)");
  expect_part(scripts.refusal("exit 0", 0757), "it is world-writable");
  expect_part(scripts.refusal("echo no module named tea >&2; exit 3"),
              "the plugin process exited with code 3; last output: no module named tea");
  expect_part(scripts.log, "x.run says: no module named tea");
  expect_part(Scripts(300 * kNsPerMs).refusal("exec sleep 100"), "had not answered for 300 ms");
  expect_part(scripts.refusal("head -c 1000000 /dev/zero | tr '\\0' x; echo; echo over; exit 4"),
              "exited with code 4; last output: over");
  expect_part(scripts.log, "x.run says: " + std::string(4096, 'x') + "\n");
}

// kPauseNs
TEST(Loader, AProgramThatFailedIsNotRunAgainAtOnce) {
  Scripts scripts;
  const std::string count = "echo x >> " + (scripts.path / "runs").string() + "; exit 1";
  const auto runs = [&] { return std::filesystem::file_size(scripts.path / "runs") / 2; };
  const std::string said = scripts.refusal(count);
  EXPECT_EQ(scripts.again(), said);
  EXPECT_EQ(scripts.again(), said);
  EXPECT_EQ(runs(), 1u);
  scripts.refusal(count);  // another file
  EXPECT_EQ(runs(), 2u);
}

TEST(Loader, ALibraryThatIsNotAPluginIsRejectedWithTheReason) {
  Node node(built("plugins-hostile/sum_1.so"));
  Options options;
  options.files = {"*"};
  Loader loader(options);
  const auto accept = [](const std::string&) { return Status::ok(); };
  const auto loaded =
      loader.load(built("plugins-hostile/wrong_magic.so"), node.registry.host(), accept);
  expect_part(loaded.status().text(), "does not carry the mark of a raftcs plugin");
}

TEST(Loader, PluginsFindFilesInTheirOwnDirectory) {
  Options options;
  options.files = {"*"};
  for (const bool apart : {false, true})
    expect_part(Node(built("plugins-hostile/needs_beside.so"), options, apart).log,
                "loaded from needs_beside.so with 1 type");
  Scripts scripts;
  std::ofstream(scripts.path / "tea") << "green";
  expect_part(scripts.refusal("cat \"${0%/*}/tea\"; exit 3"), "last output: green");
}

// A replacement process must run the code that was loaded, not later contents of the file.
TEST(Loader, AFileThatWasWrittenToIsNotRunAgain) {
  const Scripts scripts;
  const std::filesystem::path file = scripts.path / "sum.so";
  std::filesystem::copy_file(built("plugins-hostile/sum_1.so"), file);
  Options options;
  options.files = {"*"};
  Node node(file, options);
  node.begin("org.test.sum");
  EXPECT_EQ(node.call("5"), "5");
  std::filesystem::rename(file, scripts.path / "old.so");
  std::filesystem::copy_file(built("plugins-hostile/sum_2.so"), file);
  kill_children();
  EXPECT_EQ(node.call("5"), "10") << "another file has its name";
  std::ofstream(scripts.path / "old.so", std::ios::app) << "more";
  kill_children();
  expect_part(node.call("5"), "sum.so was modified after it had been loaded");
}

// kTypesMax
TEST(Types, AreLimitedAndReleased) {
  for (int round = 0; round < 2; ++round) {
    Types types;
    wire::ProgramType told;
    told.id = "org.test.many";
    for (int i = 0; i < 256; ++i) ASSERT_TRUE(types.add({}, {}, told).is_ok());
    expect_part(types.add({}, {}, told).status().text(), "256 out-of-process types");
  }
}

TEST(Loader, AnInProcessPluginIsIsolatedForDecoupledServices) {
  Scripts s;
  const auto put = [&](const char* name) {
    std::filesystem::copy_file(built("plugins-hostile") + "/" + name, s.path / "new");
    std::filesystem::rename(s.path / "new", s.path / "sum.so");
  };
  put("sum_1.so");
  ASSERT_TRUE(s.registry.set_directory(s.path).is_ok());
  const raftcs_sm_type_t* in_node = s.registry.find("org.test.sum");
  ASSERT_NE(in_node, nullptr) << s.log;
  EXPECT_FALSE(s.registry.list().front().isolated);

  put("sum_2.so");  // the process gets the file that was loaded
  const raftcs_sm_type_t* apart = s.registry.apart().find("org.test.sum");
  ASSERT_NE(apart, nullptr) << s.registry.apart().why_none("org.test.sum");
  EXPECT_NE(apart->apply, in_node->apply);
  EXPECT_EQ(apart->apply_version_max, 1u);
  EXPECT_EQ(s.registry.apart().find("org.test.sum"), apart);
  EXPECT_EQ(s.registry.find("org.test.sum"), in_node);
  EXPECT_TRUE(s.registry.list().front().isolated);

  const raftcs_sm_type_t* newer = s.registry.apart().find_for("org.test.sum", {2, 0});
  ASSERT_NE(newer, nullptr);
  EXPECT_EQ(newer->apply_version_max, 2u);
  EXPECT_NE(newer->apply, s.registry.find("org.test.sum")->apply);
}

}  // namespace raftcs::isolated::TEST_FILE
