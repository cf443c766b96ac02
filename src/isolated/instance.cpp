// instance.cpp: see instance.hpp.
#include "isolated/instance.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "isolated/sink.hpp"
#include "rsm/hash.hpp"
#include "rsm/services.hpp"
#include "sys/clock.hpp"

namespace raftcs::isolated {
namespace {

// A program that ends itself so often in one call will do so again; one that others end may not.
constexpr int kOwnEndsMax = 2, kForeignEndsMax = 20;
constexpr int kPauseMaxMs = 5000;
constexpr size_t kPartBytes = 1 << 20;  // of a snapshot that is restored
constexpr int kFilesTimeouts = 10;  // before a snapshot's first part all changed pages are stored

constexpr char kNotTheSame[] =
    "its process had ended, and when a new one ran the same calls again it said something else "
    "than "
    "before: it is not deterministic";

uint64_t hash_of(const Bytes& frame) { return rsm::hash64(0, frame.data(), frame.size()); }

// Of what a call must say each time it runs. Not how many pages have changed: that depends on saves
// and queries, which are not repeated.
uint64_t hash_of(const wire::ProgramDone& done) {
  uint64_t hash =
      rsm::mix(static_cast<uint64_t>(done.next_timer_ns), static_cast<uint64_t>(done.value_status));
  for (const wire::ProgramReply& reply : done.replies) {
    hash = rsm::mix(rsm::mix(hash, reply.entry), static_cast<uint64_t>(reply.app_code));
    hash = rsm::hash64(hash, reply.data.data(), reply.data.size());
  }
  return rsm::mix(hash, done.files_bytes);
}

// RESOURCE_LIMIT: there is no process or no descriptor for it at the moment.
bool may_be_tried_again(raftcs_status_t status) {
  return status == kEndedItself || status == kEndedByOthers || status == RAFTCS_ERR_RESOURCE_LIMIT;
}

void pause_after(int ends, int first_ms) {
  if (ends < 2) return;
  net::Poller().wait(sys::mono_in_ms(std::min(kPauseMaxMs, first_ms << std::min(ends - 2, 10))));
}

const wire::ProgramDone& done_of(const Word& word) {
  return std::get<wire::ProgramDone>(word.message);
}

// No status is above 0: whoever wrote the program meant the client.
std::string reason_of(const wire::ProgramDone& done) {
  if (done.status < 0 || !done.reason.empty()) return std::string(done.reason);
  return "which stops the service; a command is refused by the app_code of its reply";
}

Status failure_of(const wire::ProgramDone& done, const std::string& when) {
  return {RAFTCS_ERR_PLUGIN_FAILED, "it gave status " + std::to_string(done.status) + " " + when +
                                        (done.reason.empty() ? "" : ": ") +
                                        std::string(done.reason)};
}

}  // namespace

Instance::Instance(const Launch& launch, const Bounds& bounds, About about,
                   const raftcs_host_t* host, const raftcs_sm_args_t& args)
    : launch_(launch),
      bounds_(bounds),
      about_(std::move(about)),
      service_(args.service == nullptr ? "" : args.service),
      host_(host),
      home_(about_.has_files ? files::home_of(host) : nullptr),
      files_at_first_(home_ == nullptr ? files::Label() : home_->at),
      apply_version_(args.apply_version) {
  start_over(nullptr);
}

void Instance::say(int level, std::string_view text) const {
  if (host_ != nullptr && host_->log != nullptr) host_->log(host_, level, text.data(), text.size());
}

// An instance with its files as they were at a state.
Bytes Instance::creation(const files::Label& files) const {
  wire::ProgramCreate create{about_.type, service_, apply_version_, {}};
  if (home_ != nullptr)
    create.files.push_back({home_->where.directory, home_->where.prefix, files.index, files.part,
                            home_->bounds.pages_in_memory});
  return wire::encode_program(create);
}

std::vector<wire::ProgramState> Instance::named(const files::Label& files) const {
  if (home_ == nullptr) return {};
  return {{files.index, files.part, home_->durable.index, home_->durable.part}};
}

void Instance::start_over(std::shared_ptr<const Image> image) {
  create_ = creation(image == nullptr ? files_at_first_ : image->files);
  image_ = std::move(image);
  saves_.clear();
  calls_.clear();
  calls_weigh_ = 0;
  kept_max_ = std::max(bounds_.kept_bytes, image_ == nullptr ? 0 : image_->bytes);
}

// What it was writing is lost, and the calls before that are still here.
void Instance::end_program() {
  program_.reset();
  beside_ = lines_ = nullptr;
  for (const Save& save : saves_) save.saving->give_up();
  take_saved();
}

raftcs_status_t Instance::fail(const Status& status) {
  end_program();
  rsm::words_of_failure() = status.text();
  return RAFTCS_ERR_PLUGIN_FAILED;
}

// --- one process -------------------------------------------------------------------------------

Result<Word> Instance::talk(const Bytes& frame, const Answerer& answer, DurationNs timeout_ns) {
  RCS_TRY(program_->send(frame));
  for (;;) {
    RCS_ASSIGN(word, program_->receive(timeout_ns));
    if (const auto* done = std::get_if<wire::ProgramDone>(&word.message)) {
      if (home_ != nullptr && done->files_lost != 0)
        home_->lost = done->files_lost == 1 ? files::Lost::absent : files::Lost::damaged;
      if (home_ != nullptr) home_->sizes = {done->files_bytes, done->files_changed_bytes};
      return word;
    }
    RCS_ASSIGN(reply, answer(word));
    RCS_TRY(program_->send(reply));
  }
}

// What was answered before is answered alike. A call that was done has nothing more to ask.
Result<Word> Instance::run(Call* call, const raftcs_sink_t* sink) {
  size_t at = 0;
  const auto answer = [&](const Word& word) -> Result<Bytes> {
    const uint64_t question = hash_of(word.frame);
    if (at < call->answers.size()) {
      const Answer& before = call->answers[at++];
      if (before.question == question) return before.frame;
      return Status(RAFTCS_ERR_PLUGIN_FAILED, kNotTheSame);
    }
    if (call->done) return Status(RAFTCS_ERR_PLUGIN_FAILED, kNotTheSame);
    RCS_ASSIGN(reply, ask_sink(sink, word.message));
    call->answers.push_back({question, reply});
    ++at;
    return reply;
  };
  const Bytes frame = call->commands ? wire::encode_program(*call->commands) : call->frame;
  return talk(frame, answer, launch_.call_timeout_ns);
}

Status Instance::repeat(Call* call) {
  RCS_ASSIGN(word, run(call, nullptr));
  const wire::ProgramDone& done = done_of(word);
  if (done.status != RAFTCS_OK)
    return failure_of(done, "when a new process ran an earlier call again");
  if (hash_of(done) != call->done) return {RAFTCS_ERR_PLUGIN_FAILED, kNotTheSame};
  take_timer(done);
  return Status::ok();
}

// Gives the parts of the image, then what `next` has.
Result<Word> Instance::load(const Image& image, const Answerer& next) {
  size_t at = 0;
  const wire::ProgramRestore restore{image.snapshot_version, image.index};
  return talk(wire::encode_program(restore), [&](const Word& word) -> Result<Bytes> {
    if (!std::holds_alternative<wire::ProgramRead>(word.message))
      return ask_sink(nullptr, word.message);
    if (at == image.parts.size()) RCS_TRY(next(word).status());
    const Bytes part = at < image.parts.size() ? image.parts[at++] : Bytes();
    return wire::encode_program(wire::ProgramData{part.view()});
  });
}

void Instance::take_timer(const wire::ProgramDone& done) {
  next_timer_ns_ = done.next_timer_ns;
  next_timer_status_ = done.value_status;
}

// A process with the state, and the timer, as they were before the call at hand.
Status Instance::bring_up() {
  if (program_ != nullptr) return Status::ok();
  Word hello;
  const auto say_it = [this](int level, std::string_view text) { say(level, text); };
  RCS_ASSIGN(program, Program::start(launch_, say_it, &hello));
  program_ = std::move(program);
  if (home_ != nullptr) {
    program_->activity()->go_on_from(*home_->activity);
    home_->activity = program_->activity();
  }
  const auto no_questions = [](const Word& word) { return ask_sink(nullptr, word.message); };
  RCS_ASSIGN(created, talk(create_, no_questions));
  Word last = std::move(created);
  if (done_of(last).status == RAFTCS_OK && image_ != nullptr) {
    RCS_ASSIGN(restored, load(*image_, [](const Word&) { return Bytes(); }));
    last = std::move(restored);
  }
  const wire::ProgramDone& done = done_of(last);
  if (done.status != RAFTCS_OK)
    return failure_of(done, image_ == nullptr ? "when it was made" : "for its own snapshot");
  take_timer(done);
  for (Call& call : calls_) RCS_TRY(repeat(&call));
  return Status::ok();
}

// --- over the ends of processes -----------------------------------------------------------------

Result<Word> Instance::complete(const Try& attempt) {
  int own = 0, foreign = 0;
  const auto tell = [this](const std::string& why) {
    say(RAFTCS_LOG_WARNING, "service '" + service_ + "' (" + about_.type + ", " + launch_.name +
                                "): " + why + "; a new one runs " + std::to_string(calls_.size()) +
                                " calls again");
  };
  // An end before this call is none of its doing.
  const std::string before = program_ == nullptr ? std::string() : program_->how_it_has_ended();
  if (!before.empty()) {
    end_program();
    tell(before);
  }
  for (;;) {
    const Status up = bring_up();
    Result<Word> word = up.is_ok() ? attempt() : Result<Word>(up);
    std::string why = word.status().text();
    if (word) {
      if (done_of(*word).status != RAFTCS_ERR_NO_MEMORY) return word;
      why = "its process had no memory left";  // a new one has what this one lost
    } else if (!may_be_tried_again(word.status().code())) {
      if (!up.is_ok()) end_program();  // it lacks calls, so nobody may go on with it
      return word;
    }
    // If it was writing a snapshot besides, that may have been too much.
    const bool is_own = (word || word.status().code() == kEndedItself) &&
                        std::ranges::all_of(saves_, &Save::is_complete);
    end_program();
    ++(is_own ? own : foreign);
    if (own >= kOwnEndsMax || foreign >= kForeignEndsMax)
      return Status(RAFTCS_ERR_PLUGIN_FAILED,
                    why + "; that was end " + std::to_string(own + foreign) + " in this call");
    tell(why);
    pause_after(own + foreign, bounds_.pause_ms);
  }
}

raftcs_status_t Instance::call(Call* call, const raftcs_sink_t* sink) {
  const Result<Word> word = complete([&] { return run(call, sink); });
  if (!word) return fail(word.status());
  const wire::ProgramDone& done = done_of(*word);
  if (done.status != RAFTCS_OK) {
    rsm::words_of_failure() = reason_of(done);
    return done.status;
  }
  if (const Status passed = pass_replies(sink, done); !passed.is_ok()) return fail(passed);
  call->done = hash_of(done);
  take_timer(done);
  return RAFTCS_OK;
}

raftcs_status_t Instance::create() {
  const Result<Word> word = complete([] { return Word{{}, wire::ProgramDone{}}; });
  return word ? RAFTCS_OK : fail(word.status());
}

raftcs_status_t Instance::change(const wire::ProgramMessage& message, const raftcs_sink_t* sink) {
  Call call{wire::encode_program(message), {}, {}};
  const raftcs_status_t status = this->call(&call, sink);
  if (status != RAFTCS_OK) {
    end_program();  // the call may have modified the state before it failed
    return status;
  }
  const auto* commands = std::get_if<wire::ProgramApply>(&message);
  if (const Bytes* source = rsm::source_of_commands(); commands != nullptr && source != nullptr) {
    call.frame = {};
    call.commands = *commands;
    call.source = *source;
  }
  keep(std::move(call));
  return RAFTCS_OK;
}

raftcs_status_t Instance::query(const wire::ProgramMessage& message, const raftcs_sink_t* sink) {
  Call call{wire::encode_program(message), {}, {}};
  const int64_t next_timer_ns = next_timer_ns_;
  const raftcs_status_t next_timer_status = next_timer_status_;
  const raftcs_status_t status = this->call(&call, sink);
  next_timer_ns_ = next_timer_ns;
  next_timer_status_ = next_timer_status;
  return status;
}

void Instance::keep(Call call) {
  take_saved();
  calls_weigh_ += weight_of(call);
  calls_.push_back(std::move(call));
  // What could not be written beside the calls is written between two.
  if (!save_failed_ && (calls_weigh_ <= kept_max_ || !saves_.empty())) return;
  kept_max_ = std::max(kept_max_, 2 * calls_weigh_);  // if it cannot be taken
  Taken taken;
  (void)snapshot(&taken);
}

uint64_t Instance::weight_of(const Call& call) const {
  uint64_t bytes = bounds_.call_bytes + call.bytes;
  for (const Answer& answer : call.answers) bytes += sizeof answer + answer.frame.size();
  return bytes;
}

// To write it beside further calls takes memory and a thread, which the process may not have.
raftcs_status_t Instance::snapshot(Taken* out) {
  take_saved();
  const bool may_save = about_.saves && !std::exchange(save_failed_, false);
  const files::Label files = home_ == nullptr ? files::Label() : home_->begin_snapshot();
  return may_save && save(files, &out->saving) ? RAFTCS_OK : write_now(files, &out->image);
}

bool Instance::save(const files::Label& files, std::shared_ptr<const Saving>* out) {
  std::shared_ptr<Saving> saving;
  const Result<Word> word = complete([&]() -> Result<Word> {
    Image about;
    about.snapshot_version = about_.snapshot_version;
    about.index = index_;
    about.files = files;
    const DurationNs timeout_ns = launch_.timeout_ns * (home_ == nullptr ? 1 : kFilesTimeouts);
    RCS_ASSIGN(begun, Saving::begin(std::move(about), timeout_ns, program_->end_fd()));
    saving = std::move(begun);
    return talk(wire::encode_program(wire::ProgramSave{saving->address(), named(files)}),
                [](const Word& question) { return ask_sink(nullptr, question.message); });
  });
  if (!word || done_of(*word).status != RAFTCS_OK) return false;
  if (home_ == nullptr) saves_.clear();  // without files, an earlier one would only take memory
  saves_.push_back({saving, calls_.size(), creation(files)});
  *out = std::move(saving);
  return true;
}

// The latest that is complete takes the place of the image, and of the saves before it.
void Instance::take_saved() {
  const auto latest = std::find_if(saves_.rbegin(), saves_.rend(), std::mem_fn(&Save::is_complete));
  if (latest != saves_.rend()) {
    const Save saved = std::move(*latest);
    saves_.erase(saves_.begin(), latest.base());
    for (Save& later : saves_) later.calls -= saved.calls;
    image_ = saved.saving->image();
    create_ = saved.create;
    calls_.erase(calls_.begin(), calls_.begin() + static_cast<ptrdiff_t>(saved.calls));
    calls_weigh_ = 0;
    for (const Call& call : calls_) calls_weigh_ += weight_of(call);
    kept_max_ = std::max(bounds_.kept_bytes, image_->bytes);
  }
  if (std::erase_if(saves_, std::mem_fn(&Save::is_lost)) > 0) save_failed_ = true;
}

raftcs_status_t Instance::write_now(const files::Label& files, std::shared_ptr<const Image>* out) {
  std::shared_ptr<Image> image;
  const Result<Word> word = complete([&] {
    image = std::make_shared<Image>();
    return talk(
        wire::encode_program(wire::ProgramSnapshot{named(files)}),
        [&](const Word& question) -> Result<Bytes> {
          const auto* write = std::get_if<wire::ProgramWrite>(&question.message);
          if (write == nullptr) return ask_sink(nullptr, question.message);
          if (!write->data.empty())
            image->add(Bytes(question.frame.owner(), write->data.data(), write->data.size()));
          return wire::encode_program(wire::ProgramStatus{});
        });
  });
  if (!word) return fail(word.status());
  if (done_of(*word).status != RAFTCS_OK) {
    rsm::words_of_failure() = reason_of(done_of(*word));
    return done_of(*word).status;
  }
  image->snapshot_version = about_.snapshot_version;
  image->index = index_;
  image->files = files;
  start_over(image);
  *out = image_;
  return RAFTCS_OK;
}

raftcs_status_t Instance::restore(const raftcs_snapshot_info_t& info,
                                  const raftcs_reader_t* reader) {
  const auto image = std::make_shared<Image>();
  image->snapshot_version = info.snapshot_version;
  image->index = index_ = info.index;
  image->files = files_at_first_;
  raftcs_status_t read = RAFTCS_OK;
  // What was read stays, for a process after this one.
  const auto next_part = [&](const Word&) -> Result<Bytes> {
    std::vector<uint8_t> part(kPartBytes);
    size_t size = 0, n = 1;
    while (read == RAFTCS_OK && n > 0 && size < part.size()) {
      read = reader->read(reader, part.data() + size, part.size() - size, &n);
      if (read == RAFTCS_OK) size += n;
    }
    if (read != RAFTCS_OK) return Status(read, "its snapshot cannot be read");
    part.resize(size);
    if (size > 0) image->add(Bytes::adopt(std::move(part)));
    return Bytes();
  };
  const Result<Word> word = complete([&] { return load(*image, next_part); });
  if (read != RAFTCS_OK) {
    end_program();
    return read;
  }
  if (!word) return fail(word.status());
  const wire::ProgramDone& done = done_of(*word);
  if (done.status != RAFTCS_OK) {
    rsm::words_of_failure() = reason_of(done);
    return done.status;
  }
  take_timer(done);
  start_over(image);
  beside_ = lines_ = nullptr;  // the program has other files by now
  return RAFTCS_OK;
}

const void* Instance::beside() {
  if (lines_ != nullptr && lines_->hangs()) {
    say(RAFTCS_LOG_WARNING, "service '" + service_ + "' (" + about_.type + ", " + launch_.name +
                                "): all its queries hang; its process is replaced");
    end_program();
  }
  if (lines_ != nullptr && !lines_->has_ended()) return &beside_;
  beside_ = lines_ = nullptr;
  std::shared_ptr<QueryLines> lines;
  const Result<Word> word = complete([&]() -> Result<Word> {
    using Kind = net::PrivateLine::Kind;
    RCS_ASSIGN(listening, QueryLines::listen(program_->end_fd(),
                                             about_.has_streams ? Kind::kStream : Kind::kPair));
    lines = std::move(listening);
    const std::vector<std::string> addresses = lines->addresses();
    return talk(wire::encode_program(wire::ProgramBeside{{addresses.begin(), addresses.end()}}),
                [](const Word& question) { return ask_sink(nullptr, question.message); });
  });
  const bool is_answered = word && done_of(*word).status == RAFTCS_OK;
  if (!is_answered || !lines->meet(launch_.timeout_ns)) return nullptr;
  beside_ = lines_ = std::move(lines);
  return &beside_;
}

uint64_t Instance::digest() {
  const Result<Word> word = complete([&] {
    return talk(wire::encode_program(wire::ProgramDigest{}),
                [](const Word& question) { return ask_sink(nullptr, question.message); });
  });
  value_status_ = word ? done_of(*word).status : fail(word.status());
  if (value_status_ == RAFTCS_OK) value_status_ = done_of(*word).value_status;
  return value_status_ == RAFTCS_OK ? done_of(*word).digest : 0;
}

int64_t Instance::next_timer_ns() {
  value_status_ = next_timer_status_;
  return next_timer_ns_;
}

}  // namespace raftcs::isolated
