// What a cluster stores about its pairing with another cluster, besides its role: the content of
// model::StandbyRecord::pairing. It changes rarely, and every node has a copy.
//
// Format: docs/formats/standby.md. Threads: values.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/wire.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

// Every request between the two clusters carries it.
struct PairId {
  std::uint64_t id = 0;    // random, drawn by `standby follow`; 0: the cluster is not paired
  std::uint64_t term = 0;  // each switchover and promotion increments it
  friend bool operator==(const PairId&, const PairId&) = default;
};

// The values are stored; never reuse one.
enum class SyncMode : std::uint8_t {
  off = 0,
  starting = 1,  // nodes wait for the standby, but some may not know that yet
  on = 2,        // the standby has every acknowledged write
  stopping = 3,  // like `on`, until the failover lock no longer lets the standby take over
};

struct FailoverLock {
  std::vector<std::string> urls = {};  // of an etcd keyspace in a third cluster; empty: no lock
  std::uint64_t ttl_seconds = 0;
  friend bool operator==(const FailoverLock&, const FailoverLock&) = default;
};

struct Pairing {
  PairId pair = {};
  std::vector<std::string> peer_addresses = {};  // Redis addresses of the other cluster
  std::int64_t retention_ms = 0;                 // how long the primary keeps changes
  SyncMode sync = SyncMode::off;
  FailoverLock lock = {};
  std::uint64_t sync_epoch = 0;  // increases each time the mode becomes `starting`
  // While `stopping`: the mode then starts again with this lock. None: it ends.
  std::optional<FailoverLock> next_lock = {};
  // On a standby: the keyspaces that have no consistent copy yet, ascending. Database 0 stands for
  // the meta shard.
  std::vector<model::KeyspaceId> loading = {};
  std::string role_state = {};  // roles/role_state.h
  friend bool operator==(const Pairing&, const Pairing&) = default;
};

[[nodiscard]] std::string encode(const Pairing& pairing);
// Empty input gives the default values. Errors: malformed, format_unknown.
[[nodiscard]] base::Result<Pairing> decode_pairing(base::ByteView encoded);
void pair_id_layout(wire::Io& io, PairId& m);

}  // namespace ostraka::standby
