// deployment_plan.cpp: see deployment_plan.hpp.
#include "tables/deploy/deployment_plan.hpp"

#include <algorithm>
#include <array>
#include <set>

#include "tables/deploy/argument_order.hpp"
#include "tables/deploy/declarations.hpp"
#include "tables/deploy/deployment_outlook.hpp"
#include "tables/deploy/deployment_writes.hpp"
#include "tables/rows/index_catalog.hpp"
#include "tables/schema/schema.hpp"
#include "tables/schema/stored_schema.hpp"

namespace raftcs::tables {
namespace {

// A larger schema follows in a transaction of its own, because both might not fit into a frame.
constexpr uint64_t kSchemaWithActivationBytesMax = 256 << 10;

class DeploymentPlanner {
 public:
  DeploymentPlanner(const store::Tree& applied, const LeaderView& view)
      : applied_(applied),
        view_(view),
        before_(read_record(applied)),
        record_(before_),
        indexes_(IndexCatalog::of(applied)) {}

  DeploymentPlan plan() {
    if (!view_.accepted.empty() && view_.accepted != record_.active)
      record_.accepted = view_.accepted;
    else if (!view_.accepted.empty() && is_superseded(applied_, record_.active))
      store::append_write(&writes_, superseded_key(record_.active), std::nullopt);
    if (record_.cluster == view_.cluster) {
      note_files();
      if (are_accepted_declarations_stored()) record_.accepted.clear();
      if (is_pending_code_gone()) indexes_.cancel_pending();
      choose();
      if (record_.protection != Protection::unidentified)
        record_.protection = are_own_builds() ? Protection::own_builds : Protection::enforced;
      if (record_.protection == Protection::enforced) supersede_abandoned();
      follow_shared_file();
    } else if (view_.running != nullptr) {
      adopt();
    }
    if (record_.number == before_.number) {  // an activation has written the catalog itself
      const Bytes of_indexes = indexes_.writes();
      writes_.raw(of_indexes.data(), of_indexes.size());
    }
    if (record_ == before_ && writes_.size() == 0)
      return {.activators = activators().empty() ? stand_ins() : activators(),
              .awaits_reports = awaits_reports(),
              .next = next_step()};
    ++record_.revision;
    append_record(&writes_, record_);
    return {.writes = writes_.take_bytes(), .next = "The leader is recording a change."};
  }

 private:
  const MemberView& leader() const { return view_.members.front(); }

  const MemberFile* file_of(const MemberView& member) const {
    const auto found = record_.members.find(member.id);
    return found == record_.members.end() ? nullptr : &found->second;
  }

  template <class Matches>
  size_t count_voters(const Matches& matches) const {
    size_t count = 0;
    for (const MemberView& member : view_.members) count += member.is_voter && matches(member);
    return count;
  }

  bool has(const MemberView& member, const std::string& digest) const {
    return file_of(member) != nullptr && file_of(member)->digest == digest;
  }

  size_t holders_of(const std::string& digest) const {
    return count_voters([&](const MemberView& member) { return has(member, digest); });
  }

  static bool is_undecided(const MemberView& member) {
    return !member.is_down &&
           (!member.report || member.report->verdict == CodeReport::Verdict::loading);
  }

  // A member that is about to report for the first time probably has the active code.
  bool had_active(const MemberView& member) const {
    return file_of(member) != nullptr ? file_of(member)->had_active : is_undecided(member);
  }

  // The first file of a data directory is no change, so an old image does not vote.
  void note_files() {
    std::erase_if(record_.members, [this](const auto& each) {
      return std::ranges::count(view_.members, each.first, &MemberView::id) == 0;
    });
    for (const MemberView& member : view_.members) {
      if (!member.report) continue;
      if (file_of(member) != nullptr && file_of(member)->incarnation != member.incarnation)
        record_.members.erase(member.id);
      if (member.report->verdict == CodeReport::Verdict::refused) withdraw_vote(member);
      note_sharing(member);
      if (!member.report->has_loaded()) continue;
      const std::string& digest = member.report->digest;
      // Its file may have changed before its first report. It then still runs the active code.
      const bool runs_active = member.report->running == record_.active;
      const MemberFile first{member.incarnation, runs_active ? record_.active : digest,
                             runs_active};
      MemberFile& file = record_.members.try_emplace(member.id, first).first->second;
      file.has_changed = file.has_changed || file.digest != digest;
      file.had_active = file.had_active || runs_active || digest == record_.active;
      file.digest = digest;
    }
    if (holders_of(record_.accepted) == 0) forget_accepted_digest();
    const auto has_shared = [this](const MemberView& member) {
      return file_of(member) != nullptr && file_of(member)->had_active;
    };
    if (count_voters(has_shared) > 1) record_.was_copied = true;
  }

  // A file that cannot run replaces nothing.
  void note_sharing(const MemberView& member) {
    const auto file = record_.members.find(member.id);
    if (record_.shared.empty() || file == record_.members.end() || is_undecided(member)) return;
    Sharing& sharing = file->second.sharing;
    const CodeReport& report = *member.report;
    if ((has_usable_file(member) ? report.digest : report.running) == record_.shared)
      sharing = Sharing::has;
    else if (has_usable_file(member) && sharing == Sharing::has)
      sharing = Sharing::has_replaced;
  }

  bool is_majority(size_t count) const {
    return 2 * count > count_voters([](const MemberView&) { return true; });
  }

  bool has_replaced_shared(const MemberView& member) const {
    return file_of(member) != nullptr && file_of(member)->sharing == Sharing::has_replaced;
  }

  bool is_shared_replaced() const {
    return is_majority(
        count_voters([this](const MemberView& member) { return has_replaced_shared(member); }));
  }

  // Whether this file must take over from the shared one, which the leader still runs.
  bool replaces_shared(const std::string& digest) const {
    return record_.shared == record_.active && is_shared_replaced() &&
           count_voters([&](const MemberView& member) {
             return has_replaced_shared(member) && has(member, digest);
           }) > 0;
  }

  void set_shared(const std::string& digest) {
    record_.shared = digest;
    for (auto& [id, file] : record_.members)
      file.sharing = !digest.empty() && file.digest == digest ? Sharing::has : Sharing::never_had;
  }

  // The digest of unidentified code omits its modules, but still tells an old file from a new one.
  void follow_shared_file() {
    if (record_.protection != Protection::unidentified) return set_shared({});
    const bool is_overruled = record_.has_unshared_code() && (view_.accepted == record_.active ||
                                                              before_.accepted == record_.active);
    if (is_shared_replaced() || is_overruled) {
      if (record_.shared == record_.active) return;
      store::append_write(&writes_, superseded_key(record_.shared), "");
      for (auto& [id, file] : record_.members)
        if (file.digest == record_.shared) file.has_changed = false;
      return set_shared({});
    }
    // Embedded code without a build id has only a digest of its declarations.
    if (view_.level < kLevelSharedFiles || view_.running == nullptr || view_.running->is_embedded)
      return;
    for (const MemberView& member : view_.members) {
      if (!has_usable_file(member)) continue;
      const std::string& digest = member.report->digest;
      // A member that holds this file back still runs the shared one.
      const size_t holders = count_voters([&](const MemberView& each) {
        return has(each, digest) && file_of(each)->sharing != Sharing::has;
      });
      if (digest != record_.shared && holders > 1 && is_majority(holders) &&
          !is_superseded(applied_, digest))
        return set_shared(digest);
    }
  }

  // Declarations may be accepted before any member has them, so they outlast a failover.
  void forget_accepted_digest() {
    if (!is_declarations_id(record_.accepted)) record_.accepted.clear();
  }

  bool are_accepted_declarations_stored() const {
    const Code* code = view_.running;
    return is_declarations_id(record_.accepted) && view_.accepted.empty() && code != nullptr &&
           code->digest == record_.active &&
           declarations_id(code->definition) == record_.accepted &&
           review_code(applied_, *code).hazards().empty();
  }

  // A member that has lost the new code could not run it after a failover.
  void withdraw_vote(const MemberView& member) {
    const auto file = record_.members.find(member.id);
    if (record_.protection == Protection::enforced && file != record_.members.end() &&
        file->second.has_changed && file->second.digest != record_.active)
      file->second.digest.clear();
  }

  static bool has_usable_file(const MemberView& member) {
    return member.report && member.report->verdict == CodeReport::Verdict::fits;
  }

  // A voter that is down counts with its recorded file.
  bool is_unanimous(const std::string& digest) const {
    return holders_of(digest) > 0 && count_voters([&](const MemberView& member) {
                                       return !has(member, digest) ||
                                              (!member.is_down && !has_usable_file(member));
                                     }) == 0;
  }

  // Why this code is to replace the active one, if it is.
  std::optional<Activation> mandate_of(const std::string& digest) const {
    if (digest == record_.active || digest.empty()) return std::nullopt;
    if (digest == record_.accepted) return Activation::accepted;
    if (!may_run_commands(applied_, record_, leader().id, digest) && is_unanimous(digest))
      return Activation::majority;
    if (replaces_shared(digest)) return Activation::majority;
    if (record_.protection != Protection::enforced) return std::nullopt;
    size_t voters = 0, changed = 0, electors = 0, in_favour = 0;
    for (const MemberView& member : view_.members) {
      if (!member.is_voter) continue;
      ++voters;
      changed += record_.has_changed_to(member.id, digest);
      if (!had_active(member)) continue;
      ++electors;
      in_favour += has(member, digest);
    }
    if (2 * in_favour > electors || 2 * changed > voters) return Activation::majority;
    return std::nullopt;
  }

  static bool runs_active(const MemberView& member) {
    return !member.is_down && member.report && member.report->can_run_commands;
  }

  bool is_active_unreachable() const {
    return count_voters([](MemberView member) {
             if (member.is_drained) member.is_down = false;
             return is_undecided(member) || runs_active(member);
           }) == 0;
  }

  // Whether the active code could serve during an index build that this member starts as leader.
  // Leadership never moves to a voter that would fail as many other services.
  bool has_predecessor(const MemberView& builder) const {
    return runs_active(builder) ||
           count_voters([&](const MemberView& member) {
             return runs_active(member) && member.report->unserved < builder.report->unserved;
           }) > 0;
  }

  // A superseded file may be a forgotten one, come from an old image, or have been copied while
  // its member was down. It is a rollback only if it has replaced the active one.
  bool may_take_over(const MemberView& member, const std::string& digest) const {
    return !is_superseded(applied_, digest) ||
           (record_.has_changed_to(member.id, digest) && had_active(member));
  }

  // A refused file is no vote, but its refusal must stay recorded, or the build would start again.
  bool is_pending_code_gone() const {
    const std::string& digest = indexes_.pending_digest();
    if (digest == record_.active)  // only its modules have changed
      return view_.file != nullptr && view_.file == view_.running;
    return count_voters([&](const MemberView& member) {
             return is_undecided(member) ||
                    (member.report ? member.report->digest == digest : has(member, digest));
           }) == 0;
  }

  // There is one build at a time. If a majority's code replaced that of accepted code, the two
  // would restart each other with every change of leader.
  bool yields_build(const std::string& digest) const {
    return digest != record_.accepted && indexes_.pending_digest() == record_.accepted &&
           count_voters([this](const MemberView& member) {
             return !member.is_down && has_usable_file(member) && has(member, record_.accepted);
           }) > 0;
  }

  // Starts to build the new indexes of the code, if older code can serve meanwhile.
  bool waits_for_indexes(const Code& code) {
    if (code.definition.indexes.empty() || code.is_embedded) return false;
    const Definition bound = bound_to(applied_, code);
    if (!indexes_.delays(bound)) return false;
    if (!has_predecessor(leader())) return count_voters(is_undecided) > 0;
    if (!yields_build(code.digest)) indexes_.set_pending(bound, code.digest);
    return true;
  }

  // One image can change several services. If this one switched first, no member could serve all
  // of them while another's index is built.
  bool waits_for_other_service() const {
    return view_.awaits_any_index && !runs_active(leader()) &&
           (has_predecessor(leader()) || count_voters(is_undecided) > 0);
  }

  void choose() {
    const bool is_enforced = record_.protection == Protection::enforced;
    if (view_.file != nullptr) {
      const std::optional<Activation> cause = mandate_of(view_.file->digest);
      const bool is_next = cause || (!is_enforced && view_.file != view_.running);
      const bool is_delayed =
          is_next && (waits_for_indexes(*view_.file) ||
                      (cause != Activation::accepted && waits_for_other_service()));
      if (cause && !is_delayed) return activate(*view_.file, *cause, true);
    }
    if (view_.running == nullptr) return;
    const Code& code = *view_.running;
    if (code.digest == record_.active) {
      if (has_other_interface(code)) activate(code, Activation::reloaded, false);
      return;
    }
    // A member that is only down must be able to lead again with its file.
    const bool is_abandoned = holders_of(record_.active) == 0;
    if (may_run_commands(applied_, record_, leader().id, code.digest))
      activate(code, Activation::leader, is_abandoned && holders_of(code.digest) > 1);
    else if (is_enforced && may_take_over(leader(), code.digest) && is_active_unreachable() &&
             activators().empty())
      activate(code, Activation::leader,
               is_abandoned || record_.has_changed_to(leader().id, code.digest));
  }

  // Code that was replaced without a vote is superseded once the last voter has given it up.
  void supersede_abandoned() {
    for (const auto& [id, file] : before_.members) {
      if (record_.members == before_.members || file.digest == record_.active ||
          holders_of(file.digest) > 0)
        continue;
      if (std::ranges::count(read_history(applied_), file.digest, &Deployment::digest) > 0)
        store::append_write(&writes_, superseded_key(file.digest), "");
    }
  }

  bool has_other_interface(const Code& code) const {
    return code.is_identified == (record_.protection == Protection::unidentified) ||
           review_code(applied_, code, view_.level).interface != applied_.get(kInterfaceKey);
  }

  void adopt() {
    if (record_.number == 0 && !applied_.get(store::kSchemaKey)) record_.may_hold = true;
    record_.cluster = view_.cluster;
    record_.shared.clear();
    record_.members = {{leader().id, {leader().incarnation, view_.running->digest, true}}};
    activate(*view_.running, Activation::adopted, false);
  }

  void activate(const Code& code, Activation cause, bool supersedes) {
    if (supersedes && record_.protection != Protection::unidentified) {
      superseded_ = record_.active;
      store::append_write(&writes_, superseded_key(superseded_), "");
    } else if (code.digest != record_.active && is_superseded(applied_, record_.active)) {
      store::append_write(&writes_, superseded_key(record_.active), std::nullopt);
    }
    // The changes that brought the outgoing code must not count as votes for its return.
    const bool was_unidentified = record_.protection == Protection::unidentified;
    for (auto& [id, file] : record_.members)
      if (supersedes || file.digest == record_.active || (was_unidentified && code.is_identified))
        file.has_changed = false;
    if (was_unidentified) record_.was_copied = false;
    if (cause != Activation::reloaded) {
      for (auto& [id, file] : record_.members) file.had_active = file.digest == code.digest;
      forget_accepted_digest();
    }
    record_.active = code.digest;
    record_.protection = code.is_identified ? Protection::enforced : Protection::unidentified;
    // Adopted code keeps this mark until it is accepted or replaced, so that health can warn.
    if (cause != Activation::adopted && cause != Activation::reloaded)
      store::append_write(&writes_, superseded_key(code.digest), std::nullopt);
    const Limits small{.transaction_bytes = kSchemaWithActivationBytesMax};
    // A new leader of an unprotected service records its old code, and must continue the build.
    const bool is_stand_in = view_.file != nullptr && view_.file != &code;
    const Review review = review_code(applied_, code, view_.level);
    // The admin has weighed the hazards against the interface that this code replaces.
    if (is_declarations_id(record_.accepted) && review.interface != applied_.get(kInterfaceKey) &&
        record_.accepted != declarations_id(code.definition))
      record_.accepted.clear();
    if (const auto schema =
            deployment_writes(applied_, code.definition, small,
                              is_stand_in ? Occasion::running : Occasion::activation))
      writes_.raw(schema->data(), schema->size());
    else if (!review.row_hazards.empty())  // they remain until the schema follows
      record_.accepted = declarations_id(code.definition);
    store::append_write(&writes_, kInterfaceKey, review.interface);
    store::append_write(&writes_, layout_key(code.digest), review.layout);
    append_argument_orders(applied_, code.definition, review, &writes_);
    std::vector<std::string> warnings = review.hazards();
    warnings.insert(warnings.end(), review.warnings.begin(), review.warnings.end());
    if (record_.number != 0 && !was_unidentified && !code.is_identified)
      warnings.emplace_back(kUnprotectedWarning);
    append_history(&writes_, {.number = ++record_.number,
                              .wall_ms = view_.wall_ms,
                              .digest = code.digest,
                              .label = code.label,
                              .cause = cause,
                              .changes = review.changes,
                              .warnings = std::move(warnings)});
  }

  // Neither a held file nor an old image may end the protection.
  bool may_be_own_build(const MemberView& member) const {
    const MemberFile* file = file_of(member);
    if (file == nullptr) return !is_undecided(member);
    return file->digest == record_.active || has_usable_file(member);
  }

  // A superseded file also shows that files are copied.
  bool are_own_builds() const {
    if (record_.was_copied ||
        (record_.number == before_.number && is_superseded(applied_, record_.active)))
      return false;
    if (before_.protection != Protection::own_builds &&
        count_voters([this](const MemberView& member) { return !may_be_own_build(member); }) > 0)
      return false;
    std::set<std::string> digests;
    for (const MemberView& member : view_.members) {
      const MemberFile* file = file_of(member);
      if (!member.is_voter || file == nullptr) continue;
      const bool is_old = file->digest != record_.active &&
                          (file->digest == superseded_ || is_superseded(applied_, file->digest));
      if (is_old || !digests.insert(file->digest).second) return false;
    }
    return digests.size() > 1;
  }

  // Any leader can continue a build, and one with the active code also serves meanwhile.
  bool is_being_indexed(const std::string& digest) const {
    const auto has_pending = [this](StoredIndex::State state) {
      return indexes_.find(StoredIndex::Owner::pending, state) != nullptr;
    };
    return digest == indexes_.pending_digest() &&
           (has_pending(StoredIndex::State::building) || has_pending(StoredIndex::State::failed));
  }

  // A leader whose own file is due is only waiting, and the next leader would wait again.
  bool outranks_leaders_file(const std::string& digest) const {
    if (view_.file == nullptr || !mandate_of(view_.file->digest)) return true;
    return digest == record_.accepted && digest != view_.file->digest;
  }

  std::vector<NodeId> activators() const {
    std::vector<NodeId> all;
    if (record_.cluster != view_.cluster) return all;
    for (const MemberView& member : view_.members)
      if (member.id != leader().id && member.is_voter && !member.is_down &&
          has_usable_file(member) && mandate_of(member.report->digest) &&
          outranks_leaders_file(member.report->digest) &&
          !((is_being_indexed(member.report->digest) || yields_build(member.report->digest)) &&
            has_predecessor(member)))
        all.push_back(member.id);
    return all;
  }

  // The voters whose own code would become active, as the leader's has not.
  std::vector<NodeId> stand_ins() const {
    std::vector<NodeId> all;
    if (!is_active_unreachable()) return all;
    for (const MemberView& member : view_.members)
      if (member.is_voter && !member.is_down && member.report && !member.report->running.empty() &&
          may_take_over(member, member.report->running))
        all.push_back(member.id);
    return all;
  }

  // Requires: the plan has no writes.
  bool awaits_reports() const {
    if (has_predecessor(leader()) || is_undecided(leader()) || count_voters(is_undecided) == 0)
      return false;
    return (view_.file != nullptr && mandate_of(view_.file->digest)) ||
           (view_.running != nullptr && may_take_over(leader(), view_.running->digest));
  }

  // Requires: the plan has no writes.
  std::string next_step() const {
    for (const MemberView& member : view_.members) {
      if (!has_usable_file(member) || yields_build(member.report->digest)) continue;
      const std::string& digest = member.report->digest;
      if (is_being_indexed(digest))
        return short_digest(digest) + " becomes active when its indexes are built.";
      if (mandate_of(digest) && member.id != leader().id)
        return short_digest(digest) + " becomes active when a voter that has it leads.";
    }
    return describe_outlook(applied_, record_, view_.members);
  }

  const store::Tree& applied_;
  const LeaderView& view_;
  const DeploymentRecord before_;
  DeploymentRecord record_;
  IndexCatalog indexes_;
  std::string superseded_;  // by this plan
  ByteWriter writes_;
};

}  // namespace

DeploymentPlan plan_deployment(const store::Tree& applied, const LeaderView& view) {
  return DeploymentPlanner(applied, view).plan();
}

Definition bound_to(const store::Tree& applied, const Code& code) {
  Definition bound = code.definition;
  (void)bind(applied.get(store::kSchemaKey).value_or(""), &bound);
  return bound;
}

// The schema alone cannot tell code from before a drop from code that reuses the name. The active
// digest is exempt, because its layout changes only with its declarations.
Review review_code(const store::Tree& applied, const Code& code, uint32_t level) {
  const std::string_view schema = applied.get(store::kSchemaKey).value_or("");
  Review review =
      review_deployment(schema, applied.get(kInterfaceKey).value_or(""), code.definition, level);
  if (code.is_identified && review.row_hazards.empty() && is_extended_schema(schema) &&
      code.digest != read_record(applied).active &&
      applied.get(layout_key(code.digest)).value_or(review.layout) != review.layout)
    review.row_hazards.emplace_back(
        "a table or a field of this code was dropped or displaced after the code last ran, so it "
        "would read other data under that name. Do not roll back past that change");
  return review;
}

bool may_run_commands(const store::Tree& applied, const DeploymentRecord& record, NodeId member,
                      const std::string& digest) {
  if (digest == record.active) return true;
  if (record.protection == Protection::enforced) return false;
  if (!is_superseded(applied, digest)) return true;
  // A member that has missed the shared file is catching up, and not rolling back.
  return record.has_changed_to(member, digest) &&
         (record.shared.empty() || record.members.at(member).sharing != Sharing::never_had);
}

const char* text_of(FileState state) {
  constexpr std::array kNames{"loading", "refused", "held", "pending", "superseded", "active"};
  return kNames.at(static_cast<size_t>(state));
}

FileState state_of_file(const store::Tree& applied, const DeploymentRecord& record, NodeId member,
                        const CodeReport& report) {
  using Verdict = CodeReport::Verdict;
  if (report.verdict == Verdict::loading) return FileState::loading;
  if (report.verdict == Verdict::fits && report.can_run_commands && report.running == report.digest)
    return FileState::active;
  const auto file = record.members.find(member);
  if (file != record.members.end() && file->second.digest == report.digest &&
      !file->second.has_changed && is_superseded(applied, report.digest))
    return FileState::superseded;
  if (report.verdict == Verdict::fits) return FileState::pending;
  return report.verdict == Verdict::held ? FileState::held : FileState::refused;
}

}  // namespace raftcs::tables
