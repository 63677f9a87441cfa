#include "cluster/admin/api/shard_poller.h"

#include <utility>

namespace ostraka::admin {
namespace {

constexpr base::Duration kAskShardAgain = base::Duration::milliseconds(20);

}  // namespace

ShardPoller::ShardPoller(port::Executor& executor, router::Router& router)
    : executor_(executor),
      router_(router),
      caller_(executor, router),
      timer_(executor.make_timer([this] {
        for (const Shared& request : std::exchange(pausing_, {})) {
          ask(request);
        }
      })) {}

void ShardPoller::poll(Poll request) { ask(std::make_shared<Poll>(std::move(request))); }

void ShardPoller::set_and_poll(const codec::Operation& write, Poll request) {
  const auto shared = std::make_shared<Poll>(std::move(request));
  codec::CommandBuilder command;
  command.add(write);
  caller_.ask(std::move(command), shared->deadline,
              [this, shared](const base::Result<std::string>& results) {
                if (results.has_value()) {
                  on_status(shared, results);
                } else {
                  shared->done(std::unexpected(results.error()));  // nothing would retry it
                }
              });
}

void ShardPoller::ask(const Shared& request) {
  const model::KeyspaceId keyspace =
      request->keyspace.is_none()
          ? router_.database(request->database).value_or(router::Database()).keyspace
          : request->keyspace;
  if (keyspace.is_none()) {  // the router learns of a new keyspace a little later
    on_status(request, base::fail(base::ErrorCode::not_found));
    return;
  }
  codec::CommandBuilder command;
  command.add({.code = request->status_code, .keyspace = keyspace, .key = request->position});
  caller_.ask(
      std::move(command), request->deadline,
      [this, request](const base::Result<std::string>& results) { on_status(request, results); });
}

void ShardPoller::on_status(const Shared& request, const base::Result<std::string>& results) {
  std::optional<std::string> upper = results.has_value() ? request->check(*results) : std::nullopt;
  const base::Instant now = executor_.now();
  if (upper.has_value() && upper->empty()) {
    request->done(true);
  } else if (now >= request->deadline) {
    request->done(false);
  } else if (upper.has_value()) {
    request->position = *std::move(upper);
    ask(request);
  } else {
    pausing_.push_back(request);
    if (pausing_.size() == 1) {
      timer_->arm(now + kAskShardAgain);
    }
  }
}

}  // namespace ostraka::admin
