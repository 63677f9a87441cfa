#include "sim/workloads/cache_workload.h"

#include "codec/cluster/position.h"
#include "codec/cluster/slot_count.h"

#include <array>
#include <charconv>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr std::int64_t kCacheThinkMsMax = 150;
constexpr std::int64_t kCacheBytesLeast = 6'000;
constexpr std::int64_t kCacheBytesMost = 30'000;
constexpr std::size_t kKeptKeysMax = 20;

std::string cached_value(const std::string& key) { return key + std::string(900, '.'); }

std::optional<std::int64_t> info_number(std::string_view info, const std::string& field) {
  const std::size_t at = info.find("\n" + field + ":");
  if (at == std::string_view::npos) {
    return std::nullopt;
  }
  std::int64_t number = 0;
  std::from_chars(info.data() + at + field.size() + 2, info.data() + info.size(), number);
  return number;
}

}  // namespace

CacheWorkload::CacheWorkload(World& world, std::uint32_t database)
    : ClientWorkload(world, "cached"), database_(database), is_volatile_(prng_.chance(1, 2)) {
  for (const char* name : {"a", "b"}) {
    clients_.push_back(std::make_unique<Client>(world, unique_key(name), prng_.next()));
    clients_.back()->use_database(database);
  }
}

void CacheWorkload::start() {
  for (const auto& client : clients_) {
    next(*client);
  }
}

void CacheWorkload::next(Client& client) {
  after_think_time(client, kCacheThinkMsMax, [this, &client] {
    if (!has_limit_ || prng_.chance(1, 40)) {
      configure(client);
    } else if (is_volatile_ && kept_.size() < kKeptKeysMax && prng_.chance(1, 8)) {
      write_without_ttl(client);
    } else {
      written_ == 0 || prng_.chance(2, 3) ? write(client) : read(client);
    }
  });
}

// After splits, a shard's share of the limit can be smaller than one write.
bool CacheWorkload::may_exceed_share(const std::vector<std::string>& command) {
  constexpr std::size_t kEncodingBytes = 8;
  if (command.size() < 3) {
    return false;
  }
  ShardInspector& shards = world_.shard_inspector();
  // After a merge, the other shards need a moment to get their larger shares.
  if (const std::size_t count = shards.shards_of(database_).size();
      count >= recent_shards_ || world_.now() > recent_shards_at_ + base::Duration::seconds(2)) {
    recent_shards_ = count;
    recent_shards_at_ = world_.now();
  }
  const bool has_slots = shards.partition_of(database_) == model::Partition::slots;
  const auto held = shards.watch().held().find(shards.shard_at(
      database_, has_slots ? std::to_string(codec::slot_of(command[1])) : command[1]));
  if (held == shards.watch().held().end()) {
    return false;
  }
  const model::ShardBounds& bounds = held->second;
  constexpr std::size_t kLimit = kCacheBytesLeast;
  return command[1].size() + command[2].size() + kEncodingBytes >
         (has_slots && !bounds.splits_tags
              ? codec::slots_between(bounds.lower, bounds.upper) * kLimit / codec::kSlots
              : kLimit / recent_shards_);
}

void CacheWorkload::send(Client& client, const std::vector<std::string>& command,
                         Client::OnReply on_ok) {
  ++open_;
  client.send(command, [this, &client, command, was_too_large = may_exceed_share(command),
                        then = std::move(on_ok)](const Reply& reply) mutable {
    --open_;
    if (reply.outcome == Outcome::ok) {
      ++ok_;
      then(reply);
    } else if (!is_volatile_ && reply.text.starts_with("OOM") && !was_too_large &&
               !may_exceed_share(command)) {
      // The inspector may not know yet that a conversion has given the database more shards.
      client.executor().run_at(world_.now() + base::Duration::seconds(1), [this, command] {
        if (!may_exceed_share(command)) {
          world_.fail("a cache with an allkeys-* policy refused a write with OOM");
        }
      });
    }
    next(client);
  });
}

void CacheWorkload::configure(Client& client) {
  constexpr std::array<std::string_view, 4> kOrders = {"lru", "lfu", "random", "ttl"};
  const std::string policy = (is_volatile_ ? "volatile-" : "allkeys-") +
                             std::string(kOrders.at(prng_.below(is_volatile_ ? 4 : 3)));
  const std::string bytes = std::to_string(prng_.between(kCacheBytesLeast, kCacheBytesMost));
  send(client, {"CONFIG", "SET", "maxmemory", bytes, "maxmemory-policy", policy},
       [this](const Reply&) { has_limit_ = true; });
}

// The list becomes row-encoded before it is evicted.
void CacheWorkload::write(Client& client) {
  const auto ignore = [](const Reply&) {};
  if (!is_volatile_ && prng_.chance(1, 4)) {
    send(client, {"RPUSH", unique_key("list"), std::string(2500, 'i')}, ignore);
    return;
  }
  const std::string key = unique_key(std::to_string(written_++));
  const std::string ttl_ms = std::to_string(prng_.between(500, 60'000));
  send(client, {"SET", key, cached_value(key), "PX", ttl_ms}, ignore);
}

void CacheWorkload::write_without_ttl(Client& client) {
  const std::string key = unique_key("kept" + std::to_string(prng_.next()));
  send(client, {"SET", key, "1"}, [this, key](const Reply&) { kept_.push_back(key); });
}

void CacheWorkload::read(Client& client) {
  const std::string key = unique_key(std::to_string(prng_.below(written_)));
  send(client, {"GET", key}, [this, key](const Reply& reply) {
    if (reply.type != '_' && reply.text != cached_value(key)) {
      world_.fail("the cached key " + key + " has a value that was never written");
    }
  });
}

void CacheWorkload::read_final_state() {
  Client& client = *clients_.front();
  client.reconnect();
  for (const std::string& key : kept_) {
    send(client, {"GET", key}, [this, key](const Reply& reply) {
      if (reply.type == '_') {
        world_.fail("a volatile-* policy evicted " + key + ", which has no TTL");
      }
    });
  }
  send(client, {"INFO"}, [this](const Reply& reply) { check_size(reply.text); });
}

// A standby evicts nothing, so it may be above a limit that was lowered.
void CacheWorkload::check_size(const std::string& info) {
  if (info_number(info, "evicted_keys").value_or(0) > 0) {
    world_.mark("key_evicted");
  }
  const std::int64_t limit = info_number(info, "maxmemory").value_or(0);
  const std::int64_t used = info_number(info, "used_memory_database").value_or(0);
  if (!is_volatile_ && used > limit && info.contains("role:master")) {
    world_.fail("at the quiet end a cache has " + std::to_string(used) +
                " bytes, with a limit of " + std::to_string(limit));
  }
}

}  // namespace ostraka::sim::internal
