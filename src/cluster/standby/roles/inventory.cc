#include "cluster/standby/roles/inventory.h"

#include "base/wire.h"
#include "cluster/shared_storage/store_definition.h"
#include "cluster/standby/follow/staging.h"
#include "cluster/standby/parts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr std::size_t kExcludedKeyspacesMax = 256;

base::Status check_may_exclude(const Draft& draft) {
  const char* obstacle = nullptr;
  if (draft.record.pairing.sync != SyncMode::off) {
    obstacle =
        "synchronous mode needs every keyspace: run 'ostraka standby mode async' on the primary "
        "first";
  } else if (draft.record.state.step != SwitchoverStep::none) {
    obstacle = "a switchover is running: try again when it has ended";
  } else if (draft.progress.excluded.size() >= kExcludedKeyspacesMax) {
    obstacle = "too many keyspaces are excluded: see 'ostraka standby include'";
  }
  return obstacle == nullptr ? base::Status()
                             : base::fail(base::ErrorCode::invalid_argument, obstacle);
}

// An unsharded database has its number as its name, and no record.
bool names_default_database(const model::Directory& directory, const std::string& name) {
  const auto record = std::ranges::find(directory.keyspaces, name, &model::KeyspaceRecord::name);
  if (record != directory.keyspaces.end()) {
    return record->database < router::kDefaultDatabases;
  }
  for (std::uint32_t database = 0; database < router::kDefaultDatabases; ++database) {
    if (name == std::to_string(database)) {
      return true;
    }
  }
  return false;
}

base::Status exclude_keyspace(Draft& draft, const std::string& name) {
  const bool follows = draft.record.role == model::ClusterRole::standby;
  OSTRAKA_TRY(follows ? check_may_exclude(draft) : base::Status());
  if (follows && names_default_database(draft.directory, name)) {
    return base::fail(base::ErrorCode::invalid_argument, "databases 0 to 15 cannot be excluded");
  }
  model::KeyspaceId copy;
  for (const model::KeyspaceRecord& keyspace : draft.directory.keyspaces) {
    if (keyspace.name == name &&
        (follows ? std::ranges::count(draft.progress.parts, keyspace.id, &PartProgress::local) > 0
                 : can_be_followed(keyspace) && !is_hidden(keyspace))) {
      copy = keyspace.id;
      draft.dropped.push_back(copy);
    }
  }
  if (!follows && copy.is_none()) {
    return base::fail(base::ErrorCode::not_found,
                      fmt::format("there is no replicated keyspace '{}' with shards", name));
  }
  const auto is_of_copy = [copy](const StagedChanges& each) { return each.keyspace == copy; };
  StagedTimestamp abandoned = draft.progress.staged;
  std::erase_if(abandoned.keyspaces, std::not_fn(is_of_copy));
  draft.cleanup = discard_staged_command(abandoned);
  draft.update = [name, copy, is_of_copy](Progress& progress) {
    progress.excluded.push_back(name);
    std::erase_if(progress.parts, [copy](const PartProgress& part) { return part.local == copy; });
    std::erase_if(progress.retired, [copy](const RetiredPart& part) { return part.local == copy; });
    std::erase_if(progress.staged.keyspaces, is_of_copy);
  };
  return {};
}

}  // namespace

std::string inventory_text(const model::Directory& directory, const Progress& progress) {
  Inventory inventory{.excluded = progress.excluded};
  for (const auto& [name, store] : directory.stores.by_name) {
    inventory.stores.push_back(name);
  }
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (!can_be_followed(keyspace)) {
      inventory.own_keyspaces[keyspace.name] = keyspace.database;
    }
  }
  return wire::encode(inventory, inventory_layout);
}

std::optional<Inventory> inventory_in(const base::Result<ControlReply>& reply) {
  if (!reply.has_value()) {
    return std::nullopt;
  }
  base::Reader in(reply->text);
  Inventory inventory = wire::read(in, inventory_layout);
  return in.finished() ? std::optional(std::move(inventory)) : std::nullopt;
}

Decide store_inventory(PairId pair, Inventory inventory) {
  return [pair, inventory = std::move(inventory)](Draft& draft) {
    if (draft.record.role == model::ClusterRole::primary && draft.record.pairing.pair == pair) {
      draft.record.state.inventory = inventory;
    }
    return base::Status();
  };
}

base::Status set_excluded(Draft& draft, const std::string& name, bool is_excluded) {
  // These two wait for every shard, so they need a way to give up a keyspace that has lost one.
  const bool is_waiting = draft.record.role == model::ClusterRole::promoting ||
                          draft.record.role == model::ClusterRole::fenced;
  if (draft.record.role != model::ClusterRole::standby && !(is_excluded && is_waiting)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("run this on the standby; this cluster's role is {}",
                                  name_of(draft.record.role)));
  }
  if ((std::ranges::count(draft.progress.excluded, name) > 0) == is_excluded) {
    return {};
  }
  draft.restarts = true;
  if (is_excluded) {
    return exclude_keyspace(draft, name);
  }
  draft.update = [name](Progress& progress) {
    std::erase(progress.excluded, name);
    progress.source_next_keyspace = {};  // nothing is confirmed until the keyspace is a part
  };
  return {};
}

base::Status check_none_excluded(const std::vector<std::string>& excluded, const char* what) {
  if (excluded.empty()) {
    return {};
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("{} needs every keyspace, but the standby excludes {}: run "
                                "'ostraka standby include NAME' there",
                                what, fmt::join(excluded, ", ")));
}

base::Status check_stores_are_external(const model::Directory& directory, const char* which) {
  for (const auto& [name, store] : directory.stores.by_name) {
    if (const std::optional<std::uint32_t> database =
            cluster::own_chunk_database(directory, store)) {
      return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format("the store '{}' of {} is a chunk store in its own database {}, which is "
                      "read-only on a standby: move it with 'ostraka store alter', or remove it. "
                      "If it is in another cluster, repeat its 'ostraka store add'",
                      name, which, *database));
    }
  }
  return {};
}

}  // namespace ostraka::standby
