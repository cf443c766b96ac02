// options.cpp: see options.hpp.
#include "gateway/options.hpp"

#include <CLI/CLI.hpp>
#include <boost/asio/ip/address.hpp>
#include <charconv>
#include <cstdio>

#include "gateway/settings_file.hpp"
#include "tools/common/api.hpp"

namespace gateway {

namespace {

using tools::Failure;

constexpr size_t kUserBytesMax = 64;  // the limit in raftcs.h

void add_options(CLI::App& app, Options& options) {
  app.config_formatter(std::make_shared<SettingsFile>(app));
  app.set_config("--config", "", "a file with these options (TOML): listen = \"127.0.0.1:7080\"")
      ->type_name("FILE");
  app.add_option("-e,--endpoints", options.endpoints,
                 "client addresses of some or all servers, HOST:PORT[,HOST:PORT...]")
      ->envname("RAFTCS_ENDPOINTS")
      ->type_name("ENDPOINTS");
  app.add_option("--listen", options.listen, "listen address; default: 127.0.0.1:7080")
      ->type_name("ADDRESS:PORT");
  app.add_option("--tokens", options.tokens,
                 "file of bearer tokens, with lines TOKEN NAME ROLE[,ROLE...]")
      ->type_name("FILE");
  app.add_flag("--vouch")->description(
      "the default with --tokens: table services get the token's name as ctx.user. A --key needs "
      "the role vouch");
  app.add_option_function<std::string>(
         "--user", [&options](const std::string& name) { options.user = name; },
         "one ctx.user for all tokens, instead of their names; '': that of the gateway's key")
      ->type_name("NAME");
  app.add_option("--host", options.names,
                 "an accepted host name, besides IP addresses and localhost; may be repeated")
      ->delimiter(',')
      ->type_name("NAME");
  app.add_option("--certificate", options.certificate, "TLS certificate chain (PEM)")
      ->type_name("FILE");
  app.add_option("--certificate-key", options.certificate_key, "TLS private key (PEM)")
      ->type_name("FILE");
  app.add_flag("--plain-http", options.is_plain_http,
               "accept tokens without TLS on a public address, behind a proxy that ends TLS");
  app.add_option("--timeout", options.timeout_ms, "request timeout; default: 10000")
      ->type_name("MS")
      ->check(CLI::Range(100, 3'600'000));
  app.add_option("--key", options.key, "the gateway's secret key file; see raftcs keygen")
      ->envname("RAFTCS_KEY")
      ->type_name("FILE");
  app.add_option("--server-key", options.server_keys,
                 "the servers' public keys, or files that contain them")
      ->envname("RAFTCS_SERVER_KEY")
      ->type_name("FILE,...");
  app.add_option("--stage", options.stage,
                 "security.stage, while keys are rolled out: prepare or switch")
      ->envname("RAFTCS_STAGE")
      ->check(CLI::IsMember({"prepare", "switch", "done"}));
  app.add_option("--reads", options.reads, "where to send queries: leader or nearest")
      ->envname("RAFTCS_READS")
      ->check(CLI::IsMember({"leader", "nearest"}));
}

void check_user_options(const CLI::App& app, const Options& options) {
  const bool has_vouch = app.count("--vouch") != 0, has_user = app.count("--user") != 0;
  if (has_vouch && !app["--vouch"]->as<bool>())
    throw Failure(tools::kUsage,
                  "vouch cannot be turned off: remove the setting. To make all tokens one user, "
                  "name that user with --user NAME");
  if ((has_vouch || has_user) && options.tokens.empty())
    throw Failure(tools::kUsage, "--vouch and --user need --tokens: add it, or omit the option");
  if (options.user && options.user->size() > kUserBytesMax)
    throw Failure(tools::kUsage, "--user needs a name of at most 64 bytes");
}

}  // namespace

bool parse_command_line(int argc, char** argv, Options& options, int& exit_code) {
  CLI::App app("raftcs-gateway: HTTP gateway to a raftcs cluster");
  app.footer(
      "Example:\n"
      "  raftcs-gateway -e 127.0.0.1:7001\n"
      "  curl -X PUT localhost:7080/v1/kv/colour -d blue\n"
      "API description: /openapi.yaml");
  add_options(app, options);
  bool version = false;
  app.add_flag("--version", version, "print the version");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() != 0)
      throw Failure(tools::kUsage, std::string(error.what()) + "; raftcs-gateway --help explains.");
    exit_code = app.exit(error);
    return false;
  }
  // Usually an unset variable in a script or template. It must not turn authentication off.
  for (const std::string name : {"--config", "--tokens"})
    if (app.count(name) != 0 && app[name]->as<std::string>().empty())
      throw Failure(tools::kUsage,
                    name + ": the file name is empty; name a file or omit the option");
  if (options.certificate.empty() != options.certificate_key.empty())
    throw Failure(tools::kUsage, "TLS needs both --certificate and --certificate-key");
  if (options.is_plain_http && !options.certificate.empty())
    throw Failure(tools::kUsage, "--plain-http contradicts --certificate: omit one of them");
  check_user_options(app, options);
  if (!version) return true;
  std::printf("raftcs-gateway %s\n", tools::version_text().c_str());
  exit_code = tools::kDone;
  return false;
}

boost::asio::ip::tcp::endpoint listening_at(const Options& options) {
  const size_t colon = options.listen.rfind(':');
  std::string host = options.listen.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (host == "localhost") host = "127.0.0.1";
  const std::string digits = colon == std::string::npos ? "" : options.listen.substr(colon + 1);
  uint16_t port = 0;
  const auto [end, bad] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  boost::system::error_code error;
  const auto address = boost::asio::ip::make_address(host, error);
  if (error || digits.empty() || bad != std::errc() || end != digits.data() + digits.size())
    throw Failure(tools::kUsage, "--listen " + options.listen +
                                     ": ADDRESS:PORT is expected, as 127.0.0.1:7080, 0.0.0.0:7080 "
                                     "or [::]:7080");
  if (!address.is_loopback() && options.tokens.empty())
    throw Failure(tools::kUsage,
                  "--listen " + options.listen +
                      " is open to others, who could read and write everything: require "
                      "authentication with --tokens FILE, or listen on 127.0.0.1");
  if (!address.is_loopback() && options.certificate.empty() && !options.is_plain_http)
    throw Failure(tools::kUsage,
                  "--listen " + options.listen +
                      " would take tokens over the network in clear text: give --certificate and "
                      "--certificate-key. If a proxy ends TLS, give --plain-http, or set "
                      "plain-http = true in the settings file");
  return {address, port};
}

}  // namespace gateway
