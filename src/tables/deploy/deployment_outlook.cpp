// deployment_outlook.cpp: see deployment_outlook.hpp.
#include "tables/deploy/deployment_outlook.hpp"

#include <set>

namespace raftcs::tables {

std::string describe_outlook(const store::Tree& applied, const DeploymentRecord& record,
                             const std::vector<MemberView>& members) {
  using Verdict = CodeReport::Verdict;
  std::set<std::string> held, refused, pending;
  std::string lacking;  // the members whose files cannot become active
  std::string stopped;  // those that have only held code, which may be older than the active code
  for (const MemberView& member : members) {
    const std::string name = "member " + to_string(member.id);
    if (member.is_down && !member.report) continue;
    if (!member.report || member.report->verdict == Verdict::loading)
      return "The leader waits until " + name + " has loaded and reported its file.";
    const CodeReport& report = *member.report;
    const FileState state = state_of_file(applied, record, member.id, report);
    if (report.verdict == Verdict::held && report.running.empty())
      stopped += (stopped.empty() ? "" : " and ") + name;
    if (report.verdict == Verdict::held)
      held.insert(report.declarations.empty() ? short_digest(report.digest) : report.declarations);
    else if (state == FileState::refused)
      refused.insert(name);
    else if (state == FileState::pending)
      pending.insert(short_digest(report.digest));
    else if (state != FileState::active)
      lacking += (lacking.empty() ? "" : " and ") + name;
  }
  const std::string active = short_digest(record.active);
  if (!stopped.empty())
    return "Deploy the active code on " + stopped + ". Accepting " + *held.begin() +
           " would replace the active code instead, even if that is a rollback.";
  if (!held.empty()) return *held.begin() + " is held until you accept it or replace the file.";
  if (const auto& own = members.front().report; !own || !own->can_run_commands)
    return "Commands fail until a voter with the active code leads, you install a usable file, "
           "or you accept one.";
  if (record.protection != Protection::enforced)
    return lacking.empty() ? "Each leader runs its own file."
                           : "Each leader runs its own file, unless that is superseded.";
  if (pending.size() > 1)
    return active +
           " stays active while a reachable voter runs it, because the new files differ; "
           "install the same one everywhere.";
  if (!pending.empty())
    return *pending.begin() +
           " becomes active when a majority changes to it, all voters have it, "
           "or you accept it.";
  if (!refused.empty())
    return active + " stays active until you remove the cause of the refusal on " +
           *refused.begin() + ".";
  return active + " stays active" +
         (lacking.empty()
              ? " until you replace the file."
              : "; install it on " + lacking + ", or accept an older file to roll back.");
}

std::string describe_different_files(const DeploymentRecord& record) {
  std::set<std::string> digests;
  std::string text;
  for (const auto& [id, file] : record.members) {
    if (file.digest.empty()) continue;
    digests.insert(file.digest);
    text += text.empty() ? "member " : ", member ";
    text += to_string(id) + " has " + short_digest(file.digest);
  }
  return digests.size() > 1 ? text : "";
}

}  // namespace raftcs::tables
