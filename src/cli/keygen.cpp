// keygen.cpp: `raftcs keygen`: a pair of keys for a server, a member or a client.
#include "cli/context.hpp"

namespace tools {

void add_keygen_command(CLI::App& app, Context& context) {
  CLI::App* command =
      app.add_subcommand("keygen", "generate a key pair: FILE.key (secret) and FILE.pub (public)");
  auto path = std::make_shared<std::string>();
  command->add_option("FILE", *path, "output path, without the extension")->required();
  command->callback([&context, path] {
    context.action = [path] {
      raftcs_error_t* error = nullptr;
      const raftcs_status_t status = raftcs_make_keys(path->c_str(), &error);
      if (status != RAFTCS_OK)
        throw Failure(status == RAFTCS_ERR_INVALID_ARGUMENT ? kUsage : kFailed,
                      "keygen: " + take_error(error, status));
      write_out(*path + ".key is secret: the setting security.key of its owner\n" + *path +
                    ".pub is for the others: security.allow and security.server_keys\n",
                After::kDoing);
      return static_cast<int>(kDone);
    };
  });
}

}  // namespace tools
