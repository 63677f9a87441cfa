// One call of the Watch service: creates and cancels its watches, and writes their responses.
//
// Requests are handled in order. The call is paused while a watch is being created, and while the
// client does not read, so a stream queues no requests and few responses.
//
// A client resumes a watch after the revision of a progress notification, so a notification is sent
// only after every event up to its revision. Threads: one reactor.
#pragma once

#include "codec/etcd/messages.h"
#include "gateway/etcd/watch/dispatcher.h"
#include "gateway/etcd/watch/permission_check.h"
#include "gateway/etcd/watch/reads.h"
#include "gateway/etcd/watch/watcher.h"
#include "gateway/grpc/call.h"
#include "port/executor.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::gateway::etcd_api::watch {

class WatchStream final : public grpc::CallHandler, private Subscriber {
 public:
  WatchStream(Dispatcher& dispatcher, grpc::Call& call, etcd::Caller caller);
  ~WatchStream() override { close(); }

  void on_message(base::ByteView message) override;
  void on_writable() override;

 private:
  struct Watch : Watcher {
    std::int64_t id = 0;
    std::int64_t start_revision = 0;  // as requested
    bool progress_notify = false;
    bool fragment = false;
    bool is_idle = true;  // it has had no event in this progress interval
  };

  [[nodiscard]] bool is_stream() const override { return true; }
  [[nodiscard]] bool is_writable() const override;
  void on_changes(Watcher& watcher, Delivery& delivery) override;
  void on_compacted(Watcher& watcher, std::int64_t compact_revision) override;
  void on_advance() override;
  void on_auth_change() override;
  [[nodiscard]] bool is_suspended() const override { return is_suspended_; }
  void on_end(const std::optional<grpc::Status>& status) override;

  void check(etcd::WatchCreateRequest request);
  void on_checked(const etcd::WatchCreateRequest& request, const Outcome& outcome);
  [[nodiscard]] std::string obstacle_to(const etcd::WatchCreateRequest& request,
                                        const KeyRange& range) const;
  void create(const etcd::WatchCreateRequest& request, const etcd::StoreStatus& status);
  void refuse(std::string reason);
  void on_rechecked(const PermissionCheck::Result& result);
  void cancel(std::int64_t id, std::string reason = {});
  void erase(Watch& watch);

  void request_progress();
  void send_periodic_progress();

  // Ends the stream if the read has failed.
  [[nodiscard]] std::optional<etcd::StoreStatus> status_or_end(const Outcome& outcome);
  void send(const etcd::WatchResponse& response) { call_.send(etcd::encode(response)); }
  void send_fragments(const Watch& watch, const Delivery& delivery);
  void update_pause();
  void close();

  Dispatcher* dispatcher_;  // null after close()
  grpc::Call& call_;
  // As of the start of the stream. A client cannot replace a stream's token, so its expiry neither
  // ends a watch nor refuses a new watch. The store still checks the password and the permissions.
  const etcd::Caller caller_;
  bool is_closing_ = false;
  bool is_paused_ = false;
  std::map<std::int64_t, Watch> watches_;
  std::int64_t next_id_ = 0;
  RetryingRead create_read_;
  // The highest revision in a `created` response. Lower progress would move a client back.
  std::int64_t created_revision_ = 0;

  PermissionCheck recheck_;
  bool is_suspended_ = false;  // while `recheck_` runs

  RetryingRead progress_read_;
  bool is_progress_requested_ = false;  // a request arrived after `progress_read_` had started
  std::int64_t progress_due_ = 0;       // the lowest revision that answers a request; 0: none
  bool is_progress_repeated_ = false;   // a later request may need a higher revision
  std::unique_ptr<port::Timer> progress_timer_;
};

}  // namespace ostraka::gateway::etcd_api::watch
