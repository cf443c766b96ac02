// raftcs-gateway: an HTTP gateway to a cluster.
//
// One thread runs everything: the sockets and the events of libraftcs come into one loop. The only
// line on stdout is "ready listen=ADDRESS:PORT"; scripts wait for it.
//
// Exit codes: 0 stopped by a signal, 1 could not start, 2 command line.
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <boost/asio/signal_set.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <fstream>
#include <memory>
#include <optional>
#include <string>

#include "gateway/cluster.hpp"
#include "gateway/gateway.hpp"
#include "gateway/listener.hpp"
#include "gateway/options.hpp"
#include "tools/common/api.hpp"
#include "tools/common/notify.hpp"
#include "tools/common/payload.hpp"
#include "tools/common/standard_streams.hpp"

namespace {

using gateway::Options;
using tools::Failure;
using TlsContext = boost::asio::ssl::context;

constexpr size_t kConnectionsMax = 20'000;
constexpr size_t kHeldBytesMax = 256 << 20;  // bodies and answers of all connections
constexpr size_t kOtherDescriptors = 200;    // of the library; streams have their own share
constexpr std::chrono::seconds kLastAnswers{5};
constexpr std::chrono::milliseconds kLookForAnswers{20};

void say(const std::string& sentence) {
  std::fprintf(stderr, "raftcs-gateway: %s\n", tools::escape_controls(sentence).c_str());
}

// Raises the descriptor limit, which is low by default for the sake of select(), and returns how
// many connections the process can have.
size_t take_all_descriptors() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return kOtherDescriptors;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
  const size_t all = limit.rlim_cur;
  return std::min(kConnectionsMax, all > 4 * kOtherDescriptors ? all / 2 : all / 4);
}

void check_secret_file(const std::string& path) {
  struct stat about{};
  if (::stat(path.c_str(), &about) == 0 && S_ISREG(about.st_mode) &&
      (about.st_mode & (S_IROTH | S_IWOTH)) != 0)
    throw Failure(tools::kUsage, path +
                                     " is secret, but every user on this machine may use it. "
                                     "Give it to the gateway's user or group, and run: chmod o= " +
                                     path);
}

std::string read_whole_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text;
  for (std::string line; std::getline(file, line);) text += line + '\n';
  const int error = errno;
  if (!file.eof())
    throw Failure(tools::kUsage, "cannot read " + path + ": " + std::strerror(error));
  return text;
}

gateway::Tokens read_tokens(const std::string& path) {
  const auto tokens = gateway::Tokens::parse(read_whole_file(path));
  if (const auto* wrong = std::get_if<std::string>(&tokens))
    throw Failure(tools::kUsage, path + ": " + *wrong);
  return std::get<gateway::Tokens>(tokens);
}

// A reload may revoke the last token, but a start without any is a mistake.
std::optional<gateway::Tokens> read_first_tokens(const std::string& path) {
  if (path.empty()) return std::nullopt;
  check_secret_file(path);
  gateway::Tokens tokens = read_tokens(path);
  if (tokens.empty())
    throw Failure(tools::kUsage, path + ": it has no token, so every request would be refused");
  return tokens;
}

// OpenSSL loads keys with which no handshake can succeed, such as those on a curve that TLS lacks.
bool completes_handshake(TlsContext& tls) {
  constexpr int kFlightsMax = 8;
  using Connection = std::unique_ptr<SSL, decltype(&SSL_free)>;
  TlsContext trusting(TlsContext::tls_client);
  const Connection server(SSL_new(tls.native_handle()), SSL_free);
  const Connection client(SSL_new(trusting.native_handle()), SSL_free);
  BIO *server_end = nullptr, *client_end = nullptr;
  if (!server || !client || BIO_new_bio_pair(&server_end, 0, &client_end, 0) != 1) return false;
  SSL_set_bio(server.get(), server_end, server_end);
  SSL_set_bio(client.get(), client_end, client_end);
  for (int flight = 0; flight < kFlightsMax; ++flight) {
    const bool is_connected = SSL_connect(client.get()) == 1;
    if (SSL_accept(server.get()) == 1 && is_connected) return true;
  }
  return false;
}

gateway::Listener::Tls read_certificate(const Options& options) {
  if (options.certificate.empty()) return nullptr;
  const std::string &chain_path = options.certificate, &key_path = options.certificate_key;
  check_secret_file(key_path);
  const std::string chain = read_whole_file(chain_path), key = read_whole_file(key_path);
  const auto refuse = [](const std::string& reason) {
    ERR_clear_error();  // or a connection would take these errors for its own
    throw Failure(tools::kUsage, reason);
  };
  auto tls = std::make_shared<TlsContext>(TlsContext::tls_server);
  tls->set_options(TlsContext::default_workarounds | TlsContext::no_tlsv1 | TlsContext::no_tlsv1_1);
  // OpenSSL would otherwise stop the event loop to ask for a passphrase.
  tls->set_password_callback([](size_t, TlsContext::password_purpose) { return std::string(); });
  boost::system::error_code error;
  // The key comes first, so that a mismatch is not reported as a fault of its file.
  tls->use_private_key(boost::asio::buffer(key), TlsContext::pem, error);
  if (error) refuse(key_path + " has no complete private key in PEM format without a passphrase");
  tls->use_certificate_chain(boost::asio::buffer(chain), error);
  if (error)
    refuse(chain_path + " is not a usable chain of certificates in PEM format: " + error.message());
  if (SSL_CTX_check_private_key(tls->native_handle()) != 1)
    refuse(key_path + " is not the key of the first certificate in " + chain_path);
  if (!completes_handshake(*tls))
    refuse("no TLS handshake succeeds with " + chain_path + "; use an RSA or P-256 key");
  return tls;
}

class Program {
 public:
  explicit Program(const Options& options)
      : options_(options),
        cluster_(io_, config_of(options), std::chrono::milliseconds{options.timeout_ms}),
        gateway_(cluster_, read_first_tokens(options.tokens), options.names, options.user),
        listener_(io_, listening_at(options), surroundings_, read_certificate(options)) {
    wait_for_signal();
  }

  void run() {
    if (options_.tokens.empty())
      say("authentication is off: any local program may read and write. --tokens turns it on");
    std::printf("ready listen=%s\n", listener_.address().c_str());
    std::fflush(stdout);
    (void)tools::notify_service_manager("READY=1");
    for (;;) {
      try {
        io_.run();
        return;
      } catch (const std::exception& error) {  // out of memory: that one request is over
        say(error.what());
      }
    }
  }
  // Exits without destructors, because streams and connections still refer to each other.
  [[noreturn]] void leave() {
    cluster_.close();
    std::fflush(nullptr);
    std::_Exit(tools::kDone);
  }

 private:
  static raftcs::Config config_of(const Options& options) {
    tools::use_keys(options.key, options.server_keys, options.stage);
    tools::use_reads(options.reads);
    return tools::client_config(tools::parse_endpoints(options.endpoints), options.timeout_ms);
  }

  void wait_for_signal() {
    signals_.async_wait([this](const boost::system::error_code& error, int number) {
      if (error) return;
      if (number == SIGHUP)
        read_files_again();
      else
        stop();
      wait_for_signal();
    });
  }

  // Each file counts on its own, so that a fault in one cannot keep a revoked token in force.
  void read_files_again() {
    const bool has_tokens = options_.tokens.empty() || reload_tokens();
    const bool has_certificate = reload_certificate();
    gateway_.set_reload_failed(!has_tokens || !has_certificate);
    if (has_tokens && has_certificate) say("tokens and certificate were reloaded");
  }

  bool reload_tokens() {
    std::optional<gateway::Tokens> listed;
    try {
      listed = read_tokens(options_.tokens);
      if (listed->empty())
        say(options_.tokens +
            " has no token, so requests are refused until you add one and reload");
      check_secret_file(options_.tokens);
      gateway_.set_tokens(*listed);
      return true;
    } catch (const Failure& failure) {
      if (listed) gateway_.set_tokens(gateway_.tokens()->common_with(*listed));
      say(std::string(listed ? "only the removals from the tokens are in force: "
                             : "the earlier tokens stay in force: ") +
          failure.what());
      return false;
    }
  }

  bool reload_certificate() {
    try {
      listener_.set_tls(read_certificate(options_));
      return true;
    } catch (const Failure& failure) {
      say(std::string("the earlier certificate stays in force: ") + failure.what());
      return false;
    }
  }

  // Finishes the requests in progress. A second signal stops at once.
  void stop() {
    if (surroundings_.is_ending) return io_.stop();
    (void)tools::notify_service_manager("STOPPING=1");
    listener_.stop();
    stop_at_ = Clock::now() + kLastAnswers;
    wait_for_answers();
  }
  void wait_for_answers() {
    if (surroundings_.answering == 0 || Clock::now() >= stop_at_) return io_.stop();
    last_answers_.expires_after(kLookForAnswers);
    last_answers_.async_wait([this](const boost::system::error_code&) { wait_for_answers(); });
  }

  using Clock = std::chrono::steady_clock;

  const Options options_;
  boost::asio::io_context io_{1};
  boost::asio::signal_set signals_{io_, SIGINT, SIGTERM, SIGHUP};
  gateway::Cluster cluster_;
  gateway::Gateway gateway_;
  gateway::ConnectionLimiter crowd_{take_all_descriptors(), kHeldBytesMax};
  gateway::Surroundings surroundings_{gateway_, crowd_};
  gateway::Listener listener_;
  boost::asio::steady_timer last_answers_{io_};
  Clock::time_point stop_at_;
};

}  // namespace

int main(int argc, char** argv) {
  tools::occupy_standard_streams();
  std::signal(SIGPIPE, SIG_IGN);
  try {
    Options options;
    int exit_code = tools::kDone;
    if (!gateway::parse_command_line(argc, argv, options, exit_code)) return exit_code;
    Program program(options);
    program.run();
    program.leave();
  } catch (const Failure& failure) {
    say(failure.what());
    return failure.exit_code();
  } catch (const std::exception& error) {
    say(error.what());
    return tools::kFailed;
  }
}
