// server_program.cpp: the node's end of a pipe.
#include "capi/server_program.hpp"

#include "isolated/program.hpp"
#include "isolated/types.hpp"
#include "plugin/descriptor.hpp"

namespace raftcs::capi {
namespace {

class PipeProgram final : public isolated::Program {
 public:
  PipeProgram(const isolated::Launch& launch, isolated::LogLineFn say)
      : timeout_ns_(launch.timeout_ns), is_cancelled_(launch.is_cancelled), say_(std::move(say)) {}
  ~PipeProgram() override { pipe_->close(); }

  Status offer_to(PipeBacklog& backlog) {
    if (backlog.put(pipe_, sys::mono_now()) == RAFTCS_OK) return {};
    return end("does not accept channels: call raftcs_program_accept until the server has stopped");
  }

  Status send(const Bytes& frame) override {
    if (pipe_->to_program.put(frame, sys::mono_now()) == RAFTCS_OK) return {};
    return end("closed its channel or does not read it");
  }

  Result<isolated::ReceivedMessage> receive(DurationNs timeout_ns) override {
    if (timeout_ns == 0) timeout_ns = timeout_ns_;
    const Mono until = sys::mono_now() + timeout_ns;
    for (Mono now = sys::mono_now(); now < until; now = sys::mono_now()) {
      isolated::ReceivedMessage word;
      const raftcs_status_t status =
          pipe_->to_node.take(std::min(until, now + kCancelPollNs), &word.frame);
      if (status == RAFTCS_ERR_CLOSED) return end("closed its channel");
      if (status == RAFTCS_OK) {
        auto message = wire::decode_program(word.frame);
        if (!message) return end("sent a malformed message: " + message.status().text());
        word.message = std::move(*message);
        const auto* log = std::get_if<wire::ProgramLog>(&word.message);
        if (log == nullptr) return word;
        say_(log->level, log->text);
      }
      if (is_cancelled_ && is_cancelled_())
        return Status(isolated::kProcessKilled, end("had its call cancelled").text());
    }
    return end("did not answer within " + std::to_string(timeout_ns / kNsPerMs) +
               " ms (plugins.timeout_ms)");
  }

  std::string exit_description() override {
    return pipe_->to_node.is_closed() ? end("closed its channel").text() : std::string();
  }
  int end_fd() const override { return -1; }
  const std::shared_ptr<files::Activity>& activity() const override { return activity_; }

 private:
  Status end(const std::string& why) {
    pipe_->close();
    return {isolated::kProcessExited, "the embedding program " + why};
  }

  const DurationNs timeout_ns_;
  const std::function<bool()> is_cancelled_;
  const isolated::LogLineFn say_;
  const std::shared_ptr<Pipe> pipe_ = std::make_shared<Pipe>();
  const std::shared_ptr<files::Activity> activity_ = std::make_shared<files::Activity>();
};

Result<wire::ProgramHello> parse_hello(const Bytes& frame) {
  auto message = wire::decode_program(frame);
  if (!message) return {RAFTCS_ERR_PLUGIN_ABI, "hello is malformed: " + message.status().text()};
  const auto* hello = std::get_if<wire::ProgramHello>(&*message);
  if (hello == nullptr || hello->protocol != wire::kProgramProtocol)
    return {RAFTCS_ERR_PLUGIN_ABI,
            "expected hello of protocol version " + std::to_string(wire::kProgramProtocol)};
  if (hello->name.empty() || hello->version.empty() || hello->types.empty())
    return {RAFTCS_ERR_PLUGIN_ABI, "hello needs a name, a version and at least one type"};
  return *hello;
}

}  // namespace

void close_backlog(PipeBacklog& backlog) {
  backlog.close();
  for (std::shared_ptr<Pipe> pipe; backlog.take(Mono::never(), &pipe) == RAFTCS_OK;) pipe->close();
}

Result<EmbeddedProgram> make_embedded_program(const Bytes& hello,
                                              const isolated::Options& options) {
  RCS_ASSIGN(parsed, parse_hello(hello));
  const auto backlog = std::make_shared<PipeBacklog>();
  isolated::Launch launch;
  launch.query_channels = options.query_channels;
  launch.name = parsed.name;
  launch.timeout_ns = options.timeout_ns;
  launch.blocking_query_ns = options.blocking_query_ns;
  launch.start_embedded =
      [backlog](const isolated::Launch& how,
                isolated::LogLineFn say) -> Result<std::unique_ptr<isolated::Program>> {
    auto instance = std::make_unique<PipeProgram>(how, std::move(say));
    RCS_TRY(instance->offer_to(*backlog));
    return std::unique_ptr<isolated::Program>(std::move(instance));
  };
  const auto types = std::make_shared<isolated::Types>();
  EmbeddedProgram program{backlog, {}, types};
  for (wire::ProgramType& offered : parsed.types) {
    if ((offered.flags & RAFTCS_SM_ON_DISK) != 0)
      return {RAFTCS_ERR_PLUGIN_ABI, "type '" + std::string(offered.id) +
                                         "' wants state files, which need a type in C or C++"};
    if ((offered.flags & RAFTCS_SM_OWN_DIRECTORY) != 0)
      return {RAFTCS_ERR_PLUGIN_ABI, "type '" + std::string(offered.id) +
                                         "' wants its own directory, which needs C or C++"};
    offered.calls &= ~uint32_t{wire::kHasSave | wire::kHasBeside};  // these need further sockets
    offered.calls &= ~uint32_t{wire::kHasSettings};
    offered.calls |= wire::kHasQueries;  // the channel implements this
    RCS_ASSIGN(type, types->add(launch, options.bounds, offered));
    RCS_TRY(plugin::check_type(type));
    program.types.push_back({type, nullptr, std::string(parsed.version), launch.name});
  }
  return program;
}

}  // namespace raftcs::capi
