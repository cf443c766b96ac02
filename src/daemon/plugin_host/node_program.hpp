// node_program.hpp: the command line of a NAME.run file that is written for Node.js.
//
// Node.js takes the kind of a module from its file name, so it cannot run an ES module named .run.
// Nor can it run a replaced file from a descriptor. A short script loads the file in both cases.
#pragma once

#include <unistd.h>

#include <sstream>
#include <string>
#include <vector>

namespace tools {

// Runs descriptor 3 as the main module, under the name of the first argument.
constexpr char kNodeLoader[] = R"js({
if (parseInt(process.versions.node) < 26) {
  console.error(`Node.js 26 or later is needed, but ${process.execPath} is ${process.version}`);
  process.exit(1);
}
const fs = require('fs'), path = require('path'), vm = require('vm'), Module = require('module');
const named = process.argv[1] = path.resolve(process.argv[1]);
const file = fs.existsSync(named) ? fs.realpathSync(named) : named;
const bytes = Buffer.alloc(fs.fstatSync(3).size), url = require('url').pathToFileURL(file).href;
const source = bytes.toString('utf8', 0, fs.readSync(3, bytes, 0, bytes.length, 0));
const locals = ['exports', 'require', 'module', '__filename', '__dirname'];
for (const name of locals) delete globalThis[name];
let format = 'commonjs';
try { vm.compileFunction(source.replace('#!', '//'), locals); } catch (error) {
  if (/\b(import|export|await)\b/.test(source)) format = 'module';
}
const main = { url, source, format, shortCircuit: true };
const hook = (name, context, next) => name === url || name === file ? main : next(name, context);
Module.registerHooks({ resolve: hook, load: hook });
Module.runMain(file);
})js";

// Returns the command that precedes the file's path and arguments. It is empty unless the "#!" line
// of `head` ends with node and its options.
inline std::vector<std::string> node_command(const std::string& head) {
  if (!head.starts_with("#!")) return {};
  std::istringstream line(head.substr(2, head.find('\n') - 2));
  std::string interpreter, argument;  // as the kernel splits the line
  std::getline(line >> interpreter >> std::ws, argument);
  argument.erase(argument.find_last_not_of(" \t") + 1);
  if (head.find('\r') < head.find('\n')) return {};  // exec reports that
  std::string program = interpreter;
  std::istringstream words(argument);
  for (std::string word; words >> word;)
    if (word[0] != '-') program = word;
  program.erase(0, program.rfind('/') + 1);
  if (program != "node" && program != "nodejs") return {};
  if (argument.empty()) return {interpreter, "-e", kNodeLoader, "--"};
  return {interpreter, argument, "-e", kNodeLoader, "--"};
}

// Returns if the file that is open as descriptor 3 is another kind of program, or if exec fails.
inline void exec_if_node_program(const char* path, const char* address) {
  std::string head(256, '\0');
  if (::pread(3, head.data(), head.size(), 0) <= 0) return;
  std::vector<std::string> words = node_command(head);
  if (words.empty()) return;
  words.insert(words.end(), {path, address});
  std::vector<char*> arguments(words.size() + 1, nullptr);
  for (size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  ::execv(arguments[0], arguments.data());
}

}  // namespace tools
