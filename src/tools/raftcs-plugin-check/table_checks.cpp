// table_checks.cpp: see table_checks.hpp.
//
// The same calls run with one worker, and with a worker that is replaced now and then. Clocks and
// random numbers make any two runs differ. So a difference counts only for a single value that is
// always the same with one worker, and never that with replacements.
#include "table_checks.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>

#include "calls.hpp"
#include "raftcs_harness.h"
#include "tools/common/api.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/payload.hpp"

namespace plugin_check {
namespace {

using Document = nlohmann::ordered_json;
using Leaves = std::map<std::string, std::string>;  // the scalars of a result, by their paths

constexpr int kConfirmations = 7;  // a coin passes them once in 16,384 times

void require_ok(raftcs_status_t status, raftcs_error_t* const* error) {
  if (status != RAFTCS_OK) throw tools::Failure(tools::kFailed, tools::take_error(*error, status));
}

void add_leaves(const Document& value, const std::string& path, Leaves* leaves) {
  if (!value.is_structured()) {
    (*leaves)[path] = value.dump(-1, ' ', false, Document::error_handler_t::replace);
    return;
  }
  (*leaves)["the size of " + path] = std::to_string(value.size());
  for (const auto& item : value.items()) add_leaves(item.value(), path + "." + item.key(), leaves);
}

class Workbench {
 public:
  struct Reply {
    bool has_failed = false;
    int32_t code = 0;
    std::string data{};         // or why it failed
    bool is_duplicate = false;  // in a unique index
  };

  explicit Workbench(const raftcs_sm_type_t* type) {
    raftcs_error_t* error = nullptr;
    require_ok(raftcs_harness_open(type, &harness_, &error), &error);
  }
  Workbench(const Workbench&) = delete;
  ~Workbench() { raftcs_harness_close(harness_); }

  void deploy(const raftcs_sm_type_t* type) {
    raftcs_error_t* error = nullptr;
    require_ok(raftcs_harness_deploy(harness_, type, &error), &error);
  }
  Reply call(bool is_query, std::string_view payload) {
    Reply reply;
    const void* data = nullptr;
    size_t size = 0;
    raftcs_error_t* error = nullptr;
    const auto status = raftcs_harness_call(harness_, is_query ? 1 : 0, payload.data(),
                                            payload.size(), &reply.code, &data, &size, &error);
    if (status != RAFTCS_OK)
      return {true, 0, tools::take_error(error, status), status == RAFTCS_ERR_ALREADY_EXISTS};
    if (size != 0) reply.data.assign(static_cast<const char*>(data), size);
    return reply;
  }
  void advance(int64_t ms) { raftcs_harness_advance(harness_, ms, nullptr); }

  Document take_pushes() {
    Document pushes = Document::array();
    uint64_t session = 0;
    const void* data = nullptr;
    for (size_t size = 0; raftcs_harness_next_push(harness_, &session, &data, &size) == RAFTCS_OK;)
      pushes.push_back(decoded({static_cast<const char*>(data), size}));
    return pushes;
  }
  void take_warnings(std::set<std::string>* warnings) {
    constexpr size_t kWarningsMax = 100;
    uint32_t is_failure = 0;
    const char* text = nullptr;
    for (size_t size = 0;
         raftcs_harness_next_message(harness_, &is_failure, &text, &size) == RAFTCS_OK;)
      if (is_failure == 0 && warnings->size() < kWarningsMax) warnings->emplace(text, size);
  }
  const char* hazard(size_t number) { return raftcs_harness_hazard(harness_, number); }
  // The first page of each table.
  Document tables() {
    const auto ask = [this](const Document& words) {
      return decoded(
          call(true, std::string(tools::kTableToolMark) + tools::msgpack_of_json(words)).data);
    };
    const Document listing = ask(Document::array({"list", 0}));
    Document all = Document::object();
    for (const Document& table : listing.at("tables"))
      all[table.at("name").get<std::string>()] =
          ask(Document::array({"read", 0, listing.at("state"), table.at("name"), nullptr, nullptr,
                               nullptr, false, "", 2000}))
              .at(0);
    return all;
  }
  static Document decoded(std::string_view bytes) {
    return tools::json_of_msgpack(bytes).value_or(Document(tools::payload_text(bytes)));
  }

 private:
  raftcs_harness_t* harness_ = nullptr;
};

class StateSearch {
 public:
  StateSearch(const raftcs_sm_type_t* type, const Options& options)
      : type_(type), decoy_(type), random_(options.seed), samples_(options.samples) {
    const Workbench::Reply reply = decoy_.call(true, tools::kDescribeQuery);
    auto description = tools::parse_description(reply.code, reply.data);
    if (reply.has_failed || !description)
      throw tools::Failure(tools::kFailed, "its methods cannot be listed: " + reply.data);
    decoy_.take_warnings(&warnings_);
    methods_ = std::move(description->methods);
    if (!methods_.empty()) plan(std::min<size_t>(options.commands, 200));
  }

  Findings run() {
    Findings findings = search();
    for (const std::string& warning : warnings_)
      findings.push_back({"rows", true, tools::escape_controls(warning), false, true});
    return findings;
  }

 private:
  Findings search() {
    // The replaced run is in the middle, so a clock that has moved on shows in the last one.
    const std::vector<Leaves> first = play(steps_.size(), false);
    Findings findings = count_outcomes();
    if (!findings.back().passed) return findings;
    const bool has_unchecked = findings.size() > 1;
    const std::vector<Leaves> replaced = play(steps_.size(), true);
    const std::vector<Leaves> last = play(steps_.size(), false);
    constexpr int kSuspectsOfEach = 2;
    std::map<std::string, int> suspects;
    for (size_t i = 0; i < steps_.size(); ++i)
      for (const auto& [path, value] : first[i]) {
        const std::string other = leaf(replaced[i], path);
        if (other == value || leaf(last[i], path) != value) continue;
        if (++suspects[steps_[i].name] > kSuspectsOfEach || !is_confirmed(i, path, value)) continue;
        findings.push_back({"state outside tables", false, report(i, path, value, other)});
        return findings;
      }
    findings.push_back({"state outside tables", true,
                        has_unchecked ? "not every method was checked; see the reasons above"
                                      : "replacing the worker changed no result",
                        false, has_unchecked});
    return findings;
  }

  struct Step {
    enum class Kind : uint8_t { command, query, replace, tables };
    Kind kind;
    std::string name{}, payload{};
  };
  struct Tally {
    size_t done = 0, refused = 0, failed = 0;
    std::string reason{};
  };

  static std::string leaf(const Leaves& leaves, const std::string& path) {
    const auto found = leaves.find(path);
    return found == leaves.end() ? "missing" : found->second;
  }

  void add_call(const tools::ServiceMethod& method) {
    steps_.push_back({method.is_query ? Step::Kind::query : Step::Kind::command, method.name,
                      generate_call(method, random_())});
  }
  void add_mixed(size_t count) {
    while (count-- > 0) {
      add_call(methods_[random_() % methods_.size()]);
      if (!samples_.empty())
        steps_.push_back({Step::Kind::command, "a sample", samples_[random_() % samples_.size()]});
    }
  }
  // Starting a worker is slow. So each method is the first after one replacement, before other
  // calls have filled the worker's memory again.
  void plan(size_t first_calls) {
    add_mixed(first_calls);
    for (size_t round = 0; round < std::max<size_t>(methods_.size(), 3); ++round) {
      steps_.push_back({Step::Kind::replace});
      for (int i = 0; i < 8; ++i) add_call(methods_[round % methods_.size()]);
      add_mixed(20);
    }
    steps_.push_back({Step::Kind::tables, "the stored rows"});
  }

  // Without replacements the decoy gets them, so that both kinds of run take equally long.
  std::vector<Leaves> play(size_t count, bool replaces) {
    Workbench bench(type_);
    std::vector<Leaves> seen(count);
    tallies_.clear();
    for (size_t i = 0; i < count; ++i) {
      const Step& step = steps_[i];
      if (step.kind == Step::Kind::replace) {
        (replaces ? bench : decoy_).deploy(type_);
      } else if (step.kind == Step::Kind::tables) {
        add_leaves(bench.tables(), "tables", &seen[i]);
      } else {
        observe(step, bench.call(step.kind == Step::Kind::query, step.payload), &seen[i]);
        bench.advance(100);
        add_leaves(bench.take_pushes(), "pushes", &seen[i]);
        bench.take_warnings(&warnings_);
      }
    }
    return seen;
  }

  void observe(const Step& step, const Workbench::Reply& reply, Leaves* seen) {
    Tally& tally = tallies_[step.name];
    if (reply.is_duplicate) {  // Generated arguments often repeat, which is no fault of the code.
      ++tally.refused;
      (*seen)["its outcome"] = "a duplicate";
    } else if (reply.has_failed) {
      ++tally.failed;
      tally.reason = reply.data;
      (*seen)["its outcome"] = "a failure";
    } else if (reply.code != 0) {
      ++tally.refused;
      (*seen)["its outcome"] = "refusal " + std::to_string(reply.code);
    } else {
      ++tally.done;
      (*seen)["its outcome"] = "a result";
      add_leaves(Workbench::decoded(reply.data), "result", seen);
    }
  }

  // A method that never succeeds has not been checked. A binding may fail it for keeping state.
  Findings count_outcomes() const {
    Findings findings;
    Tally all;
    bool has_commands = false, has_working_command = false;
    for (const Step& step : steps_) {
      if (step.kind != Step::Kind::command) continue;
      const Tally& tally = tallies_.at(step.name);
      has_commands = true;
      has_working_command = has_working_command || tally.done + tally.refused != 0;
    }
    for (const auto& [name, tally] : tallies_) {
      all.done += tally.done;
      all.refused += tally.refused;
      all.failed += tally.failed;
      if (tally.done != 0) continue;
      std::string text = "no call of " + name + " succeeded: ";
      text += tally.failed == 0 ? "all were refused" : tally.reason;
      findings.push_back({"calls", true, tools::escape_controls(text), false, true});
    }
    findings.push_back({"calls", true,
                        std::to_string(all.done) + " done, " + std::to_string(all.refused) +
                            " refused, " + std::to_string(all.failed) + " failed"});
    if (has_commands && !has_working_command)
      findings.push_back({"calls", false, "every command failed; see the reasons above"});
    return findings;
  }

  bool is_confirmed(size_t step, const std::string& path, const std::string& value) {
    for (int i = 0; i < kConfirmations; ++i)
      for (const bool replaces : {true, false})
        if ((leaf(play(step + 1, replaces)[step], path) == value) == replaces) return false;
    return true;
  }

  std::string report(size_t i, const std::string& path, const std::string& value,
                     const std::string& other) const {
    const Step& step = steps_[i];
    const std::string where =
        step.payload.empty() ? step.name : "the call " + tools::payload_text(step.payload);
    return tools::escape_controls(
        "in " + where + ", " + path + " is " + value.substr(0, 200) + ", but " +
        other.substr(0, 200) +
        " after the worker was replaced. A variable or a random generator with a fixed seed loses "
        "its state at each deployment and failover; keep the state in a table");
  }

  const raftcs_sm_type_t* const type_;
  Workbench decoy_;
  std::mt19937_64 random_;
  const std::vector<std::string> samples_;
  std::vector<tools::ServiceMethod> methods_;
  std::vector<Step> steps_;
  std::map<std::string, Tally> tallies_;  // of the latest run
  std::set<std::string> warnings_;
};

Findings rehearse_deployment(const raftcs_sm_type_t* old, const raftcs_sm_type_t* type) {
  const std::string prefix = std::string(old->id) + ": ";
  Workbench bench(old);
  std::set<std::string> of_old_code, warnings;
  bench.take_warnings(&of_old_code);
  bench.deploy(type);
  bench.take_warnings(&warnings);
  Findings findings;
  for (size_t i = 0; const char* hazard = bench.hazard(i); ++i) {
    warnings.erase(hazard);
    findings.push_back({"deployment", false, prefix + tools::escape_controls(hazard)});
  }
  for (const std::string& warning : warnings)
    findings.push_back({"deployment", true, prefix + tools::escape_controls(warning), false, true});
  if (bench.hazard(0) == nullptr)
    findings.push_back({"schema", true, prefix + "the new code fits the tables of the old code"});
  return findings;
}

Findings check_schema(const raftcs_sm_type_t* old, const raftcs_plugin_t* plugin) {
  const std::string id = old->id;
  for (uint32_t i = 0; i < raftcs_plugin_type_count(plugin); ++i) {
    const raftcs_sm_type_t* type = raftcs_plugin_type(plugin, i);
    if (id != type->id || (type->flags & RAFTCS_SM_TABLES) == 0) continue;
    try {
      return rehearse_deployment(old, type);
    } catch (const tools::Failure& failure) {
      return {Finding{"schema", false, id + ": " + tools::escape_controls(failure.what())}};
    }
  }
  return {Finding{"schema", false, "the new file has no table service of the type " + id}};
}

}  // namespace

Findings check_table_service(const raftcs_sm_type_t* type, const Options& options) {
  try {
    return StateSearch(type, options).run();
  } catch (const std::exception& failure) {
    return {Finding{"worker", false, tools::escape_controls(failure.what())}};
  }
}

Findings check_schemas(const std::string& old_file, const raftcs_plugin_t* plugin) {
  raftcs_plugin_t* opened = nullptr;
  raftcs_error_t* error = nullptr;
  if (const auto status = raftcs_plugin_open(old_file.c_str(), &opened, &error);
      status != RAFTCS_OK)
    return {Finding{"load", false, tools::escape_controls(tools::take_error(error, status))}};
  const std::unique_ptr<raftcs_plugin_t, void (*)(raftcs_plugin_t*)> old(opened,
                                                                         raftcs_plugin_close);
  Findings findings;
  for (uint32_t i = 0; i < raftcs_plugin_type_count(opened); ++i)
    if (const auto* type = raftcs_plugin_type(opened, i); (type->flags & RAFTCS_SM_TABLES) != 0)
      std::ranges::copy(check_schema(type, plugin), std::back_inserter(findings));
  return findings;
}

}  // namespace plugin_check
