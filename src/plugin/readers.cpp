// readers.cpp: see readers.hpp.
#include "plugin/readers.hpp"

#include <new>
#include <utility>

#include "plugin/host_with.hpp"
#include "plugin/store_files.hpp"
#include "raftcs_plugin_kept_views.h"
#include "rsm/services.hpp"

namespace raftcs::plugin {

class Readers::Reader {
 public:
  Reader(const raftcs_sm_type_t& type, const raftcs_host_t* host,
         std::shared_ptr<FileNumbers> numbers, const ScratchDirectory& scratch, KeptViews& kept)
      : type_(type),
        kept_(kept),
        files_(std::move(numbers),
               [this](const Status& status) {
                 trouble_ = status;
                 return RAFTCS_ERR_PLUGIN_FAILED;
               }),
        long_calls_(host, scratch, nullptr),
        keeping_host_(long_calls_.host(), RAFTCS_KEPT_VIEWS_EXTENSION, &keeping_),
        host_(keeping_host_.get(), RAFTCS_FILES_EXTENSION, files_.functions()),
        store_(files::Store::above_views({})) {
    files_.use(store_.get());
  }
  ~Reader() {
    if (sm_ != nullptr) type_.destroy(sm_);
  }
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  Status query(const std::string& service, std::shared_ptr<const files::View> view,
               const raftcs_query_t& query, const raftcs_sink_t& sink,
               const rsm::Patience& patience) {
    begin_on(std::move(view));
    time_ns_ = query.cluster_time_ns;
    is_on_kept_view_ = false;
    struct End {  // releases the view, which retains memory
      Reader& of;
      ~End() {
        of.store_->leave_view();
        of.view_.reset();
        of.files_.until(nullptr);
      }
    } end{*this};
    files_.until(&patience.is_over);
    raftcs_status_t status = RAFTCS_OK;
    if (sm_ == nullptr) {
      raftcs_sm_args_t args{};
      args.struct_size = sizeof args;
      args.apply_version = query.apply_version;
      args.service = service.c_str();
      status = type_.create(host_.get(), &args, &sm_);
    }
    if (status == RAFTCS_OK) status = type_.query(sm_, &query, &sink);
    // The kept view has lost its pages, which must not fail a query that has just begun.
    if (trouble_.code() == RAFTCS_ERR_CANCELLED && is_on_kept_view_ && !patience.is_over())
      return {RAFTCS_ERR_BUSY, trouble_.text()};
    if (trouble_.code() == RAFTCS_ERR_CANCELLED)
      return {RAFTCS_ERR_RESOURCE_LIMIT, trouble_.text()};
    // The query is repeated as a call, which reports Store::corruption() to the host.
    if (trouble_.code() == RAFTCS_ERR_CORRUPT) return {RAFTCS_ERR_BUSY, trouble_.text()};
    if (!trouble_.is_ok()) return trouble_;
    return status == RAFTCS_OK ? Status::ok()
                               : Status(status, std::exchange(rsm::words_of_failure(), {}));
  }

 private:
  void begin_on(std::shared_ptr<const files::View> view) {
    view_ = view;
    store_->begin_on(std::move(view));
  }
  static raftcs_status_t keep_view(const raftcs_kept_views_t* views, uint64_t key) {
    return keep_for(views, key, std::nullopt);
  }
  static raftcs_status_t hold_view(const raftcs_kept_views_t* views, uint64_t key,
                                   uint64_t holder) {
    return keep_for(views, key, holder);
  }
  static void release_view(const raftcs_kept_views_t* views, uint64_t key, uint64_t holder) {
    const Reader& self = *static_cast<Reader*>(views->ctx);
    if (self.view_ != nullptr) self.kept_.release(key, holder, self.time_ns_);
  }
  static raftcs_status_t keep_for(const raftcs_kept_views_t* views, uint64_t key,
                                  KeptViews::Holder holder) {
    const Reader& self = *static_cast<Reader*>(views->ctx);
    if (self.view_ == nullptr) return RAFTCS_ERR_BAD_STATE;
    try {
      return self.kept_.keep(key, self.view_, holder, self.time_ns_) ? RAFTCS_OK : RAFTCS_ERR_BUSY;
    } catch (const std::bad_alloc&) {
      return RAFTCS_ERR_NO_MEMORY;
    }
  }
  static raftcs_status_t use_view(const raftcs_kept_views_t* views, uint64_t key) {
    Reader& self = *static_cast<Reader*>(views->ctx);
    if (self.view_ == nullptr) return RAFTCS_ERR_BAD_STATE;
    std::shared_ptr<const files::View> view = self.kept_.find(key, self.time_ns_);
    if (view == nullptr) return RAFTCS_ERR_NOT_FOUND;
    self.is_on_kept_view_ = true;
    try {
      self.begin_on(std::move(view));
      return RAFTCS_OK;
    } catch (const std::bad_alloc&) {
      self.trouble_ = {RAFTCS_ERR_NO_MEMORY, {}};
      return RAFTCS_ERR_NO_MEMORY;
    }
  }

  const raftcs_sm_type_t& type_;
  KeptViews& kept_;
  std::shared_ptr<const files::View> view_;  // of the running query
  int64_t time_ns_ = 0;
  bool is_on_kept_view_ = false;
  Status trouble_;  // a state file error; the reader is then discarded
  StoreFiles files_;
  const LongCalls long_calls_;
  const raftcs_kept_views_t keeping_{sizeof keeping_, 0,         this,       &kept_,
                                     &keep_view,      &use_view, &hold_view, &release_view};
  const HostWith keeping_host_, host_;
  const std::unique_ptr<files::Store> store_;
  void* sm_ = nullptr;
};

Readers::Readers(const raftcs_sm_type_t& type, const raftcs_host_t* host, std::string service,
                 std::shared_ptr<files::Store> store, std::shared_ptr<FileNumbers> numbers,
                 ScratchDirectory scratch)
    : type_(type),
      host_(host),
      service_(std::move(service)),
      numbers_(std::move(numbers)),
      scratch_(std::move(scratch)),
      store_(std::move(store)) {}

Readers::~Readers() = default;

void Readers::end() {
  const std::lock_guard lock(calls_);
  if (store_ == nullptr) return;
  store_->end_views({RAFTCS_ERR_BUSY, "the service is restarting"});
  store_.reset();
  kept_views_.close();
}

std::shared_ptr<const files::View> Readers::view() {
  const std::lock_guard lock(calls_);
  return store_ == nullptr ? nullptr : std::make_shared<const files::View>(store_);
}

Status Readers::query(const raftcs_query_t& query, const raftcs_sink_t& sink,
                      const rsm::Patience& patience) {
  std::shared_ptr<const files::View> moment = view();
  if (moment == nullptr) return {RAFTCS_ERR_BUSY, "the service is restarting"};
  expire_views(query.cluster_time_ns);
  std::unique_ptr<Reader> reader;
  {
    const std::lock_guard lock(mutex_);
    if (!idle_.empty()) {
      reader = std::move(idle_.back());
      idle_.pop_back();
    }
  }
  if (reader == nullptr)
    reader = std::make_unique<Reader>(type_, host_, numbers_, scratch_, kept_views_);
  Status done = reader->query(service_, std::move(moment), query, sink, patience);
  if (!done.is_ok()) return done;
  const std::lock_guard lock(mutex_);
  idle_.push_back(std::move(reader));
  return done;
}

}  // namespace raftcs::plugin
