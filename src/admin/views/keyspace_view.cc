#include "admin/views/keyspace_view.h"

#include "admin/views/replication_guarantees.h"
#include "cluster/directory/key_text.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/directory/primary_backup_shards.h"
#include "cluster/migration/migration_run.h"
#include "codec/cluster/migration_fence.h"
#include "codec/cluster/position.h"
#include "leaderless/membership/layout.h"
#include "model/replication_descriptor.h"
#include "model/replication_names.h"
#include "placement/overview.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;
using placement::NodePicture;
using placement::ReplicaPicture;

// "n2", "n2 and n3"
std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    text += (i == 0 ? "" : i + 1 == names.size() ? " and " : ", ") + names[i];
  }
  return text;
}

Json view_of_move(const model::KeyspaceRecord& keyspace, const codec::MoveProgress& progress) {
  const char* step = progress.pass == 0 ? "copying" : "catching up";
  if (progress.is_taken_back || keyspace.phase == model::CutPhase::serving) {
    step = "clearing up";
  } else if (cluster::is_switching(keyspace.phase)) {
    step = "switching";
  }
  const bool ends_whole = cluster::goes_home(keyspace.phase) != progress.is_taken_back;
  return {{"to", text_of(ends_whole ? model::Partition::whole : keyspace.partition)},
          {"step", step},
          {"keys", progress.keys},
          {"bytes", progress.bytes}};
}

// None of a keyspace without a ring.
std::optional<int> replicas_on_ring(const model::KeyspaceRecord& keyspace) {
  const base::Result<leaderless::Layout> layout = leaderless::decode_layout(keyspace.ring);
  if (!layout.has_value()) {
    return std::nullopt;
  }
  const std::size_t nodes = layout->nodes(layout->next).size();
  return static_cast<int>(std::min<std::size_t>(nodes, keyspace.replicas));
}

// Links that are down between an appointed leader and its replicas. From a third node both ends
// look healthy and the replica seems to lag, so its lag is taken out of `shard`. `report` may be
// null.
std::vector<std::string> take_broken_links(placement::ShardPicture& shard,
                                           const model::ShardRecord& record,
                                           const cluster::ShardReport* report,
                                           const placement::Picture& picture,
                                           const NameOfNode& name_of) {
  std::vector<std::string> links;
  const bool is_judged = record.appointment && report != nullptr && !shard.leader.is_none();
  for (ReplicaPicture& replica : shard.replicas) {
    if (!is_judged || replica.node == shard.leader) {
      continue;
    }
    const auto copy = std::ranges::find(report->copies, replica.node, &cluster::ReportedCopy::node);
    const auto node = std::ranges::find(picture.nodes, replica.node, &NodePicture::id);
    if (copy == report->copies.end() || copy->answers || node == picture.nodes.end() ||
        !node->alive) {
      continue;
    }
    const model::Appointment& now = *record.appointment;
    const bool blocks = model::has_mode(now.rules, model::BackupMode::protection) &&
                        std::ranges::find(now.backups, replica.node) != now.backups.end();
    links.push_back(fmt::format("{}{} runs, but does not answer {}: check the link",
                                blocks ? "no service: " : "", name_of(replica.node),
                                name_of(shard.leader)));
    replica.caught_up = true;
  }
  return links;
}

}  // namespace

const char* text_of(model::Partition partition) {
  switch (partition) {
    case model::Partition::whole:
      return "whole";
    case model::Partition::range:
      return "range";
    case model::Partition::slots:
      return "slots";
    case model::Partition::ring:
      return "ring";
  }
  return "unknown";
}

const char* partition_text(const model::KeyspaceRecord& keyspace) {
  return !model::descriptor_of(keyspace.replication).has_shards ? "ring"
                                                                : text_of(keyspace.partition);
}

Json view_of_whole(std::uint32_t database) {
  return {{"name", std::to_string(database)}, {"database", database}, {"partition", "whole"}};
}

Json definition_of(const model::KeyspaceRecord& keyspace) {
  Json definition{{"name", keyspace.name},
                  {"database", keyspace.database},
                  {"partition", partition_text(keyspace)},
                  {"replicas", keyspace.replicas},
                  {"spread", keyspace.spread},
                  {"prefer_leader", keyspace.prefer_leader},
                  {"split_bytes", keyspace.split_bytes},
                  {"split_ops", keyspace.split_ops},
                  {"history_ms", keyspace.history_ms},
                  {"commit_wait_ms", keyspace.commit_wait_ms},
                  {"pipeline_order", model::pipeline_order_name(keyspace)},
                  {"reads", cluster::text_of(keyspace.reads)}};
  model::for_each_field(keyspace.replication, [&definition](const char* field, const auto& value) {
    definition[field] = value;
  });
  if (const auto progress = codec::decode_progress(keyspace.progress); progress.has_value()) {
    definition["move"] = view_of_move(keyspace, *progress);
  }
  return definition;
}

std::vector<std::string> troubles_of(const placement::ShardPicture& shard,
                                     const model::KeyspaceRecord& keyspace,
                                     const placement::Picture& picture, const NameOfNode& name_of) {
  std::vector<std::string> silent;
  std::vector<std::string> behind;
  std::vector<std::string> coming;
  std::size_t voters = 0;
  for (const ReplicaPicture& replica : shard.replicas) {
    const auto node = std::ranges::find(picture.nodes, replica.node, &NodePicture::id);
    voters += replica.voter ? 1 : 0;
    if (node == picture.nodes.end() || !node->alive) {
      silent.push_back(name_of(replica.node));
    } else if (!replica.voter) {
      coming.push_back(name_of(replica.node));
    } else if (!replica.caught_up) {
      behind.push_back(name_of(replica.node));
    }
  }
  std::vector<std::string> troubles;
  const auto do_not = [](const std::vector<std::string>& names) {
    return joined(names) + (names.size() == 1 ? " does not answer" : " do not answer");
  };
  if (shard.leader.is_none()) {
    troubles.push_back("no leader" + (silent.empty() ? "" : ": " + do_not(silent)));
    if (silent.size() > voters / 2 && model::descriptor_of(shard.id).needs_majority) {
      troubles.back() += "; start them, or see 'ostraka shard recover'";
    }
    return troubles;
  }
  if (!silent.empty()) {
    troubles.push_back("a copy is missing: " + do_not(silent));
  }
  if (!behind.empty()) {
    troubles.push_back(joined(behind) + (behind.size() == 1 ? " is behind" : " are behind"));
  }
  if (voters < keyspace.replicas) {  // else one is only on its way to a better place
    troubles.push_back(fmt::format("{} of {} copies{}", voters, keyspace.replicas,
                                   coming.empty() ? "" : ", being copied to " + joined(coming)));
  }
  return troubles;
}

std::vector<std::string> shortcomings_of(const model::KeyspaceRecord& keyspace,
                                         const placement::Picture& picture,
                                         const NameOfNode& name_of) {
  std::vector<std::string> texts;
  for (const placement::Shortcoming& lack : placement::shortcomings(picture, name_of)) {
    if (lack.keyspace == keyspace.id) {
      texts.push_back(lack.text);
    }
  }
  return texts;
}

Json view_of(const model::KeyspaceRecord& keyspace, const model::Directory& directory,
             const std::map<model::ShardId, cluster::HeardShard>& heard,
             const placement::Picture& picture, const NameOfNode& name_of) {
  Json shards = Json::array();
  std::uint64_t bytes = 0;
  std::uint64_t operations = 0;
  int fewest_voters = replicas_on_ring(keyspace).value_or(keyspace.replicas);
  for (const model::ShardRecord& shard : directory.shards) {
    if (shard.bounds.keyspace != keyspace.id || shard.expected || shard.merged) {
      continue;
    }
    const auto seen = std::ranges::find(picture.shards, shard.id, &placement::ShardPicture::id);
    const auto known = heard.find(shard.id);
    const bool is_led = seen != picture.shards.end() && !seen->leader.is_none();
    const cluster::ShardReport* report = known == heard.end() ? nullptr : &known->second.report;
    bytes += report == nullptr ? 0 : report->bytes;
    operations += is_led && report != nullptr ? report->operations : 0;
    const std::ptrdiff_t voters =
        seen == picture.shards.end()
            ? std::ssize(shard.holders)
            : std::ranges::count_if(seen->replicas, &ReplicaPicture::voter);
    fewest_voters = std::min(fewest_voters, static_cast<int>(voters));
    Json copies = Json::array();
    for (const model::Holder& holder : shard.holders) {
      copies.push_back(name_of(holder.node));
    }
    std::vector<std::string> troubles;
    if (seen != picture.shards.end()) {
      placement::ShardPicture judged = *seen;
      troubles = take_broken_links(judged, shard, report, picture, name_of);
      std::ranges::move(troubles_of(judged, keyspace, picture, name_of),
                        std::back_inserter(troubles));
    }
    shards.push_back(
        {{"id", shard.id.value()},
         {"range", cluster::range_text(shard.bounds)},
         {"leader", is_led ? Json(name_of(seen->leader)) : Json()},
         {"copies", std::move(copies)},
         {"operations", is_led && report != nullptr ? Json(report->operations) : Json()},
         {"bytes", report == nullptr ? Json() : Json(report->bytes)},
         {"troubles", std::move(troubles)}});
    cluster::add_appointment(shard, name_of, shards.back());
    cluster::add_troubles(shard, picture, name_of, shards.back()["troubles"]);
  }
  Json view = definition_of(keyspace);
  const Promises promises = promises_of(keyspace, fewest_voters);
  model::KeyspaceRecord as_it_is = keyspace;
  as_it_is.replicas = static_cast<std::uint8_t>(fewest_voters);
  view["promises"] = {{"write", promises.write},
                      {"read", promises.read},
                      {"session", promise_to_sessions(as_it_is)},
                      {"loss", promises.loss},
                      {"outage", promises.outage}};
  view["bytes"] = bytes;
  view["operations"] = operations;
  view["shards"] = std::move(shards);
  view["shortcomings"] = shortcomings_of(keyspace, picture, name_of);
  return view;
}

}  // namespace ostraka::admin
