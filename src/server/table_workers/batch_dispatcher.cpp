// batch_dispatcher.cpp: see batch_dispatcher.hpp.
#include "server/table_workers/batch_dispatcher.hpp"

#include <sys/epoll.h>

#include <algorithm>
#include <span>

#include "base/check.hpp"
#include "server/table_workers/linked_worker.hpp"
#include "sys/clock.hpp"

namespace raftcs::server {

BatchDispatcher::BatchDispatcher() : epoll_(::epoll_create1(EPOLL_CLOEXEC)) {}

void BatchDispatcher::post(ServiceNum service, WorkerDriver& driver, RunTables&& run) {
  const tables::BatchJob& job = run.job;
  LinkedWorker* process = job.batch.calls.empty() ? nullptr : driver.idle_process(job.code.get());
  const bool is_sent = process != nullptr && process->try_send(job.batch, job.tables);
  Loan* loan = is_sent ? borrow(service, driver, *process) : nullptr;
  if (loan == nullptr) {
    const bool was_running = end_loan(driver).has_value();
    RCS_CHECK(!was_running);
    return hand_over(service, driver, std::move(run));
  }
  RCS_CHECK(loan->process == process && !loan->running);
  loan->running = std::move(run);
  loan->deadline = process->deadline();
  deadlines_.emplace(loan->deadline, &driver);
}

std::optional<size_t> BatchDispatcher::current_call(WorkerDriver& driver) const {
  const auto loan = loans_.find(&driver);
  return loan == loans_.end() ? driver.current_call() : loan->second.process->current_call();
}

void BatchDispatcher::close(WorkerDriver& driver) {
  end_loan(driver);
  away_.erase(&driver);
  driver.close();
}

void BatchDispatcher::hand_over(ServiceNum service, WorkerDriver& driver, RunTables&& run) {
  if (run.job.code != nullptr && !run.job.code->is_embedded)
    away_[&driver] = {service, run.job.code.get()};
  driver.post(std::move(run));
}

void BatchDispatcher::take_back_idle() {
  std::erase_if(away_, [this](const auto& each) {
    WorkerDriver& driver = *each.first;
    const bool was_busy = driver.is_busy();
    LinkedWorker* process = driver.idle_process(each.second.code);
    if (process != nullptr && borrow(each.second.service, driver, *process) == nullptr)
      end_loan(driver);
    return process != nullptr || !was_busy;
  });
}

// Returns null if the descriptors cannot be watched. end_loan() must follow then.
BatchDispatcher::Loan* BatchDispatcher::borrow(ServiceNum service, WorkerDriver& driver,
                                               LinkedWorker& process) {
  if (const auto known = loans_.find(&driver); known != loans_.end()) return &known->second;
  Loan& loan = loans_.emplace(&driver, Loan{.service = service, .process = &process}).first->second;
  std::vector<int> wanted = process.other_fds();
  wanted.push_back(process.socket_fd());
  for (const int each : wanted) {
    epoll_event event{.events = EPOLLIN, .data = {.fd = each}};
    if (::epoll_ctl(fd(), EPOLL_CTL_ADD, each, &event) != 0) return nullptr;
    loan.fds.push_back(each);
    by_fd_[each] = &driver;
  }
  return &loan;
}

std::optional<RunTables> BatchDispatcher::end_loan(WorkerDriver& driver) {
  const auto taken = loans_.extract(&driver);
  if (taken.empty()) return std::nullopt;
  Loan& loan = taken.mapped();
  for (const int each : loan.fds) {
    ::epoll_ctl(fd(), EPOLL_CTL_DEL, each, nullptr);
    by_fd_.erase(each);
  }
  deadlines_.erase({loan.deadline, &driver});
  return std::move(loan.running);
}

// If an idle process has ended, the next batch finds that.
void BatchDispatcher::give_back(WorkerDriver& driver) {
  const ServiceNum service = loans_.at(&driver).service;
  if (std::optional<RunTables> run = end_loan(driver)) hand_over(service, driver, std::move(*run));
}

Mono BatchDispatcher::next_deadline() const {
  return deadlines_.empty() ? Mono::never() : deadlines_.begin()->first;
}

std::vector<TableDone> BatchDispatcher::collect(bool may_be_readable) {
  constexpr int kEventsMax = 64;
  std::vector<TableDone> done;
  take_back_idle();
  if (loans_.empty()) return done;
  epoll_event events[kEventsMax];
  const int count = may_be_readable ? std::max(0, ::epoll_wait(fd(), events, kEventsMax, 0)) : 0;
  const std::span ready(events, static_cast<size_t>(count));
  // A call's output is logged before its reply, so the sockets come last.
  for (const epoll_event& event : ready) {
    const auto found = by_fd_.find(int{event.data.fd});
    if (found == by_fd_.end()) continue;
    const Loan& loan = loans_.at(found->second);
    if (found->first == loan.process->socket_fd()) continue;
    if (loan.running || found->first != loan.process->output_fd() || !loan.process->read_output())
      give_back(*found->second);
  }
  for (const epoll_event& event : ready)
    if (const auto found = by_fd_.find(int{event.data.fd});
        found != by_fd_.end() && found->first == loans_.at(found->second).process->socket_fd())
      receive(*found->second, &done);
  while (!deadlines_.empty() && next_deadline() <= sys::mono_now())
    give_back(*deadlines_.begin()->second);
  return done;
}

void BatchDispatcher::receive(WorkerDriver& driver, std::vector<TableDone>* done) {
  Loan& loan = loans_.at(&driver);
  if (!loan.running) return give_back(driver);
  const RunTables& run = *loan.running;
  std::optional<tables::BatchResult> result;
  if (!loan.process->try_receive(run.job.batch, &result)) return give_back(driver);
  if (!result) return;
  TableDone& each = done->emplace_back();
  each.service = loan.service;
  each.what = TablesRan{.epoch = run.epoch, .worker = run.job.worker, .result = std::move(*result)};
  deadlines_.erase({loan.deadline, &driver});
  loan.running.reset();
}

}  // namespace raftcs::server
