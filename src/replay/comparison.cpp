// comparison.cpp: see comparison.hpp, and replay.hpp for how the first entry is found.
#include "replay/comparison.hpp"

#include <algorithm>
#include <cstring>

#include "rsm/ops.hpp"
#include "rsm/services.hpp"

namespace raftcs::replay {
namespace {

constexpr uint64_t kEntryBytes = 64;  // counted for each entry, in addition to its payload

Step difference_at(Index index, const std::string& service, std::string text) {
  Step step;
  step.kind = StepKind::difference;
  step.index = index;
  step.service = service;
  step.text = std::move(text);
  return step;
}

Result<std::string> whole_snapshot(rsm::Machine& machine) {
  RCS_ASSIGN(snapshot, machine.begin_snapshot());
  std::string bytes;
  RCS_TRY(snapshot->write([&](const void* data, size_t size) {
    bytes.append(static_cast<const char*>(data), size);
    return true;
  }));
  return bytes;
}

rsm::ReadFn reader_of(const std::string& bytes) {
  return [&bytes, at = size_t{0}](void* out, size_t size) mutable -> Result<size_t> {
    const size_t n = std::min(size, bytes.size() - at);
    std::memcpy(out, bytes.data() + at, n);
    at += n;
    return n;
  };
}

uint64_t digest_kind(const raftcs_sm_type_t& type) {
  constexpr size_t kNeeded = offsetof(raftcs_sm_type_t, digest_kind) + sizeof type.digest_kind;
  return type.struct_size >= kNeeded ? type.digest_kind : 0;
}
bool has_digest(const raftcs_sm_type_t& type) { return (type.flags & RAFTCS_SM_HAS_DIGEST) != 0; }

const raft::Entry& entry_at(const Source& source, Index index) {
  return source.entries[static_cast<size_t>(index - source.entries.front().index)];
}

}  // namespace

std::vector<std::string> Comparison::shared_services() const {
  std::vector<std::string> names;
  for (const rsm::ServiceInfo& s : earlier_.services())
    if ((service_.empty() || s.name == service_) && earlier_.hosted(s.name) != nullptr &&
        later_.hosted(s.name) != nullptr)
      names.push_back(s.name);
  return names;
}

Comparison::Difference Comparison::compare_outputs(const AppliedEntry& a,
                                                   const AppliedEntry& b) const {
  for (size_t i = 0; i < a.out.replies.size() && i < b.out.replies.size(); ++i) {
    const rsm::Reply &x = a.out.replies[i], &y = b.out.replies[i];
    if (x.app_code == y.app_code && x.data == y.data && x.kind == y.kind) continue;
    Step step = command_step(b, i);
    if (!service_.empty() && step.service != service_) continue;
    step.kind = StepKind::difference;
    step.earlier = x.data;
    step.earlier_code = x.app_code;
    step.text = "a different reply";
    return step;
  }
  const auto& x = a.out.pushes;
  const auto& y = b.out.pushes;
  const auto same = [](const rsm::Push& p, const rsm::Push& q) {
    return p.session == q.session && p.id == q.id && p.payload == q.payload;
  };
  const auto [p, q] = std::mismatch(x.begin(), x.end(), y.begin(), y.end(), same);
  if (p == x.end() && q == y.end()) return std::nullopt;
  Step step = difference_at(a.entry.index, "", "a different push");
  if (q == y.end()) step.text = "a missing push";
  if (p == x.end()) step.text = "an extra push";
  const rsm::Push& push = q == y.end() ? *p : *q;
  step.session = push.session;
  step.number = push.id.value;
  if (p != x.end()) step.earlier = p->payload;
  if (q != y.end()) step.reply = q->payload;
  return step;
}

Comparison::Difference Comparison::compare_digests(const Side::Hosted& a,
                                                   const Side::Hosted& b) const {
  if (!has_digest(*b.type) || digest_kind(*a.type) != digest_kind(*b.type)) return std::nullopt;
  const bool first = !has_digest(*a.type);
  if (!first) {
    const auto before = earlier_.digest(a);
    const auto after = later_.digest(b);
    if (!after) return difference_at({}, b.service, after.status().text());
    if (!before || *before == *after) return std::nullopt;
  }
  return difference_at({}, b.service,
                       std::string(first ? "a digest where there was none" : "a different digest") +
                           " of the same state: it needs another digest_kind, else members are "
                           "reported as diverged during an upgrade");
}

Result<Comparison::Difference> Comparison::compare_snapshots(const Side::Hosted& a,
                                                             const Side::Hosted& b) {
  // The files of an engine differ even between equal states.
  if (((a.type->flags | b.type->flags) & RAFTCS_SM_OWN_DIRECTORY) != 0) return Difference();
  RCS_ASSIGN(before, earlier_.save(a));
  auto after = later_.save(b);
  if (!after) return Difference(difference_at({}, b.service, after.status().text()));
  // A typed service stores its defaults, so equal states of two builds can differ in bytes.
  if (before.format != after->format || before.bytes != after->bytes) {
    auto converted = later_.convert(b, before);
    if (!converted) return Difference(difference_at({}, b.service, converted.status().text()));
    before = std::move(*converted);
  }
  if (before.bytes == after->bytes) return Difference();
  return Difference(
      difference_at({}, b.service, "a different state, though all replies were equal"));
}

Result<Comparison::Difference> Comparison::compare_states(Index index) {
  for (const std::string& name : shared_services()) {
    const Side::Hosted& a = *earlier_.hosted(name);
    const Side::Hosted& b = *later_.hosted(name);
    RCS_ASSIGN(found, compare_snapshots(a, b));
    if (!found) found = compare_digests(a, b);
    if (!found) continue;
    found->index = index;
    return found;
  }
  return Difference();
}

Result<Comparison::Difference> Comparison::apply(const raft::Entry& entry, Tally* tally) {
  earlier_out_.clear();
  later_out_.clear();
  RCS_TRY(earlier_.apply(entry, &earlier_out_).with_context(earlier_.file()));
  const AppliedEntry told{entry, earlier_out_, earlier_};
  if (tally != nullptr) count(told, service_, tally);
  if (const Status status = later_.apply(entry, &later_out_); !status.is_ok())
    return Difference(difference_at(entry.index, "", status.text()));
  if (Difference found = compare_outputs(told, {entry, later_out_, later_})) return found;
  if (earlier_.machine().next_timer() != later_.machine().next_timer())
    return Difference(difference_at(entry.index, "", "a different timer deadline"));
  return Difference();
}

Result<Comparison::Point> Comparison::remember(Index index) {
  RCS_ASSIGN(earlier, whole_snapshot(earlier_.machine()));
  RCS_ASSIGN(later, whole_snapshot(later_.machine()));
  return Point{index, std::move(earlier), std::move(later)};
}

Status Comparison::go_back(const Point& point) {
  RCS_TRY(earlier_.begin(point.index, reader_of(point.earlier)));
  return later_.begin(point.index, reader_of(point.later));
}

// Bisects between `from`, where the sides are equal, and `to`, where they differ.
Result<Comparison::Difference> Comparison::find_first(const Source& source, Point from, Index to,
                                                      const Step& found) {
  const Index equal = from.index;
  while (to > from.index.next()) {
    const Index middle = from.index + (to - from.index) / 2;
    RCS_ASSIGN(difference, run_to(source, from, middle));
    if (difference) {
      to = difference->index;
    } else {
      RCS_ASSIGN(point, remember(middle));
      from = std::move(point);
    }
  }
  RCS_ASSIGN(first, run_to(source, from, to));  // also leaves its replies for report_context
  if (first) return first;
  Step range = found;
  range.text +=
      ". The divergence began after entry " + to_string(equal) +
      " and disappears when a snapshot is restored in between, so the snapshot is incomplete";
  return Difference(std::move(range));
}

Result<Comparison::Difference> Comparison::run_to(const Source& source, const Point& from,
                                                  Index to) {
  RCS_TRY(go_back(from));
  for (Index i = from.index.next(); i <= to; ++i) {
    RCS_ASSIGN(difference, apply(entry_at(source, i), nullptr));
    if (difference) return difference;
  }
  return compare_states(to);
}

Status Comparison::run(Source& source, Index to, const StepFn& tell, Tally* tally) {
  const Index begin = source.begin();
  earlier_.must_have(later_.type_ids());
  later_.must_have(earlier_.type_ids());
  RCS_TRY(earlier_.begin(begin, source.snapshot ? body_of(source) : nullptr)
              .with_context(earlier_.file()));
  const Status restored = later_.begin(begin, source.snapshot ? body_of(source) : nullptr);
  if (!restored.is_ok()) {
    tell(difference_at(begin, "", restored.text()));
    return Status::ok();
  }
  RCS_ASSIGN(difference, compare_states(begin));
  if (difference) {
    RCS_TRY(find_in_backlog(source, &*difference, tell));
    tell(*difference);
    return Status::ok();
  }
  RCS_ASSIGN(equal, remember(begin));
  uint64_t bytes = 0;
  for (const raft::Entry& entry : source.entries) {
    if (entry.index > to) break;
    RCS_ASSIGN(found, apply(entry, tally));
    bytes += entry.payload.size() + kEntryBytes;
    const bool is_last = entry.index == to || &entry == &source.entries.back();
    if (!found && !is_last && bytes < equal.earlier.size() + equal.later.size()) continue;
    if (!found) {
      RCS_ASSIGN(states, compare_states(entry.index));
      found = std::move(states);
    }
    if (!found) {
      RCS_ASSIGN(point, remember(entry.index));
      equal = std::move(point);
      bytes = 0;
      continue;
    }
    if (entry.index > equal.index.next()) {  // the states may have diverged earlier
      RCS_ASSIGN(first, find_first(source, std::move(equal), entry.index, *found));
      found = std::move(first);
    }
    report_context(source, *found, tell);
    tell(*found);
    return Status::ok();
  }
  return Status::ok();
}

// Bisects the decoupled services' backlogs in the snapshot for the first diverging entry.
Status Comparison::find_in_backlog(Source& source, Step* difference, const StepFn& tell) {
  std::vector<rsm::Work> work = earlier_.work_at_begin();
  std::stable_sort(work.begin(), work.end(), [](const rsm::Work& a, const rsm::Work& b) {
    return a.entry.index < b.entry.index;
  });
  size_t equal = 0, different = work.size();  // counts of backlog entries
  const auto run_some = [&](size_t count) -> Result<Difference> {
    const Index to = count == 0 ? Index() : work[count - 1].entry.index;
    RCS_TRY(earlier_.begin(source.begin(), body_of(source), to));
    RCS_TRY(later_.begin(source.begin(), body_of(source), to));
    return compare_states(to);
  };
  if (work.empty()) return Status::ok();
  RCS_ASSIGN(at_first, run_some(0));
  if (at_first) return Status::ok();
  while (different > equal + 1) {
    const size_t middle = equal + (different - equal) / 2;
    RCS_ASSIGN(found, run_some(middle));
    (found ? different : equal) = middle;
  }
  RCS_ASSIGN(first, run_some(different));
  if (!first) return Status::ok();
  *difference = *first;
  const raft::Entry& entry = work[different - 1].entry;
  rsm::OpsReader ops(entry.payload);
  size_t place = 0;
  for (rsm::Op op; ops.next(&op);) {
    const auto* command = std::get_if<rsm::Command>(&op);
    if (command == nullptr || place == earlier_.last_of_work().replies.size()) continue;
    const rsm::Reply& reply = earlier_.last_of_work().replies[place++];
    Step step;
    step.kind = StepKind::command;
    step.index = entry.index;
    step.time = entry.time;
    step.service = difference->service;
    step.session = command->session;
    step.data = command->payload;
    step.app_code = reply.app_code;
    step.reply = reply.data;
    tell(step);
  }
  return Status::ok();
}

// Reports the entry's commands with the earlier build's replies. One of them caused the difference.
void Comparison::report_context(const Source& source, const Step& difference, const StepFn& tell) {
  if (difference.index <= source.begin()) return;
  const raft::Entry& entry = entry_at(source, difference.index);
  report_entry({entry, earlier_out_, earlier_}, difference.service, tell);
}

}  // namespace raftcs::replay
