// new.cpp: `raftcs new`: a project with a table service and its test.
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "cli/context.hpp"
#include "cli/develop/project_files.hpp"

namespace tools {

namespace {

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
  for (const ProjectFile& file : project_files()) {
    if (file.language != language) continue;
    const std::string text = fill_template(std::string(file.text), name);
    const std::string path = directory / fill_template(std::string(file.name), name);
    std::filesystem::create_directories(std::filesystem::path(path).parent_path());
    if (!(std::ofstream(path) << text << std::flush))
      throw Failure(kFailed, "cannot write " + path);
    if (file.name == "README.md") advice += text;
    if (text.starts_with("#!")) std::filesystem::permissions(path, std::filesystem::perms{0755});
  }
  context.json() ? print_json({{"directory", directory.string()}}) : write_out(advice);
  return kDone;
}

}  // namespace

void add_new_command(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand("new", "create a project with a table service and a test");
  auto directory = std::make_shared<std::string>(), language = std::make_shared<std::string>();
  std::set<std::string> languages;
  for (const ProjectFile& file : project_files()) languages.emplace(file.language);
  command->add_option("NAME", *directory, "a new directory; its last part names the service")
      ->required();
  command->add_option("--language", *language, "the language of the service")
      ->check(CLI::IsMember(languages))
      ->required();
  command->callback([&context, directory, language] {
    context.action = [&context, directory, language] {
      return create_project(context, *directory, *language);
    };
  });
}

}  // namespace tools
