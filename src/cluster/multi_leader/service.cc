#include "cluster/multi_leader/service.h"

#include "cluster/multi_leader/clock_probe.h"
#include "cluster/multi_leader/collector.h"
#include "cluster/multi_leader/puller.h"
#include "cluster/multi_leader/source.h"
#include "routing/router/shard_client.h"

#include <utility>

namespace ostraka::multi_leader {

// The work for one keyspace, while its sites and their addresses are unchanged.
class Service::Replicator {
 public:
  Replicator(const Host& host, Source& source, const model::KeyspaceRecord& keyspace,
             const model::SettingsRecord& settings)
      : name_(keyspace.name),
        sites_(keyspace.sites),
        addresses_(settings.sites),
        collector_(host, keyspace.id, [this, &source, id = keyspace.id](const auto& status) {
          source.load_refusal(id);  // for the status; the neighbours may ask other nodes
          return on_status(status);
        }) {
    for (const std::string& neighbour : sites_.neighbours()) {
      const auto known = addresses_.find(neighbour);
      const std::vector<std::string> addresses =
          known != addresses_.end() ? known->second : std::vector<std::string>();
      pullers_.try_emplace(neighbour, host, keyspace, neighbour, addresses);
      clocks_.try_emplace(neighbour, host, neighbour, addresses);
    }
  }

  [[nodiscard]] bool matches(const model::KeyspaceRecord* keyspace,
                             const model::SettingsRecord& settings) const {
    return keyspace != nullptr && keyspace->name == name_ && keyspace->sites == sites_ &&
           settings.sites == addresses_;
  }

  [[nodiscard]] codec::CommandBuilder removal_of_progress(model::KeyspaceId keyspace) const {
    codec::CommandBuilder command;
    command.add({.code = codec::OpCode::remove,
                 .keyspace = model::kStandbyKeyspace,
                 .key = rollback_key(keyspace)});
    for (const std::string& site : sites_.names) {
      command.add({.code = codec::OpCode::remove,
                   .keyspace = model::kStandbyKeyspace,
                   .key = progress_key(keyspace, site)});
    }
    return command;
  }

  [[nodiscard]] KeyspaceStatus status() const {
    KeyspaceStatus status{.name = name_};
    for (const auto& [neighbour, puller] : pullers_) {
      status.links.push_back(puller.status());
      status.links.back().clock_offset_ms = clocks_.at(neighbour).offset_ms();
    }
    if (const std::optional<Collector::Sweep>& sweep = collector_.last_sweep()) {
      status.tombstones = sweep->tombstones;
      status.conflicted_keys = sweep->conflicted_keys;
    }
    return status;
  }

 private:
  Timestamp on_status(const codec::CellPage& status) {
    LinksProgress links;
    for (auto& [neighbour, puller] : pullers_) {
      clocks_.at(neighbour).note_timestamps(status.now, puller.progress().merged_until);
      puller.check_intact(status.intact_since);
      if (puller.progress().local_intact_since == status.intact_since) {
        links[neighbour] = puller.progress();
      }
    }
    return pullers_.empty() ? status.now : tombstone_horizon(sites_, links);
  }

  const std::string name_;
  const model::Sites sites_;
  const std::map<std::string, std::vector<std::string>> addresses_;
  std::map<std::string, Puller> pullers_;
  std::map<std::string, ClockProbe> clocks_;
  Collector collector_;
};

Service::Service(Host host) : host_(std::move(host)), source_(std::make_unique<Source>(host_)) {}

Service::~Service() = default;

void Service::on_cluster_changed() {
  source_->drop_stale_sessions();
  const router::ShardMap& map = host_.router.map();
  const model::Directory& directory = map.directory();
  // A cluster that is not the primary of its standby pair accepts no writes.
  if (is_stopped_ || !host_.leads_meta_shard() ||
      directory.standby.role != model::ClusterRole::primary) {
    replicators_.clear();
    return;
  }
  std::erase_if(replicators_, [&](const auto& each) {
    if (map.keyspace(each.first) == nullptr) {
      // A failure only leaves unused rows, because keyspace IDs are never reused.
      const router::ShardClient client(host_.router);
      tasks_.spawn(client.call(each.second->removal_of_progress(each.first),
                               host_.executor.now() + base::Duration::seconds(5)),
                   [](const base::Result<std::string>& /*results*/) {});
    }
    return !each.second->matches(map.keyspace(each.first), directory.settings);
  });
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (keyspace.sites.is_multi_leader() && !replicators_.contains(keyspace.id)) {
      replicators_[keyspace.id] =
          std::make_unique<Replicator>(host_, *source_, keyspace, directory.settings);
    }
  }
}

void Service::stop() {
  is_stopped_ = true;
  replicators_.clear();
  source_->stop();
}

void Service::answer(const std::string& request,
                     std::move_only_function<void(base::Result<std::string>)> on_reply) {
  if (is_stopped_) {
    on_reply(base::fail(base::ErrorCode::shutting_down));
  } else if (request == kClockRequest) {
    on_reply(encode_clock_reply(host_.router.log_time_now()));
  } else {
    source_->answer(request, std::move(on_reply));
  }
}

std::vector<KeyspaceStatus> Service::status() const {
  std::vector<KeyspaceStatus> all;
  all.reserve(replicators_.size());
  for (const auto& [keyspace, replicator] : replicators_) {
    all.push_back(replicator->status());
    if (const base::Error* const refusal = source_->refusal_of(keyspace)) {
      for (LinkStatus& link : all.back().links) {
        link.state = LinkStatus::State::failing;
        link.error = refusal->to_string();
      }
    }
  }
  return all;
}

}  // namespace ostraka::multi_leader
