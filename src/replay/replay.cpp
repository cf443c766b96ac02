// replay.cpp: see replay.hpp.
#include "replay/replay.hpp"

#include <algorithm>

#include "replay/comparison.hpp"

namespace raftcs::replay {
namespace {

class Run {
 public:
  Run(const Options& options, const StepFn& tell) : options_(options), tell_(tell) {}

  Status run(sys::FileSystem& fs) {
    RCS_ASSIGN(source, open_source(fs, options_.data));
    RCS_TRY(check_range(source));
    report_start(source);
    const std::string files = fs.list(options_.data) ? options_.data : "";
    RCS_ASSIGN(side, open(options_.plugin));
    side->read_files(fs, files);
    side->leave_out(source.skips);
    if (options_.against.empty()) {
      RCS_TRY(alone(source, *side));
    } else {
      RCS_ASSIGN(earlier, open(options_.against));
      earlier->read_files(fs, files);
      earlier->leave_out(source.skips);
      Comparison comparison(*earlier, *side, options_.service);
      RCS_TRY(comparison.run(source, to_, [&](const Step& step) { pass(step); }, &tally_));
      if (!differs_) RCS_TRY(check_hosts(*side));
    }
    say(StepKind::end, to_, tally_.text());
    return Status::ok();
  }

 private:
  void say(StepKind kind, Index index, std::string text) const {
    Step step;
    step.kind = kind;
    step.index = index;
    step.text = std::move(text);
    tell_(step);
  }
  void pass(const Step& step) {
    differs_ = differs_ || step.kind == StepKind::difference;
    tell_(step);
  }

  Status check_range(const Source& source) {
    to_ = options_.to ? options_.to : source.end();
    if (to_ < source.begin())
      return {RAFTCS_ERR_COMPACTED, "the state begins at entry " + to_string(source.begin()) +
                                        ": earlier entries are in a snapshot"};
    if (to_ <= source.end()) return Status::ok();
    return {RAFTCS_ERR_NOT_FOUND, "the log ends with entry " + to_string(source.end())};
  }

  void report_start(const Source& source) const {
    for (const std::string& note : source.notes) say(StepKind::note, {}, note);
    if (source.committed < to_)
      say(StepKind::note, source.committed.next(),
          "from here on it is not known on this node that entries are committed: the cluster may "
          "have others");
    say(StepKind::begin, source.begin(),
        source.snapshot ? "the state of a snapshot" : "the log begins with the first entry");
  }

  void call(const std::string& file, const std::string& service, Index index,
            const char* function) const {
    Step step;
    step.kind = StepKind::call;
    step.index = index;
    step.service = service;
    if (function != nullptr) step.text = function;
    step.plugin = file;
    tell_(step);
  }

  Result<std::unique_ptr<Side>> open(const std::string& file) const {
    call(file, "", {}, "init");
    auto side =
        Side::open(file, [this](const Call& c) { call(c.file, c.service, c.index, c.function); });
    call(file, "", {}, nullptr);
    return side;
  }

  Status alone(Source& source, Side& side) {
    RCS_TRY(side.begin(source.begin(), source.snapshot ? body_of(source) : nullptr));
    rsm::ApplyOutput out;
    for (const raft::Entry& entry : source.entries) {
      if (entry.index > to_) break;
      out.clear();
      const Status status = side.apply(entry, &out);
      const AppliedEntry told{entry, out, side};
      count(told, options_.service, &tally_);
      report_entry(told, options_.service, tell_);
      RCS_TRY(status);
    }
    return check_hosts(side);
  }

  // Fails if the plugin runs none of the services, so that an empty replay does not count as a
  // pass.
  Status check_hosts(const Side& side) const {
    std::string there;
    for (const rsm::ServiceInfo& s : side.services()) {
      const bool wanted = options_.service.empty() || s.name == options_.service;
      if (wanted && side.hosted(s.name) != nullptr) return Status::ok();
      there += (there.empty() ? "" : ", ") + s.name + " of type " + s.type +
               (s.tables ? " (a table service, whose code is never replayed)" : "");
    }
    return {RAFTCS_ERR_NOT_FOUND,
            options_.plugin + " runs none of the services" +
                (options_.service.empty() ? "" : " named '" + options_.service + "'") +
                "; available services: " + (there.empty() ? "none" : there)};
  }

  const Options& options_;
  const StepFn& tell_;
  Index to_;
  Tally tally_;
  bool differs_ = false;
};

}  // namespace

Status run(sys::FileSystem& fs, const Options& options, const StepFn& tell) {
  return Run(options, tell).run(fs);
}

}  // namespace raftcs::replay
