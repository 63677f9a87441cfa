#include "cluster/admin/api/request_context.h"

#include "cluster/directory/contention.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/replication_definition.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t kQueuedMax = 128;

std::unexpected<base::Error> too_late_error() {
  return base::fail(base::ErrorCode::busy, std::string(cluster::kDirectoryTooSlow));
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

model::ClusterVersion RequestContext::version() const {
  return parts_.store.find(model::kMetaShard)->cluster_version();
}

std::string RequestContext::name_of(model::NodeId node) const {
  const std::vector<model::Member>& members = parts_.store.members();
  const auto at = std::ranges::find(members, node, &model::Member::id);
  return at == members.end() ? fmt::format("node {}", node.value()) : at->name;
}

RequestContext::Turn RequestContext::read_in_turn(base::Instant deadline) {
  Turn turn;
  if (queue_.size() >= kQueuedMax) {
    turn.callback()(base::fail(base::ErrorCode::busy, std::string(cluster::kDirectoryQueueFull)));
    return turn;
  }
  queue_.emplace(deadline, turn.callback());
  if (!std::exchange(is_serving_queue_, true)) {
    tasks_.spawn(serve_queue());
  }
  return turn;
}

// Every read ends within its time limit, so the queue needs no timer.
port::Task<> RequestContext::serve_queue() {
  while (!queue_.empty()) {
    const auto [deadline, resume_request] = *queue_.begin();
    queue_.erase(queue_.begin());
    if (now() >= deadline) {
      resume_request(too_late_error());
      continue;
    }
    base::Result<cluster::ReadDirectory> directory = co_await parts_.directory.read();
    if (directory.has_value() && now() >= deadline) {
      directory = too_late_error();
    }
    resume_request(std::move(directory));
  }
  is_serving_queue_ = false;
}

port::Task<base::Status> RequestContext::write(cluster::ReadDirectory now,
                                               cluster::DirectoryChange change) {
  base::Status status = co_await parts_.directory.change(std::move(now), std::move(change));
  parts_.controller.hurry();
  co_return status;
}

port::Task<bool> RequestContext::pause(base::Duration duration) {
  co_return (co_await shutdown_.delay(duration)).has_value();
}

void RequestContext::stop() {
  for (const auto& [deadline, resume_request] : std::exchange(queue_, {})) {
    resume_request(base::fail(base::ErrorCode::shutting_down));
  }
  shutdown_.raise();
}

base::Status RequestContext::adapt_to_cluster(model::KeyspaceRecord& record, bool is_new) const {
  OSTRAKA_TRY(cluster::check_engine(record, parts_.store.default_engine()));
  return cluster::adapt_to_version(record, version(), is_new);
}

}  // namespace ostraka::admin
