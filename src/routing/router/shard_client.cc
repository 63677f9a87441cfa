#include "routing/router/shard_client.h"

#include "port/task/task_group.h"
#include "port/task/wait.h"
#include "routing/router/cluster_router.h"
#include "routing/router/shard_map.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <set>
#include <utility>

namespace ostraka::router {
namespace {

constexpr base::Duration kBroadcastPauseMin = base::Duration::milliseconds(5);
constexpr base::Duration kBroadcastPauseMax = base::Duration::milliseconds(250);

struct AwaitedCall final : Call {
  void complete(const base::Result<base::ByteView>& results) override {
    completed.callback()(results);
  }

  port::Completion<ShardClient::Results> completed;
};

port::Task<ShardClient::Results> submit_and_wait(Router* router, std::string command,
                                                 bool read_only, base::Instant deadline) {
  AwaitedCall call;
  call.command = base::Buffer::take(std::move(command));
  call.read_only = read_only;
  call.deadline = deadline;
  const std::unique_ptr<Session> session = router->open_session();
  session->submit(call);
  ShardClient::Results results = co_await call.completed;
  co_await port::yield();  // the session is on the stack, and cannot be destroyed yet
  co_return results;
}

class BroadcastRun {
 public:
  BroadcastRun(port::Executor& executor, ShardClient client, const ClusterRouter* cluster,
               Broadcast request)
      : executor_(executor), client_(client), cluster_(cluster), request_(std::move(request)) {
    for (const model::KeyspaceId keyspace : request_.keyspaces) {
      add({keyspace, {}});
      if (cluster_ != nullptr) {
        for (const model::ShardRecord& shard : cluster_->map().shards(keyspace)) {
          add({keyspace, shard.bounds.lower});
        }
      }
    }
  }

  port::Task<base::Status> run() {
    while (status_.has_value() && !(unsent_.empty() && calls_.empty() && paused_.empty())) {
      for (; !unsent_.empty() && calls_.size() < request_.in_flight_max; unsent_.pop_front()) {
        calls_.spawn(ask(std::move(unsent_.front())));
      }
      co_await answered_.wait(repeat_at_);
      if (executor_.now() >= repeat_at_) {
        unsent_.insert(unsent_.end(), paused_.begin(), paused_.end());
        paused_.clear();
        repeat_at_ = base::Instant::never();
      }
    }
    co_return status_;
  }

 private:
  using Place = std::pair<model::KeyspaceId, std::string>;

  void add(const Place& place) {
    if (known_.insert(place).second) {
      unsent_.push_back(place);
    }
  }

  port::Task<> ask(Place place) {
    const ShardClient::Results results = co_await client_.call(
        request_.encode(place.first, place.second), executor_.now() + request_.call_timeout);
    answered_.notify_all();
    if (!status_.has_value() || (cluster_ != nullptr && cluster_->map().was_dropped(place.first))) {
      co_return;
    }
    const base::Result<ShardReply> reply = results.has_value()
                                               ? request_.read(place.first, *results)
                                               : std::unexpected(results.error());
    if (reply.has_value()) {
      add({place.first, reply->upper});
      if (!reply->repeats_because.empty()) {
        repeat(place, reply->repeats_because);
      }
    } else if (retries(reply.error().code)) {
      repeat(place, "does not answer (" + reply.error().to_string() + ")");
    } else {
      status_ = std::unexpected(reply.error());
    }
  }

  // not_found comes from a router that does not know the keyspace yet.
  [[nodiscard]] bool retries(base::ErrorCode code) const {
    return request_.retries_errors &&
           (base::is_retryable_if_idempotent(code) || code == base::ErrorCode::not_found);
  }

  void repeat(const Place& place, const std::string& reason) {
    if (request_.on_repeat != nullptr) {
      request_.on_repeat(shard_name(place) + " " + reason);
    }
    if (paused_.empty()) {
      const base::Instant now = executor_.now();
      repeat_at_ = now + std::clamp((now - began_) / 4, kBroadcastPauseMin, kBroadcastPauseMax);
    }
    paused_.push_back(place);
  }

  [[nodiscard]] std::string shard_name(const Place& place) const {
    if (const auto* shard =
            cluster_ == nullptr ? nullptr : cluster_->map().find(place.first, place.second)) {
      return fmt::format("shard {}", shard->id.value());
    }
    return model::is_partitioned(place.first) ? "a shard" : "the meta shard";
  }

  port::Executor& executor_;
  const ShardClient client_;
  const ClusterRouter* const cluster_;  // may be null; it replaces its map, so no reference is kept
  const Broadcast request_;
  const base::Instant began_ = executor_.now();
  std::set<Place> known_;
  std::deque<Place> unsent_;
  std::vector<Place> paused_;  // until repeat_at_
  base::Instant repeat_at_ = base::Instant::never();
  base::Status status_;
  port::Condition answered_;
  port::TaskGroup calls_{executor_};
};

port::Task<base::Status> run_broadcast(ShardClient client, const ClusterRouter* cluster,
                                       Broadcast request) {
  if (request.keyspaces.empty()) {
    co_await port::yield();  // a call always waits
  }
  BroadcastRun broadcast(co_await port::ThisExecutor(), client, cluster, std::move(request));
  co_return co_await broadcast.run();
}

}  // namespace

ShardClient::ShardClient(ClusterRouter& router) : router_(&router), cluster_(&router) {}

port::Task<ShardClient::Results> ShardClient::call(codec::CommandBuilder command,
                                                   base::Instant deadline) const {
  const bool read_only = command.is_read_only();
  return submit_and_wait(router_, command.take(), read_only, deadline);
}

port::Task<ShardClient::Results> ShardClient::call(const codec::Operation& operation,
                                                   base::Instant deadline) const {
  codec::CommandBuilder command;
  command.add(operation);
  return call(std::move(command), deadline);
}

port::Task<ShardClient::Results> ShardClient::read(std::string command,
                                                   base::Instant deadline) const {
  return submit_and_wait(router_, std::move(command), /*read_only=*/true, deadline);
}

port::Task<ShardClient::Results> ShardClient::write(std::string command,
                                                    base::Instant deadline) const {
  return submit_and_wait(router_, std::move(command), /*read_only=*/false, deadline);
}

port::Task<base::Status> ShardClient::call_all(Broadcast request) const {
  OSTRAKA_ASSERT(request.in_flight_max > 0, "at least one call may be in flight");
  return run_broadcast(*this, cluster_, std::move(request));
}

}  // namespace ostraka::router
