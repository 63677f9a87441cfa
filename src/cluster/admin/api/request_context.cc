#include "cluster/admin/api/request_context.h"

#include "cluster/directory/etcd_definition.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/replication_definition.h"
#include "cluster/directory/zone_definition.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

// Including its write, a request must end before the client times out. Otherwise it could take
// effect after a later command that was meant to undo it.
constexpr base::Duration kAttemptsLimit = base::Duration::seconds(5);
constexpr std::size_t kQueuedMax = 128;

std::unexpected<base::Error> too_late_error() {
  return base::fail(base::ErrorCode::busy, "the directory is slow or changes too often");
}

}  // namespace

std::string name_in(const std::string& body) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto at = json.is_object() ? json.find("name") : json.end();
  return json.is_object() && at != json.end() && at->is_string() ? at->get<std::string>()
                                                                 : std::string();
}

std::unexpected<base::Error> not_found_error(const char* what, const std::string& name) {
  return base::fail(base::ErrorCode::not_found, fmt::format("no {} is named '{}'", what, name));
}

void RequestContext::query(const Handler& handler, const std::string& body, OnReply on_reply) {
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): the closure owns its std::function
  auto on_read = [alive = std::weak_ptr<bool>(alive_), handler, body,
                  reply = std::move(on_reply)](base::Result<cluster::ReadDirectory> now) mutable {
    if (!now.has_value()) {
      reply(std::unexpected(std::move(now).error()));
    } else if (alive.expired()) {
      reply(base::fail(base::ErrorCode::shutting_down));
    } else {
      handler(body, *std::move(now), std::move(reply));
    }
  };
  parts_.directory.read(std::move(on_read));
}

void RequestContext::attempt(const Handler& handler, const std::string& body, OnReply on_reply) {
  enqueue({.handler = handler,
           .body = body,
           .on_reply = std::move(on_reply),
           .deadline = parts_.executor.now() + kAttemptsLimit});
}

void RequestContext::stop() {
  for (auto& [deadline, request] : std::exchange(queue_, {})) {
    request.on_reply(base::fail(base::ErrorCode::shutting_down));
  }
}

void RequestContext::enqueue(Request request) {
  if (queue_.size() >= kQueuedMax) {
    request.on_reply(base::fail(base::ErrorCode::busy, "too many changes wait for the directory"));
    return;
  }
  const base::Instant deadline = request.deadline;
  queue_.emplace(deadline, std::move(request));
  start_next();
}

// Every read ends within its time limit, so the queue needs no timer.
void RequestContext::start_next() {
  while (!is_attempting_ && !queue_.empty()) {
    Request next = std::move(queue_.begin()->second);
    queue_.erase(queue_.begin());
    if (parts_.executor.now() >= next.deadline) {
      next.on_reply(too_late_error());
      continue;
    }
    is_attempting_ = true;
    parts_.directory.read([this, alive = std::weak_ptr<bool>(alive_), request = std::move(next)](
                              base::Result<cluster::ReadDirectory> now) mutable {
      if (alive.expired()) {
        request.on_reply(base::fail(base::ErrorCode::shutting_down));
        return;
      }
      if (!now.has_value()) {
        request.on_reply(std::unexpected(std::move(now).error()));
      } else if (parts_.executor.now() >= request.deadline) {
        request.on_reply(too_late_error());
      } else {
        run_handler(std::move(request), *std::move(now));
      }
      is_attempting_ = false;
      start_next();
    });
  }
}

// The controller and the shard agents do not use the queue, so the directory can still change
// between the read and the write.
void RequestContext::run_handler(Request request, cluster::ReadDirectory now) {
  const Handler handler = request.handler;
  const std::string body = request.body;
  handler(body, std::move(now),
          [this, alive = std::weak_ptr<bool>(alive_),
           again = std::move(request)](base::Result<std::string> answer) mutable {
            if (!answer.has_value() && answer.error().code == base::ErrorCode::stale_epoch &&
                !alive.expired()) {
              enqueue(std::move(again));
            } else {
              again.on_reply(std::move(answer));
            }
          });
}

std::string RequestContext::name_of(model::NodeId node) const {
  const std::vector<model::Member>& members = parts_.store.members();
  const auto at = std::ranges::find(members, node, &model::Member::id);
  return at == members.end() ? fmt::format("node {}", node.value()) : at->name;
}

base::Status RequestContext::check_multi_leader_version() const {
  if (parts_.store.find(model::kMetaShard)->cluster_version() < model::kClusterVersionMultiLeader) {
    return base::fail(base::ErrorCode::unsupported,
                      "multi-leader replication needs cluster version 5: upgrade every node, and "
                      "see --raise-version-after");
  }
  return {};
}

// Older members could not read the record.
base::Status RequestContext::adapt_to_version(model::KeyspaceRecord& keyspace, bool is_new) const {
  const replica::Replica* meta_shard = parts_.store.find(model::kMetaShard);
  if (keyspace.api == model::KeyspaceApi::etcd) {
    OSTRAKA_TRY(cluster::check_etcd_version(meta_shard->cluster_version()));
  }
  if (keyspace.sites.is_multi_leader()) {
    OSTRAKA_TRY(check_multi_leader_version());
  }
  OSTRAKA_TRY(cluster::check_served(keyspace.replication, meta_shard->cluster_version()));
  OSTRAKA_TRY(cluster::check_zones_version(keyspace, meta_shard->cluster_version()));
  if (keyspace.engine != 0 &&
      meta_shard->cluster_version() < model::kClusterVersionKeyspaceEngines) {
    return base::fail(base::ErrorCode::unsupported,
                      "an engine per keyspace needs cluster version 5: upgrade every node, and see "
                      "--raise-version-after");
  }
  if (keyspace.split_tags && meta_shard->cluster_version() < model::kClusterVersionSplitTags) {
    return base::fail(base::ErrorCode::unsupported,
                      "'split_tags' needs cluster version 5: upgrade every node, and see "
                      "--raise-version-after");
  }
  if (keyspace.member_order != model::MemberOrder::storage &&
      meta_shard->cluster_version() < model::kClusterVersionMemberOrder) {
    return base::fail(base::ErrorCode::unsupported,
                      "'member_order' needs cluster version 5: upgrade every node, and see "
                      "--raise-version-after");
  }
  OSTRAKA_TRY(cluster::resolve_pipeline_order(keyspace, meta_shard->cluster_version(), is_new));
  if (keyspace.commit_wait_ms != 0 &&
      meta_shard->cluster_version() < model::kClusterVersionTransactions) {
    return base::fail(
        base::ErrorCode::unsupported,
        "a commit wait needs cluster version 3: upgrade every node, and see --raise-version-after");
  }
  return keyspace.reads == model::ReadRouting::near ||
                 meta_shard->cluster_version() >= model::kClusterVersionRecovery
             ? base::Status()
             : base::fail(base::ErrorCode::unsupported,
                          "read balancing needs cluster version 3: upgrade every node, and see "
                          "--raise-version-after");
}

// Replies once the change is committed and so survives this controller, which starts on it at once.
void RequestContext::write(const cluster::DirectoryChange& change,
                           const cluster::ReadDirectory& now, std::string answer,
                           OnReply on_reply) {
  parts_.directory.change(now, change,
                          [this, alive = std::weak_ptr<bool>(alive_), text = std::move(answer),
                           done = std::move(on_reply)](base::Status status) mutable {
                            if (!alive.expired()) {
                              parts_.controller.hurry();
                            }
                            done(status.has_value() ? base::Result<std::string>(std::move(text))
                                                    : std::unexpected(std::move(status).error()));
                          });
}

}  // namespace ostraka::admin
