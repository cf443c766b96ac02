// new.cpp: `raftcs new`: a project with a table service and its test.
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "raftcs/context.hpp"

namespace tools {

namespace {

struct ProjectFile {
  std::string_view language, name, text;
};

// %name% is the name of the service, and %Class% that of its class.
constexpr ProjectFile kProjectFiles[] = {
    {"cpp", "README.md", R"(Edit `service.hpp`. To build, test and run it:

    cmake -B build && cmake --build build && ctest --test-dir build
    raftcs dev --plugins build

Then, in another terminal with the `RAFTCS_ENDPOINTS` that it prints:

    raftcs invoke %name% claim A1 ann
)"},
    {"cpp", "CMakeLists.txt", R"(cmake_minimum_required(VERSION 3.22)
project(%name% LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 20)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()
find_package(raftcs REQUIRED)

raftcs_add_plugin(plugin plugin.cpp)
set_target_properties(plugin PROPERTIES OUTPUT_NAME %name%)

enable_testing()
add_executable(test_service test_service.cpp)
target_link_libraries(test_service PRIVATE raftcs::raftcs)
add_test(NAME service COMMAND test_service)
)"},
    {"cpp", "service.hpp", R"(// Each command is a transaction. Keep all state in tables.
#pragma once

#include <raftcs_tables.hpp>

struct %Class% {
  static constexpr raftcs::ServiceInfo kService{.id = "org.example.%name%"};
  raftcs::Table<std::string, std::string> owners;
  RAFTCS_TABLES(owners)

  void claim(raftcs::Context&, std::string item, std::string who) {
    if (owners.contains(item)) throw raftcs::Refused(1, "taken");
    owners[item] = who;
  }
  std::optional<std::string> owner(std::string item) const { return owners.get(item); }

  static constexpr std::tuple kMethods{
      raftcs::Method<&%Class%::claim>("claim", "item", "who"),
      raftcs::Method<&%Class%::owner>("owner", "item")};
};
)"},
    {"cpp", "plugin.cpp", R"(#include "service.hpp"

RAFTCS_PLUGIN("%name%", "0.1.0", "example.org", "unspecified", raftcs::TableService<%Class%>)
)"},
    {"cpp", "test_service.cpp", R"(#include "service.hpp"

#include <raftcs_proxy.hpp>
#include <raftcs_test_cluster.hpp>

// A claim survives the loss of a node.
int main() {
  raftcs::TestCluster cluster(3, {raftcs::service_type<%Class%>()});
  raftcs::Client client = cluster.client();
  raftcs::Proxy<%Class%> service(client);
  service.call<&%Class%::claim>("A1", "ann");
  cluster.stop(0);
  return service.call<&%Class%::owner>("A1") == "ann" ? 0 : 1;
}
)"},
    {"python", "README.md", R"(Edit `%name%.run`; `service.py` is a link for importing it.
To test and run it:

    python3 -m unittest
    raftcs dev --plugins .

Then, in another terminal with the `RAFTCS_ENDPOINTS` that it prints:

    raftcs invoke %name% claim A1 ann
)"},
    {"python", "%name%.run", R"(#!/usr/bin/env python3
"""Each command is a transaction. Keep all state in tables."""
from typing import Optional

import raftcs


@raftcs.service("org.example.%name%")
class %Class%:
    owners = raftcs.Table(str, str)

    @raftcs.command
    def claim(self, ctx: raftcs.Context, item: str, who: str) -> None:
        if item in self.owners:
            raise raftcs.Refused(1, "taken")
        self.owners[item] = who

    @raftcs.query
    def owner(self, item: str) -> Optional[str]:
        return self.owners.get(item)


if __name__ == "__main__":
    raftcs.serve(%Class%)
)"},
    {"python", "test_service.py", R"(import unittest

import raftcs
from service import %Class%


class ServiceTest(unittest.TestCase):
    def test_a_claim_survives_the_loss_of_a_node(self) -> None:
        with raftcs.TestCluster(3, [%Class%]) as cluster:
            service = cluster.client().service(%Class%)
            service.claim("A1", "ann")
            cluster.stop(0)
            self.assertEqual(service.owner("A1"), "ann")
)"},
};

bool is_project_name(const std::string& name) {
  constexpr size_t kLengthMax = 32;
  return !name.empty() && name.size() <= kLengthMax && name[0] >= 'a' &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-") == std::string::npos;
}

// "seat-map" becomes "SeatMapService".
std::string class_name_of(const std::string& name) {
  std::string out;
  bool starts_word = true;
  for (const char c : name) {
    const bool separates = c == '-' || c == '_';
    if (!separates) out += starts_word && c >= 'a' ? static_cast<char>(c - 'a' + 'A') : c;
    starts_word = separates;
  }
  return out + "Service";
}

std::string fill_template(std::string text, const std::string& name) {
  for (const auto& [key, value] :
       {std::pair<std::string, std::string>{"%name%", name}, {"%Class%", class_name_of(name)}})
    for (size_t at = 0; (at = text.find(key, at)) != std::string::npos;)
      text.replace(at, key.size(), value);
  return text;
}

int create_project(const Context& context, const std::filesystem::path& directory,
                   const std::string& language) {
  const std::string name = directory.filename();
  if (!is_project_name(name))
    throw Failure(kUsage, "a project's name is a lowercase letter and up to 31 of a-z 0-9 _ -");
  if (std::error_code error; !std::filesystem::create_directory(directory, error))
    throw Failure(kFailed, std::string("cannot create ") + directory.c_str() + ": " +
                               (error ? error.message() : "it exists; choose another name"));
  std::string advice = std::string("Created ") + directory.c_str() + ". ";
  for (const ProjectFile& file : kProjectFiles) {
    if (file.language != language) continue;
    const std::string text = fill_template(std::string(file.text), name);
    const std::string path = directory / fill_template(std::string(file.name), name);
    if (!(std::ofstream(path) << text << std::flush))
      throw Failure(kFailed, "cannot write " + path);
    if (file.name == "README.md") advice += text;
    if (file.name.ends_with(".run")) {
      std::filesystem::permissions(path, std::filesystem::perms{0755});
      std::filesystem::create_symlink(name + ".run", directory / "service.py");
    }
  }
  context.json() ? print_json({{"directory", directory.string()}}) : write_out(advice);
  return kDone;
}

}  // namespace

void add_new_command(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand("new", "create a project with a table service and a test");
  auto directory = std::make_shared<std::string>(), language = std::make_shared<std::string>();
  command->add_option("NAME", *directory, "a new directory; its last part names the service")
      ->required();
  command->add_option("--language", *language, "the language of the service")
      ->check(CLI::IsMember({"cpp", "python"}))
      ->required();
  command->callback([&context, directory, language] {
    context.action = [&context, directory, language] {
      return create_project(context, *directory, *language);
    };
  });
}

}  // namespace tools
