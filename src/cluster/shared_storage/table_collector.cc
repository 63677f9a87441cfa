#include "cluster/shared_storage/table_collector.h"

#include "cluster/rpc/admin_service.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_monitor.h"
#include "cluster/shared_storage/table_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::cluster {
namespace {

// Longer than any drift between the rounds of two clusters.
constexpr int kRoundsAfterRival = 4;

// Returns whether the object had this token already.
base::Result<bool> claim_store(tables::StoreClient& store, const std::string& key,
                               const std::string& token) {
  const base::Result<std::string> found = store.get(key, {.bytes = token.size()});
  if (found == token) {
    return true;
  }
  if (!found.has_value() && found.error().code != base::ErrorCode::object_damaged) {
    return std::unexpected(found.error());
  }
  OSTRAKA_TRY(store.put(key, token));
  return false;
}

// Objects with other names are not ours, and stay.
base::Result<std::set<tables::TableId>> list_tables(tables::TableCache& cache,
                                                    const tables::Location& location) {
  std::set<tables::TableId> found;
  std::string token;
  for (std::size_t pages = 0; pages == 0 || !token.empty(); ++pages) {
    if (std::max(found.size(), pages) > port::kListedObjectsMax) {
      break;  // a later round gets further
    }
    OSTRAKA_ASSIGN(port::ObjectPage page, cache.store(location.url).list(location.folder, token));
    for (const port::ObjectInfo& object : page.objects) {
      if (const auto table = tables::parse_table_name(object.key.substr(location.folder.size()))) {
        found.insert(*table);
      }
    }
    token = std::move(page.next);
  }
  return found;
}

std::vector<model::ShardRecord> shard_records_of(const model::Directory& directory,
                                                 model::KeyspaceId keyspace) {
  std::vector<model::ShardRecord> shards;
  std::ranges::copy_if(directory.shards, std::back_inserter(shards),
                       [keyspace](const auto& shard) { return shard.bounds.keyspace == keyspace; });
  return shards;
}

// A shard that is changing may hand its tables to a shard that was not asked.
bool is_settled(const model::Directory& directory, const std::vector<model::ShardRecord>& shards) {
  return !shards.empty() && directory.recoveries.empty() &&
         std::ranges::none_of(shards, [](const model::ShardRecord& shard) {
           return shard.expected || shard.merged || shard.replica_nodes.empty();
         });
}

}  // namespace

void TableCollector::tick(const model::Directory& directory) {
  const base::Instant now = parts_.executor.now();
  round_at_ = std::min(round_at_, now + parts_.tables->options().collect_every);
  if (!targets_.empty() || now < round_at_) {
    return;
  }
  for (const auto& [name, store] : directory.stores.by_name) {
    for (const model::KeyspaceId keyspace : store.dropped) {
      targets_.push_back({name, keyspace, location_of(store, keyspace), collector_key_of(store),
                          /*is_dropped=*/true});
    }
  }
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (const model::ObjectStoreRecord* const store = store_of(directory, keyspace)) {
      targets_.push_back({keyspace.store, keyspace.id, location_of(*store, keyspace.id),
                          collector_key_of(*store)});
    }
  }
  std::erase_if(unused_before_, [this](const auto& each) {
    return std::ranges::find(targets_, each.first, &Target::keyspace) == targets_.end();
  });
  claim_next();
}

// A cluster that was copied, or recovered while its other nodes still run, has a twin with the same
// folder. Each would delete tables that the other needs, so both stop while they see each other.
void TableCollector::claim_next() {
  if (targets_.empty()) {
    round_at_ = base::Instant::never();
    return;
  }
  token_ = token_.empty() ? fmt::format("{:016x}", parts_.prng.next()) : token_;
  parts_.run_blocking(
      tables::kCollectorLane,
      [target = targets_.back(), token = token_](tables::TableCache& cache) {
        return claim_store(cache.store(target.location.url), target.collector_key, token);
      },
      [this](const base::Result<bool>& was_ours) {
        if (!was_ours.has_value()) {
          skip(was_ours.error().context);
          return;
        }
        const base::Instant now = parts_.executor.now();
        const auto [resume_at, is_first] = resume_at_.try_emplace(targets_.back().collector_key);
        if (!*was_ours && !is_first) {
          resume_at->second = now + parts_.tables->options().collect_every * kRoundsAfterRival;
        }
        now < resume_at->second
            ? skip("another node has collected there; if this goes on, a copy of the cluster runs")
            : list_tables_of_target();
      });
}

// The listing comes first, so every listed table was written by a shard that the directory has or
// had when it is read.
void TableCollector::list_tables_of_target() {
  parts_.run_blocking(
      tables::kCollectorLane,
      [location = targets_.back().location](tables::TableCache& cache) {
        return list_tables(cache, location);
      },
      [this](base::Result<Tables> listed) {
        if (!listed.has_value()) {
          skip(listed.error().context);
          return;
        }
        unused_ = *std::move(listed);
        if (targets_.back().is_dropped || unused_.empty()) {
          delete_unused();
          return;
        }
        parts_.directory.read(parts_.guarded([this](const base::Result<ReadDirectory>& now) {
          now.has_value() ? ask_replicas(now->directory) : skip(now.error().to_string());
        }));
      });
}

void TableCollector::ask_replicas(const model::Directory& directory) {
  shards_ = shard_records_of(directory, targets_.back().keyspace);
  if (!is_settled(directory, shards_)) {
    skip("its shards are changing");
    return;
  }
  std::set<model::NodeId> nodes;
  for (const model::ShardRecord& shard : shards_) {
    for (const model::ReplicaNode& replica : shard.replica_nodes) {
      nodes.insert(replica.node);
    }
  }
  objection_.clear();
  awaited_answers_ = nodes.size();
  const std::string request = encode(TableRequest{.kind = TableRequest::Kind::list_use,
                                                  .location = targets_.back().location,
                                                  .keyspace = targets_.back().keyspace});
  for (const model::NodeId node : nodes) {
    parts_.admin->request_check(
        node, AdminOp::tables, request,
        parts_.guarded(
            [this, node](const base::Result<std::string>& answer) { on_answer(node, answer); }));
  }
}

void TableCollector::on_answer(model::NodeId node, const base::Result<std::string>& answer) {
  const base::Result<tables::TableUse> use =
      answer.has_value() ? tables::decode_table_use(*answer) : std::unexpected(answer.error());
  const auto is_current = [&](const model::ShardRecord& shard) {
    const auto replica = use->replicas.find(shard.id);
    return std::ranges::count(shard.replica_nodes, node, &model::ReplicaNode::node) == 0 ||
           (replica != use->replicas.end() && replica->second.epoch == shard.bounds.epoch);
  };
  if (use.has_value() && std::ranges::all_of(shards_, is_current)) {
    tables::remove_needed(*use, unused_);
  } else {
    objection_ = fmt::format("node {}: {}", node.value(),
                             use.has_value() ? "a replica is behind" : use.error().to_string());
  }
  if (--awaited_answers_ > 0) {
    return;
  }
  if (!objection_.empty()) {
    skip(objection_);
    return;
  }
  parts_.directory.read(parts_.guarded([this](const base::Result<ReadDirectory>& now) {
    const bool is_unchanged = now.has_value() && is_settled(now->directory, shards_) &&
                              shard_records_of(now->directory, targets_.back().keyspace) == shards_;
    is_unchanged ? delete_unused() : skip("its shards are changing");
  }));
}

void TableCollector::delete_unused() {
  const Target& target = targets_.back();
  const auto [before, is_first] = unused_before_.try_emplace(target.keyspace);
  if (target.is_dropped && !is_first && before->second.empty() && unused_.empty()) {
    forget_dropped();
    return;
  }
  std::vector<tables::TableId> twice_unused;
  std::ranges::set_intersection(before->second, unused_, std::back_inserter(twice_unused));
  before->second = std::move(unused_);
  parts_.run_blocking(
      tables::kCollectorLane,
      [location = target.location, twice_unused](tables::TableCache& cache) {
        const auto failed = std::ranges::find_if(twice_unused, [&](const tables::TableId& table) {
          return !cache.store(location.url).remove(location.folder + name_of(table)).has_value();
        });
        return static_cast<std::uint64_t>(failed - twice_unused.begin());
      },
      [this](std::uint64_t deleted) {
        deleted_tables_ += deleted;
        finish_keyspace();
      });
}

void TableCollector::forget_dropped() {
  parts_.directory.read(parts_.guarded([this](base::Result<ReadDirectory> now) {
    const Target& target = targets_.back();
    if (!now.has_value() || !now->directory.stores.by_name.contains(target.store)) {
      finish_keyspace();
      return;
    }
    now->directory.stores.by_name[target.store].dropped.erase(target.keyspace);
    DirectoryChange change;
    change.put(now->directory.stores);
    // After an error, the next round tries again.
    parts_.directory.change(*now, change,
                            parts_.guarded([this](const base::Status&) { finish_keyspace(); }));
  }));
}

void TableCollector::skip(const std::string& reason) {
  ++skipped_rounds_;
  parts_.log.write(LogLevel::info, fmt::format("unused tables in {}/{} are not deleted now: {}",
                                               targets_.back().location.url,
                                               targets_.back().location.folder, reason));
  finish_keyspace();
}

void TableCollector::finish_keyspace() {
  targets_.pop_back();
  claim_next();
}

}  // namespace ostraka::cluster
