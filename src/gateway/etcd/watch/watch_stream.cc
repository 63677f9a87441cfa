#include "gateway/etcd/watch/watch_stream.h"

#include "base/planted_bug.h"
#include "gateway/etcd/watch/encoding.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

namespace ostraka::gateway::etcd_api::watch {
namespace {

constexpr std::int64_t kNoWatch = -1;

// Clients match these texts. One that is refused for its token logs in again.
std::string reason_for(etcd::Error error) {
  std::string code = "PermissionDenied";
  if (error == etcd::Error::invalid_auth_token) {
    code = "Unauthenticated";
  } else if (error == etcd::Error::auth_old_revision || error == etcd::Error::user_empty) {
    code = "InvalidArgument";
  } else {
    error = etcd::Error::permission_denied;
  }
  return "rpc error: code = " + code + " desc = " + std::string(etcd::text_of(error));
}

bool has_filter(const etcd::WatchCreateRequest& request, etcd::FilterType filter) {
  return std::ranges::find(request.filters, filter) != request.filters.end();
}

}  // namespace

WatchStream::WatchStream(Dispatcher& dispatcher, grpc::Call& call, etcd::Caller caller)
    : dispatcher_(&dispatcher),
      call_(call),
      caller_(std::move(caller)),
      create_read_(dispatcher.executor(), dispatcher.client()),
      recheck_(dispatcher.executor(), dispatcher.client()),
      progress_read_(dispatcher.executor(), dispatcher.client()) {
  dispatcher.subscribe(*this);
}

void WatchStream::on_message(base::ByteView message) {
  if (is_closing_) {
    return;
  }
  base::Result<etcd::WatchRequest> decoded = etcd::decode<etcd::WatchRequest>(message);
  if (!decoded.has_value()) {
    on_end(status_of(etcd::Error::malformed));
    return;
  }
  if (auto* creation = std::get_if<etcd::WatchCreateRequest>(&decoded->request)) {
    check(std::move(*creation));
  } else if (const auto* ending = std::get_if<etcd::WatchCancelRequest>(&decoded->request)) {
    cancel(ending->watch_id);
  } else if (std::holds_alternative<etcd::WatchProgressRequest>(decoded->request)) {
    request_progress();
  }
  update_pause();
}

void WatchStream::on_writable() {
  if (!is_closing_) {
    dispatcher_->offer_turn(*this);
    update_pause();
  }
}

bool WatchStream::is_writable() const {
  return !is_closing_ && !is_suspended_ && call_.is_writable();
}

void WatchStream::update_pause() {
  const bool pauses = create_read_.is_running() || !is_writable();
  if (!is_closing_ && std::exchange(is_paused_, pauses) != pauses) {
    call_.set_paused(pauses);
  }
}

// The read is linearizable, so a watch from "now" sees no write that was acknowledged before it.
void WatchStream::check(etcd::WatchCreateRequest request) {
  if (request.start_revision < 0) {
    refuse(std::string(etcd::text_of(etcd::Error::compacted)));
    return;
  }
  if (request.key.empty()) {
    request.key.assign(1, '\0');
  }
  std::string encoded = etcd::encode(request);
  create_read_.start(etcd::CommandKind::check_watch, caller_, std::move(encoded),
                     [this, checked = std::move(request),
                      auth_changes = dispatcher_->auth_changes()](const Outcome& outcome) {
                       if (dispatcher_->auth_changes() != auth_changes) {
                         check(checked);  // the answer may be older than the change
                       } else {
                         on_checked(checked, outcome);
                       }
                     });
}

void WatchStream::on_checked(const etcd::WatchCreateRequest& request, const Outcome& outcome) {
  if (outcome.error != etcd::Error::none) {
    refuse(reason_for(outcome.error));
  } else if (const std::optional<etcd::StoreStatus> status = status_or_end(outcome)) {
    create(request, *status);
    update_pause();
  }
}

// Reads first, because the response's header has the current revision.
void WatchStream::refuse(std::string reason) {
  create_read_.start(etcd::CommandKind::status, {.is_internal = true}, {},
                     [this, text = std::move(reason)](const Outcome& outcome) {
                       if (const std::optional<etcd::StoreStatus> status = status_or_end(outcome)) {
                         send({.header = dispatcher_->header_at(status->header.revision),
                               .watch_id = kNoWatch,
                               .created = true,
                               .canceled = true,
                               .cancel_reason = text});
                         update_pause();
                       }
                     });
}

std::string WatchStream::obstacle_to(const etcd::WatchCreateRequest& request,
                                     const KeyRange& range) const {
  if (range.is_empty()) {
    return "mvcc: watcher range is empty";
  }
  if (request.watch_id != 0 && watches_.contains(request.watch_id)) {
    return "mvcc: duplicate watch ID provided on the WatchStream";
  }
  if (request.watch_id == kNoWatch) {
    return "ostraka: the watch ID -1 is reserved for responses to the whole stream";
  }
  if (watches_.size() >= dispatcher_->options().watchers_per_stream_max) {
    return "ostraka: too many watches on this stream; cancel some, or open another stream";
  }
  if (!dispatcher_->has_room_for(range)) {
    return "ostraka: too many watches on this node; cancel some, or use another node";
  }
  return {};
}

void WatchStream::create(const etcd::WatchCreateRequest& request, const etcd::StoreStatus& status) {
  KeyRange range = KeyRange::of(request.key, request.range_end);
  if (std::string obstacle = obstacle_to(request, range); !obstacle.empty()) {
    refuse(std::move(obstacle));
    return;
  }
  std::int64_t id = request.watch_id;
  if (id == 0) {
    while (watches_.contains(next_id_)) {
      ++next_id_;
    }
    id = next_id_++;
  }
  const std::int64_t current = status.header.revision;
  Watch& watch = watches_[id];
  watch.id = id;
  watch.start_revision = request.start_revision;
  watch.progress_notify = request.progress_notify;
  watch.fragment = request.fragment;
  watch.filter = {.puts = !has_filter(request, etcd::FilterType::no_put),
                  .deletes = !has_filter(request, etcd::FilterType::no_delete),
                  .prev_kv = request.prev_kv};
  watch.next = request.start_revision == 0 ? current + 1 : request.start_revision;
  created_revision_ = std::max(created_revision_, current);
  send({.header = dispatcher_->header_at(current), .watch_id = id, .created = true});
  dispatcher_->add(*this, watch, std::move(range), current);
  if (watch.next < status.compact_revision) {
    on_compacted(watch, status.compact_revision);
  } else if (watch.progress_notify && progress_timer_ == nullptr) {
    port::Executor& executor = dispatcher_->executor();
    progress_timer_ = executor.make_timer([this] { send_periodic_progress(); });
    progress_timer_->arm(executor.now() + dispatcher_->options().progress_interval);
  }
}

void WatchStream::on_auth_change() {
  std::vector<PermissionCheck::Item> items;
  items.reserve(watches_.size());
  for (const auto& [id, watch] : watches_) {
    items.push_back({.watch_id = id, .range = watch.group->range});
  }
  if (!items.empty()) {
    is_suspended_ = true;
    recheck_.start(caller_, std::move(items),
                   [this](const PermissionCheck::Result& result) { on_rechecked(result); });
  }
}

void WatchStream::on_rechecked(const PermissionCheck::Result& result) {
  if (!result.has_value()) {
    on_end(result.error());
    return;
  }
  for (const PermissionCheck::Item& item : *result) {
    if (item.denial != etcd::Error::none) {
      cancel(item.watch_id, reason_for(item.denial));
    }
  }
  is_suspended_ = false;
  on_writable();
}

// As in etcd, an unknown ID gets no response.
void WatchStream::cancel(std::int64_t id, std::string reason) {
  if (const auto found = watches_.find(id); found != watches_.end()) {
    erase(found->second);
    send({.header = dispatcher_->header_at(dispatcher_->newest_revision()),
          .watch_id = id,
          .canceled = true,
          .cancel_reason = std::move(reason)});
  }
}

void WatchStream::erase(Watch& watch) {
  const std::int64_t id = watch.id;
  dispatcher_->remove(watch);
  watches_.erase(id);
}

// As in etcd, the header has no revision: the watch is complete up to no new revision.
void WatchStream::on_compacted(Watcher& watcher, std::int64_t compact_revision) {
  auto& watch = static_cast<Watch&>(watcher);
  send({.header = dispatcher_->header_at(0),
        .watch_id = watch.id,
        .canceled = true,
        .compact_revision = compact_revision});
  erase(watch);
}

void WatchStream::on_changes(Watcher& watcher, Delivery& delivery) {
  auto& watch = static_cast<Watch&>(watcher);
  watch.is_idle = false;
  std::string& response = delivery.encoded;
  if (response.empty()) {
    response =
        etcd::encode(etcd::WatchResponse{.header = dispatcher_->header_at(delivery.revision)});
    for (const Change* change : delivery.changes) {
      append_event(response, *change, watch.filter.prev_kv);
    }
  }
  if (watch.fragment && response.size() > dispatcher_->options().fragment_bytes) {
    send_fragments(watch, delivery);
    return;
  }
  const std::size_t shared_size = response.size();
  append_watch_id(response, watch.id);
  call_.send(response);
  response.resize(shared_size);
}

void WatchStream::send_fragments(const Watch& watch, const Delivery& delivery) {
  for (auto next = delivery.changes.begin(); next != delivery.changes.end();) {
    std::string events;
    for (; next != delivery.changes.end(); ++next) {
      const std::size_t size = events.size();
      append_event(events, **next, watch.filter.prev_kv);
      if (size != 0 && events.size() > dispatcher_->options().fragment_bytes) {
        events.resize(size);
        break;
      }
    }
    const etcd::WatchResponse head{.header = dispatcher_->header_at(delivery.revision),
                                   .watch_id = watch.id,
                                   .fragment = next != delivery.changes.end()};
    call_.send(etcd::encode(head) + events);
  }
}

// The answer must cover every write that was acknowledged before the request, so it waits for the
// revision of a read that starts after the request. Requests that overlap share an answer.
void WatchStream::request_progress() {
  is_progress_requested_ = progress_read_.is_running();
  if (is_progress_requested_ || watches_.empty()) {
    return;
  }
  progress_read_.start(etcd::CommandKind::status, {.is_internal = true}, {},
                       [this](const Outcome& outcome) {
                         const std::optional<etcd::StoreStatus> status = status_or_end(outcome);
                         if (!status.has_value()) {
                           return;
                         }
                         // A client that repeats its request must not postpone the answer for ever.
                         is_progress_repeated_ = progress_due_ != 0;
                         if (!is_progress_repeated_) {
                           progress_due_ = status->header.revision;
                         }
                         on_advance();
                         if (is_progress_requested_) {
                           request_progress();
                         }
                       });
}

void WatchStream::on_advance() {
  if (progress_due_ == 0) {
    return;
  }
  const std::int64_t due = std::max(progress_due_, created_revision_);
  std::int64_t revision = dispatcher_->synced_revision();
  if (planted(base::PlantedBug::etcd_early_progress)) {
    revision = std::max(revision, due);
  } else if (!watches_.empty() && (revision < due || link.has_slow_watchers())) {
    dispatcher_->await_advance(*this);
    return;
  }
  progress_due_ = 0;
  // As in etcd, a stream without watches, or with a watch from a future revision, gets no answer.
  const bool is_withheld =
      watches_.empty() || std::ranges::any_of(watches_, [revision](const auto& entry) {
        return entry.second.start_revision > revision;
      });
  if (!is_withheld) {
    send({.header = dispatcher_->header_at(revision), .watch_id = kNoWatch});
  }
  if (std::exchange(is_progress_repeated_, false) && revision < dispatcher_->newest_revision()) {
    progress_due_ = dispatcher_->newest_revision();
    dispatcher_->await_advance(*this);
  }
}

void WatchStream::send_periodic_progress() {
  const std::int64_t revision = dispatcher_->synced_revision();
  for (auto& [id, watch] : watches_) {
    const bool is_complete = watch.state == Watcher::State::synced &&
                             revision >= std::max(watch.start_revision, watch.next - 1);
    if (std::exchange(watch.is_idle, true) && watch.progress_notify && is_complete &&
        is_writable()) {
      send({.header = dispatcher_->header_at(revision), .watch_id = id});
    }
  }
  progress_timer_->arm(dispatcher_->executor().now() + dispatcher_->options().progress_interval);
}

std::optional<etcd::StoreStatus> WatchStream::status_or_end(const Outcome& outcome) {
  const std::expected<etcd::StoreStatus, grpc::Status> status = store_status_in(outcome);
  if (!status.has_value()) {
    on_end(status.error());
    return std::nullopt;
  }
  dispatcher_->observe(status->header, status->compact_revision);
  return *status;
}

void WatchStream::on_end(const std::optional<grpc::Status>& status) {
  close();
  if (status.has_value()) {
    call_.finish(*status);
  }
}

// Does not use the call, because the destructor must not.
void WatchStream::close() {
  if (std::exchange(is_closing_, true)) {
    return;
  }
  create_read_.cancel();
  recheck_.cancel();
  progress_read_.cancel();
  if (progress_timer_ != nullptr) {
    progress_timer_->disarm();
  }
  while (!watches_.empty()) {
    erase(watches_.begin()->second);
  }
  std::exchange(dispatcher_, nullptr)->unsubscribe(*this);
}

}  // namespace ostraka::gateway::etcd_api::watch
