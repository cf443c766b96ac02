// deployment.cpp: `raftcs deployment list`, `wait`, `accept` and `retry`.
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <memory>
#include <thread>

#include "cli/context.hpp"
#include "cli/table/index_builds.hpp"
#include "cli/table/table_client.hpp"
#include "raftcs_harness.h"
#include "tools/common/payload.hpp"

namespace tools {
namespace {

constexpr size_t kShownDigestDigits = 12;
constexpr int64_t kDeploymentPollMs = 100;
constexpr int64_t kStaleReportMs = 3'000;  // a follower reports its code every second

struct DeploymentArguments {
  std::string service, file, build_id, digest;
  bool is_active_enough = false;
};

bool names_declarations(const Json& id) { return id.get<std::string>().starts_with("decl-"); }

std::string shown_digest(const Json& digest) {
  if (names_declarations(digest)) return escape_controls(digest.get<std::string>());
  return digest.get<std::string>().substr(0, kShownDigestDigits);
}

std::string digest_of_deployment(const DeploymentArguments& arguments) {
  if (arguments.file.empty() == arguments.build_id.empty())
    throw Failure(kUsage, "give either the deployed FILE, or --build-id for embedded code");
  std::string bytes = arguments.build_id;
  if (!arguments.file.empty()) {
    std::error_code error;
    const uintmax_t size = std::filesystem::file_size(arguments.file, error);
    bytes.resize(error ? 0 : size);
    if (error || !std::ifstream(arguments.file).read(bytes.data(), std::ssize(bytes)))
      throw Failure(kUsage, "cannot read " + arguments.file + ": " +
                                (error ? error.message() : "check its permissions"));
  }
  std::array<char, RAFTCS_DEPLOYMENT_DIGEST_SIZE> digest{};
  if (raftcs_deployment_digest(bytes.data(), bytes.size(), digest.data()) != RAFTCS_OK)
    throw Failure(kFailed, "there is not enough memory to compute the digest");
  return digest.data();
}

std::string describe_deployment(const Json& deployment) {
  const std::time_t seconds = deployment.at("time_ms").get<int64_t>() / 1000;
  std::tm utc{};
  std::array<char, 32> when{};
  if (gmtime_r(&seconds, &utc) != nullptr) std::strftime(when.data(), when.size(), "%FT%TZ", &utc);
  std::string text = cell_of(deployment.at("number")) + "  " + when.data() + "  " +
                     shown_digest(deployment.at("digest")) + "  " +
                     escape_controls(deployment.value("code", "")) +
                     ", cause: " + cell_of(deployment.at("cause")) + "\n";
  for (const Json& line : deployment.at("changes"))
    text += "     " + escape_controls(line.get<std::string>()) + "\n";
  for (const Json& line : deployment.at("warnings"))
    text += "     warning: " + escape_controls(line.get<std::string>()) + "\n";
  return text;
}

std::string describe_other_files(const Json& members) {
  std::string text;
  for (const Json& member : members)
    if (const std::string files = member.value("other_files", ""); !files.empty())
      text += "not protected on member " + cell_of(member.at("id")) + ": " +
              escape_controls(files) + "\n";
  if (text.empty()) return text;
  return text +
         "These files in the plugins directory are no part of the deployment. If the code reads "
         "one, pack it into the plugin, or set plugins.protect_deployments = false\n";
}

std::string describe_protection(const Json& all) {
  if (!all.contains("unprotected")) return describe_other_files(all.at("members"));
  return "unprotected: each leader runs its own code, because " + all.value("unprotected", "") +
         "\n";
}

std::string describe_member_code(const Json& member) {
  const std::string name = "member " + cell_of(member.at("id")), state = member.value("state", "");
  if (state == "unreachable") return name + " is unreachable";
  if (state == "unknown") return name + " has not reported its code";
  if (state == "loading") return name + " is loading its code";
  const std::string digest = shown_digest(member.at("digest")), reason = member.value("reason", "");
  return name + " has " + (digest.empty() ? "no file" : digest + ", which is " + state) +
         (reason.empty() ? "" : ": " + escape_controls(reason));
}

// What the leader's decision uses, beyond the member's file.
std::string describe_vote(const Json& member) {
  std::string text = member.at("voter") == true ? "voter" : "learner";
  if (member.at("leads") == true) text = "leader";
  if (member.at("down") == true) text += ", down";
  if (member.value("draining", false)) text += ", draining";
  if (member.at("had_active") == true) text += ", had the active file";
  if (member.at("changed") == true) text += ", changed its file";
  if (member.at("superseded") == true) text += ", file was superseded";
  if (member.at("recorded") != member.at("digest") && !member.value("recorded", "").empty())
    text += ", counts with " + shown_digest(member.at("recorded"));
  if (member.at("unserved_services") != 0)
    text += ", cannot serve " + cell_of(member.at("unserved_services")) + " service(s)";
  return text;
}

std::string describe_next_step(const Json& all) {
  std::string text;
  if (!all.value("accepted", "").empty())
    text += "accepted: " + shown_digest(all.at("accepted")) + "\n";
  if (all.at("shared") == false && all.at("members").size() > 1)
    text += "no two voters have shared a file yet\n";
  if (all.at("holds") == false) text += "hazardous code gets a warning instead of being held\n";
  return text + "next: " + all.value("next", "") + "\n";
}

// The record alone would also name code that the leader lacks.
bool is_serving(const Json& all, const std::string& digest) {
  for (const Json& member : all.at("members"))
    if (member.at("running") == digest && member.at("leads") == true)
      return all.at("active") == digest;
  return false;
}

// A digest omits modules and packages, so the leader may still run their old versions.
bool may_serve_old_modules(const Json& all, const std::string& digest) {
  for (const Json& member : all.at("members"))
    if (member.value("leads", false) && member.at("digest") == digest)
      return all.contains("unprotected") ? member.at("state") != "active"
                                         : member.at("state") == "held";
  return false;
}

class DeploymentClient {
 public:
  DeploymentClient(const Context& context, std::string service)
      : context_(context),
        service_(std::move(service)),
        session_(context.endpoint_list(), context.left_ms()) {}

  int list() {
    Json all = ask("deployments");
    // After a change or an election, the reports take a moment.
    for (int i = 0; i < 10 && has_unknown(all) && pause(); ++i) all = ask("deployments");
    all["indexes"] = indexes_of_service(ask("status"), service_);
    if (context_.json()) {
      print_json(all);
      return kDone;
    }
    std::string text, reasons;
    for (const Json& deployment : all.at("history")) text += describe_deployment(deployment);
    if (text.empty()) text = "no code has become active yet\n";
    Json rows = Json::array();
    for (const Json& member : all.at("members")) {
      rows.push_back({{"member", member.at("id")},
                      {"running", shown_digest(member.at("running"))},
                      {"file", shown_digest(member.at("digest"))},
                      {"state", member.at("state")},
                      {"code", member.at("code")},
                      {"vote", describe_vote(member)}});
      if (!member.value("reason", "").empty()) reasons += describe_member_code(member) + "\n";
    }
    write_out(text + "\n" + table_of(rows, {}) + reasons +
              describe_index_builds(service_, all.at("indexes")) + describe_protection(all) +
              describe_next_step(all));
    return kDone;
  }

  int wait(const std::string& digest, bool is_active_enough) {
    while (true) {
      const Json all = checked_deployments(), status = ask("status");
      const Json indexes = follow_builds(status);
      // Code without a predecessor is active before its indexes are ready.
      const bool is_active = is_serving(all, digest);
      if (is_active && find_index(indexes, "active", "failed") != nullptr)
        throw Failure(kFailed, shown_digest(digest) + " is active, but an index has failed");
      if (is_active && is_active_enough && !may_serve_old_modules(all, digest))
        return print_active(all, After::kAsking);
      if (!is_active_enough || !is_usable_somewhere(all, digest))
        check_members(all, digest, status);
      std::string missing;
      for (const Json& member : all.at("members"))
        if (member.at("digest") != digest || member.at("state") != "active")
          missing += "; " + describe_member_code(member);
      const Json* building = find_index(indexes, is_active ? "active" : "pending", "building");
      if (building != nullptr) missing += "; " + describe_index_state(service_, *building);
      if (missing.empty() && is_active) return print_active(all, After::kAsking);
      if (pause()) continue;
      throw Failure(
          kFailed,
          shown_digest(digest) + (is_active ? " is active, but" : " is not active, and") +
              " does not run on every member yet" + missing + ". " +
              (is_active && !is_active_enough ? "To wait only until it is active, add --active"
                                              : all.value("next", "")));
    }
  }

  int accept(const std::string& prefix) {
    const Json digest = ask("deployment_accept", {{"digest", prefix}}).at("digest");
    if (names_declarations(digest)) return print_accepted(digest);
    bool is_building = false;
    do {
      const Json all = ask("deployments");
      if (all.at("active") == digest) return print_active(all, After::kDoing);
      const Json status = ask("status");
      const Json indexes = follow_builds(status);
      if (find_index(indexes, "pending", "failed") != nullptr) check_refusals(all, digest, status);
      is_building = find_index(indexes, "pending", "building") != nullptr;
    } while (pause());
    if (is_building)
      throw Failure(kUnknown, shown_digest(digest) +
                                  " is accepted, and becomes active once its indexes are built");
    throw Failure(kUnknown, shown_digest(digest) +
                                " is accepted, and becomes active once a member that has it leads. "
                                "Deploy it on the leader");
  }

 private:
  // A member counts as loading until it has looked at its file after the first of these calls. A
  // new leader knows no check, so it is asked to begin another.
  Json checked_deployments() {
    Json all = has_begun_check_ ? ask("deployments") : Json::object();
    if (!all.contains("unchecked")) all = ask("deployments", {{"check", true}});
    has_begun_check_ = true;
    for (const Json& id : all.value("unchecked", Json::array()))
      for (Json& member : all.at("members"))
        if (member.at("id") == id) member["state"] = "loading";
    return all;
  }

  // Returns the indexes. A build can take far longer than the default timeout.
  Json follow_builds(const Json& status) {
    Json indexes = indexes_of_service(status, service_);
    if (builds_.update(indexes) && !context_.has_timeout) context_.restart_timeout();
    return indexes;
  }

  void check_members(const Json& all, const std::string& digest, const Json& status) {
    for (const Json& member : all.at("members"))
      if (member.at("digest") == digest && member.at("state") == "held") {
        const std::string declarations = member.value("declarations", "");
        throw Failure(kFailed, describe_member_code(member) +
                                   ". To deploy it all the same, run: raftcs deployment accept " +
                                   service_ + " " +
                                   shown_digest(declarations.empty() ? digest : declarations));
      }
    check_refusals(all, digest, status);
  }

  // Only the leader's own report is current. That of a follower may be from before a retry.
  void check_refusals(const Json& all, const Json& digest, const Json& status) {
    const Json* refuser = nullptr;
    bool is_certain = false;
    for (const Json& member : all.at("members")) {
      if (member.at("digest") != digest || member.at("state") != "refused") continue;
      const bool is_leader = member.at("id") == status.value("leader", Json());
      if (refuser == nullptr || is_leader) refuser = &member;
      is_certain = is_certain || is_leader;
    }
    if (refuser == nullptr) return refused_since_ms_.reset();
    if (!refused_since_ms_) refused_since_ms_ = mono_ms();
    if (is_certain || mono_ms() - *refused_since_ms_ >= kStaleReportMs)
      throw Failure(kFailed,
                    (is_serving(all, digest) ? shown_digest(digest) + " is active, but " : "") +
                        describe_member_code(*refuser));
  }

  static bool is_usable_somewhere(const Json& all, const std::string& digest) {
    for (const Json& member : all.at("members"))
      if (member.at("state") == "loading" ||
          (member.at("digest") == digest && member.at("state") == "pending"))
        return true;
    return false;
  }

  static bool has_unknown(const Json& all) {
    for (const Json& member : all.at("members"))
      if (member.at("state") == "unknown") return true;
    return false;
  }

  bool pause() const {  // false: the time is up
    if (context_.left_ms() <= kDeploymentPollMs) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(kDeploymentPollMs));
    return true;
  }

  // All these verbs can be repeated, and a deployment may move the leadership.
  Json ask(const std::string& verb, Json args = Json::object()) {
    if (verb != "status") args["name"] = service_;
    const std::string text = args.dump(-1, ' ', false, Json::error_handler_t::replace);
    while (true) {
      const raftcs::Event reply = session_.admin({}, verb, text);
      const bool is_transient =
          reply.status() == RAFTCS_ERR_BUSY || reply.status() == RAFTCS_ERR_DROPPED;
      if (!is_transient || !pause()) return parse_reply(reply, verb);
    }
  }

  // No member needs to have these declarations yet, so there is nothing to wait for.
  int print_accepted(const Json& declarations) const {
    if (context_.json())
      print_json({{"accepted", declarations}}, After::kDoing);
    else
      write_out("accepted: " + shown_digest(declarations) + "\n", After::kDoing);
    return kDone;
  }

  int print_active(const Json& all, After after) const {
    const Json& latest = all.at("history").back();
    if (context_.json())
      print_json(latest, after);
    else
      write_out(describe_deployment(latest), after);
    std::fputs(describe_protection(all).c_str(), stderr);
    return kDone;
  }

  const Context& context_;
  const std::string service_;
  Session session_;
  BuildReporter builds_{service_};
  std::optional<int64_t> refused_since_ms_;
  bool has_begun_check_ = false;
};

int retry_indexes(const Context& context, const std::string& service) {
  TableClient client(context, service);
  const Json indexes = indexes_in(client.list().document);
  const Json count = indexes.empty() ? Json(0) : client.command("retry_indexes", {});
  if (context.json())
    print_json({{"retried", count}}, After::kDoing);
  else if (count == 0)
    std::fputs("no index has failed, so there is nothing to retry\n", stderr);
  else
    std::fprintf(stderr, "the build starts again; see: raftcs deployment list %s\n",
                 service.c_str());
  return kDone;
}

}  // namespace

void add_deployment_commands(CLI::App& app, Context& context) {
  CLI::App* group = app.add_subcommand("deployment", "follow the code of a table service");
  group->require_subcommand(1);
  const auto given = std::make_shared<DeploymentArguments>();
  const auto add = [&](const char* name, const char* help, const std::function<int()>& action) {
    CLI::App* command = group->add_subcommand(name, help);
    command->add_option("SERVICE", given->service, "the name of the service")->required();
    command->callback([&context, action] { context.action = action; });
    return command;
  };
  add("list", "show the history, and the code that each member has",
      [&context, given] { return DeploymentClient(context, given->service).list(); });
  CLI::App* wait =
      add("wait", "wait up to --timeout until this code runs on every member", [&context, given] {
        const std::string digest = digest_of_deployment(*given);
        return DeploymentClient(context, given->service).wait(digest, given->is_active_enough);
      });
  wait->add_option("FILE", given->file, "a local copy of the deployed file");
  wait->add_option("--build-id", given->build_id, "instead of FILE: the id of embedded code");
  wait->add_flag("--active", given->is_active_enough,
                 "return once the code is active, even if some members lack it or are down");
  wait->footer("Without --timeout, it also waits as long as an index build makes progress.");
  add("retry", "build the failed indexes again, after their rows have been repaired",
      [&context, given] { return retry_indexes(context, given->service); });
  add("accept", "activate code that is held or lacks its majority",
      [&context, given] { return DeploymentClient(context, given->service).accept(given->digest); })
      ->add_option("DIGEST", given->digest,
                   "at least its first 8 digits; or decl-..., which also works before the rollout")
      ->required();
}

}  // namespace tools
