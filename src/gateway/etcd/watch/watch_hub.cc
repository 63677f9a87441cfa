#include "gateway/etcd/watch/watch_hub.h"

#include "gateway/etcd/auth/caller.h"
#include "gateway/etcd/watch/dispatcher.h"
#include "gateway/etcd/watch/watch_stream.h"
#include "port/task/task_group.h"

#include <optional>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

class DispatchedWait final : public ChangeWait, private watch::Subscriber {
 public:
  DispatchedWait(watch::Dispatcher& dispatcher, AwaitedChange change, port::Closure done)
      : dispatcher_(&dispatcher), done_(std::move(done)), tasks_(dispatcher.executor()) {
    watcher_.filter.puts = !change.only_deletes;
    watcher_.next = change.start_revision;
    dispatcher.subscribe(*this);
    dispatcher.add(*this, watcher_,
                   watch::KeyRange::of(std::move(change.key), std::move(change.range_end)), 0);
  }
  ~DispatchedWait() override { close(); }

 private:
  [[nodiscard]] bool is_stream() const override { return false; }
  [[nodiscard]] bool is_writable() const override { return true; }
  void on_changes(watch::Watcher& /*watcher*/, watch::Delivery& /*delivery*/) override { wake(); }
  void on_auth_change() override { wake(); }
  void on_compacted(watch::Watcher& /*watcher*/, std::int64_t /*compact_revision*/) override {
    wake();
    close();
  }
  void on_end(const std::optional<grpc::Status>& status) override {
    if (status.has_value()) {
      wake();
    }
    close();
  }

  // Posted, because the callback may add and remove watchers.
  void wake() {
    if (std::exchange(is_woken_, true)) {
      return;
    }
    tasks_.post([this] {
      close();
      std::exchange(done_, nullptr)();  // it may destroy this object
    });
  }

  void close() {
    if (dispatcher_ != nullptr) {
      dispatcher_->remove(watcher_);
      std::exchange(dispatcher_, nullptr)->unsubscribe(*this);
    }
  }

  watch::Dispatcher* dispatcher_;  // null after close()
  port::Closure done_;
  watch::Watcher watcher_;
  bool is_woken_ = false;
  port::TaskGroup tasks_;
};

}  // namespace

WatchHub::WatchHub(port::Executor& executor, router::Router& router, KeyspaceClient& client,
                   WatchOptions options)
    : dispatcher_(std::make_unique<watch::Dispatcher>(executor, router, client, options)) {}

WatchHub::~WatchHub() = default;

std::unique_ptr<grpc::CallHandler> WatchHub::start_stream(grpc::Call& call,
                                                          std::optional<etcd::Caller> caller) {
  return std::make_unique<watch::WatchStream>(
      *dispatcher_, call,
      caller.has_value() ? *std::move(caller)
                         : caller_of(call, dispatcher_->executor().wall_now()));
}

std::unique_ptr<ChangeWait> WatchHub::wait_for(AwaitedChange change, port::Closure done) {
  return std::make_unique<DispatchedWait>(*dispatcher_, std::move(change), std::move(done));
}

WatchStats WatchHub::stats() const { return dispatcher_->stats(); }

}  // namespace ostraka::gateway::etcd_api
