#include "sim/workloads/etcd/etcd_workload.h"

#include "codec/etcd/cluster_messages.h"
#include "codec/etcd/error.h"
#include "codec/etcd/snapshot/snapshot_reader.h"

#include <algorithm>
#include <utility>

namespace ostraka::sim::internal {
namespace {

using gateway::grpc::Code;

// The errors after which a write certainly has no effect.
bool is_definite_etcd_error(const gateway::grpc::Status& status) {
  using etcd::Error;
  return std::ranges::any_of(
      std::initializer_list<Error>{Error::no_leader, Error::no_space, Error::too_many_requests,
                                   Error::lease_not_found},
      [&status](Error error) { return status.message == text_of(error); });
}

// The path and the request.
std::pair<std::string, std::string> etcd_call_of(const EtcdOperation& operation) {
  const etcd::PutRequest put{
      .key = operation.key, .value = operation.value, .lease = operation.lease, .prev_kv = true};
  switch (operation.kind) {
    case EtcdOperation::Kind::read:
      return {kEtcdRangePath, etcd::encode(etcd::RangeRequest{.key = operation.key,
                                                              .range_end = operation.end,
                                                              .revision = operation.revision})};
    case EtcdOperation::Kind::put:
      return {"/etcdserverpb.KV/Put", etcd::encode(put)};
    case EtcdOperation::Kind::remove:
      return {"/etcdserverpb.KV/DeleteRange",
              etcd::encode(etcd::DeleteRangeRequest{
                  .key = operation.key, .range_end = operation.end, .prev_kv = true})};
    case EtcdOperation::Kind::swap:
      break;
  }
  const etcd::TxnRequest swap{
      .compare = {{.target = etcd::CompareTarget::mod,
                   .key = operation.key,
                   .mod_revision = operation.revision}},
      .success = {{.request = put},
                  {.request = etcd::PutRequest{.key = operation.end, .value = operation.value}}},
      .failure = {{.request = etcd::RangeRequest{.key = operation.key}}}};
  return {"/etcdserverpb.KV/Txn", etcd::encode(swap)};
}

void read_etcd_response(EtcdOperation& operation, base::ByteView body) {
  if (operation.kind == EtcdOperation::Kind::read) {
    const auto response = etcd::decode<etcd::RangeResponse>(body).value();
    operation.header_revision = response.header.revision;
    operation.kvs = response.kvs;
  } else if (operation.kind == EtcdOperation::Kind::put) {
    const auto response = etcd::decode<etcd::PutResponse>(body).value();
    operation.header_revision = response.header.revision;
    operation.has_written = true;
    if (response.prev_kv.has_value()) {
      operation.kvs = {*response.prev_kv};
    }
  } else if (operation.kind == EtcdOperation::Kind::remove) {
    const auto response = etcd::decode<etcd::DeleteRangeResponse>(body).value();
    operation.header_revision = response.header.revision;
    operation.has_written = response.deleted != 0;
    operation.kvs = response.prev_kvs;
  } else {
    const auto response = etcd::decode<etcd::TxnResponse>(body).value();
    operation.header_revision = response.header.revision;
    operation.has_written = response.succeeded;
    if (!response.succeeded) {
      operation.kvs = std::get<etcd::RangeResponse>(response.responses.at(0).response).kvs;
    }
  }
}

}  // namespace

EtcdWorkload::EtcdWorkload(World& world, Parameters& parameters)
    : ClientWorkload(world, "etcd"),
      keys_(std::clamp<std::int64_t>(take_number(parameters, "keys", 6), 2, 10)),
      think_ms_max_(take_number(parameters, "think_ms", 100)),
      value_bytes_(take_number(parameters, "value_bytes", 0)),
      compact_ms_(take_number(parameters, "compact_ms", 2000)),
      snapshot_ms_(take_number(parameters, "snapshot_ms", 0)),
      tolerances_{
          .lease_slack = base::Duration::milliseconds(take_number(parameters, "slack_ms", 5)),
          .watch_delay = base::Duration::milliseconds(take_number(parameters, "delay_ms", 0))},
      compactor_(world, "compactor", prng_.next()) {
  for (std::int64_t i = std::max<std::int64_t>(take_number(parameters, "clients", 3), 1); i > 0;
       --i) {
    key_clients_.push_back(
        std::make_unique<EtcdClient>(world, "writer" + std::to_string(i), prng_.next()));
  }
  for (std::int64_t i = take_number(parameters, "leases", 2); i > 0; --i) {
    lease_clients_.push_back(
        std::make_unique<EtcdClient>(world, "holder" + std::to_string(i), prng_.next()));
  }
  const std::int64_t watchers = take_number(parameters, "watchers", 3);
  for (std::int64_t i = 0; i <= watchers; ++i) {
    watchers_.push_back(std::make_unique<EtcdWatcher>(world, history_,
                                                      "watcher" + std::to_string(i),
                                                      /*is_auditor=*/i == 0));
  }
  const EtcdBackupClient::Options backups{
      .database = static_cast<std::uint32_t>(take_number(parameters, "database", 17)),
      .pause_ms = take_number(parameters, "backup_ms", 0),
      .includes_meta_shard = take_number(parameters, "backup_meta", 0) != 0};
  if (backups.pause_ms > 0) {
    backups_ = std::make_unique<EtcdBackupClient>(world, history_, backups);
  }
}

void EtcdWorkload::start() {
  for (const auto& watcher : watchers_) {
    watcher->start();
  }
  for (const auto& client : key_clients_) {
    use_keys(*client);
  }
  for (const auto& client : lease_clients_) {
    grant(*client);
  }
  if (compact_ms_ != 0) {
    compact(compactor_);
  }
  if (snapshot_ms_ != 0) {
    save_snapshot(compactor_);
  }
  if (backups_ != nullptr) {
    backups_->start();
  }
}

void EtcdWorkload::stop() {
  ClientWorkload::stop();
  for (const auto& watcher : watchers_) {
    watcher->calm_down();
  }
  if (backups_ != nullptr) {
    backups_->stop();
  }
}

// No client starts before the audit, so the log has every revision.
void EtcdWorkload::after(EtcdClient& client, std::int64_t ms_max, port::Closure then) {
  const auto pause = base::Duration::microseconds(prng_.between(1, (ms_max * 1000) + 1000));
  client.executor().run_at(world_.now() + pause,
                           [this, &client, ms_max, go = std::move(then)]() mutable {
                             if (!stopped_ && history_.log.empty()) {
                               after(client, ms_max, std::move(go));
                             } else if (!stopped_) {
                               go();
                             }
                           });
}

void EtcdWorkload::call(EtcdClient& client, const std::string& path, std::string request,
                        EtcdClient::Connection::OnResponse on_response) {
  ++open_;
  client.call(path, std::move(request),
              [this, done = std::move(on_response)](const gateway::grpc::Status& status,
                                                    base::ByteView body) mutable {
                --open_;
                ok_ += status.code == Code::ok ? 1 : 0;
                world_.scheduler().mix(static_cast<std::uint64_t>(status.code) + body.size());
                done(status, body);
              });
}

void EtcdWorkload::use_keys(EtcdClient& client) {
  after(client, think_ms_max_ * world_.think_factor(), [this, &client] {
    issue(client, draw_operation(), [this, &client] { use_keys(client); });
  });
}

std::string EtcdWorkload::unique_value() {
  return std::to_string(++values_) +
         std::string(static_cast<std::size_t>(prng_.between(0, value_bytes_)), '.');
}

EtcdOperation EtcdWorkload::draw_operation() {
  using Kind = EtcdOperation::Kind;
  const auto key_at = [](std::int64_t number) { return kEtcdKeysBegin + std::to_string(number); };
  const std::int64_t number = prng_.between(0, keys_ - 1);
  const std::string key = key_at(number);
  const std::uint64_t choice = prng_.below(10);
  if (choice < 3) {
    return {.kind = Kind::put, .key = key, .value = unique_value()};
  }
  if (choice < 5) {
    return {.kind = Kind::swap,
            .key = key,
            .end = key_at((number + prng_.between(1, keys_ - 1)) % keys_),
            .value = unique_value(),
            .revision = mod_revisions_[key]};
  }
  const std::string end = prng_.chance(1, 3) ? kEtcdLeaseKeysBegin : "";
  if (choice < 7) {
    return {.kind = Kind::remove, .key = key, .end = end};
  }
  const std::int64_t past = std::max<std::int64_t>(history_.highest_seen - prng_.between(0, 20), 0);
  return {.kind = Kind::read, .key = key, .end = end, .revision = choice == 7 ? past : 0};
}

void EtcdWorkload::issue(EtcdClient& client, EtcdOperation operation, port::Closure then) {
  operation.floor = history_.highest_seen;
  auto [path, request] = etcd_call_of(operation);
  const std::size_t at = history_.operations.size();
  history_.operations.push_back(std::move(operation));
  call(client, path, std::move(request),
       [this, at, go = std::move(then)](const gateway::grpc::Status& status,
                                        base::ByteView body) mutable {
         record(history_.operations[at], status, body);
         go();
       });
}

void EtcdWorkload::record(EtcdOperation& operation, const gateway::grpc::Status& status,
                          base::ByteView body) {
  if (status.code != Code::ok) {
    const bool is_read = operation.kind == EtcdOperation::Kind::read;
    operation.outcome =
        is_read || is_definite_etcd_error(status) ? Outcome::failed : Outcome::unknown;
    // Clients read only revisions that they have seen.
    if (status.message == text_of(etcd::Error::future_revision)) {
      world_.fail("I-E1: a read at revision " + std::to_string(operation.revision) +
                  " failed: " + status.message);
    }
    return;
  }
  operation.outcome = Outcome::ok;
  operation.returned = world_.now();
  read_etcd_response(operation, body);
  history_.highest_seen = std::max(history_.highest_seen, operation.header_revision);
  if (operation.has_written) {
    ++writes_ok_;
    const bool is_removal = operation.kind == EtcdOperation::Kind::remove;
    mod_revisions_[operation.key] = is_removal ? 0 : operation.header_revision;
  } else if (operation.end.empty() || operation.kind == EtcdOperation::Kind::swap) {
    mod_revisions_[operation.key] = operation.kvs.empty() ? 0 : operation.kvs[0].mod_revision;
  }
}

// Prefers a revision with a delete, which a watch from that revision must still get.
void EtcdWorkload::compact(EtcdClient& client) {
  after(client, 2 * compact_ms_, [this, &client] {
    const EtcdLogSegment& segment = history_.log.back();
    std::int64_t revision = segment.last();
    for (auto events = segment.revisions.rbegin();
         events != segment.revisions.rend() && events->front().type == etcd::EventType::put;
         ++events) {
      --revision;
    }
    history_.compaction_asked = std::max(history_.compaction_asked, revision);
    call(client, "/etcdserverpb.KV/Compact",
         etcd::encode(etcd::CompactionRequest{.revision = revision}),
         [this, &client, revision](const gateway::grpc::Status& status, base::ByteView) {
           if (status.code == Code::ok) {
             history_.compacted = std::max(history_.compacted, revision);
           }
           compact(client);
         });
  });
}

void EtcdWorkload::save_snapshot(EtcdClient& client) {
  after(client, 2 * snapshot_ms_, [this, &client] {
    const auto file = std::make_shared<std::string>();
    ++open_;
    client.download(
        "/etcdserverpb.Maintenance/Snapshot",
        [file](base::ByteView part) {
          *file += etcd::decode<etcd::SnapshotResponse>(part).value().blob;
        },
        [this, &client, file](const gateway::grpc::Status& status) {
          --open_;
          if (status.code == Code::ok) {
            record_snapshot(*file);
          } else if (status.code == Code::internal &&
                     !status.message.contains("stored data is damaged")) {
            world_.fail("I-E4: a snapshot failed: " + status.message);
          }
          save_snapshot(client);
        });
  });
}

// A snapshot must equal a read of all keys at its revision. Without a leader, that may be old.
void EtcdWorkload::record_snapshot(base::ByteView file) {
  const auto snapshot = etcd::SnapshotReader::open(file);
  if (!snapshot.has_value()) {
    world_.fail("I-E4: a snapshot is damaged: " + snapshot.error().context);
    return;
  }
  const std::int64_t revision = snapshot->revision() - 1;
  EtcdOperation read{.key = kEtcdKeysBegin,
                     .end = kEtcdKeysEnd,
                     .outcome = Outcome::ok,
                     .returned = world_.now(),
                     .header_revision = revision};
  const base::Status listed = snapshot->for_each_key([&](etcd::KeyValue kv) -> base::Status {
    if (kv.lease != 0 && !snapshot->leases().contains(kv.lease)) {
      return base::fail(base::ErrorCode::not_found, "the lease of key " + kv.key);
    }
    if (kv.key >= read.key && kv.key < read.end) {
      read.kvs.push_back(std::move(kv));
    }
    return {};
  });
  if (!listed.has_value()) {
    world_.fail("I-E4: a snapshot lacks " + listed.error().context);
  }
  std::ranges::sort(read.kvs, {}, &etcd::KeyValue::key);
  history_.operations.push_back(std::move(read));
  world_.mark("etcd_snapshot_saved");
}

void EtcdWorkload::grant(EtcdClient& client) {
  after(client, 500, [this, &client] {
    const etcd::LeaseGrantRequest request{.ttl = prng_.between(2, 3), .id = ++history_.last_lease};
    call(client, "/etcdserverpb.Lease/LeaseGrant", etcd::encode(request),
         [this, &client, request, sent = world_.now()](const gateway::grpc::Status& status,
                                                       base::ByteView) {
           if (status.code != Code::ok) {
             grant(client);
             return;
           }
           history_.leases[request.id] = {.ttl = base::Duration::seconds(request.ttl),
                                          .renewed = sent};
           issue(client,
                 {.kind = EtcdOperation::Kind::put,
                  .key = kEtcdLeaseKeysBegin + std::to_string(request.id),
                  .value = unique_value(),
                  .lease = request.id},
                 [this, &client, id = request.id] { renew(client, id); });
         });
  });
}

// Some renewals come at about the deadline, and race with the expiry.
void EtcdWorkload::renew(EtcdClient& client, std::int64_t id) {
  if (prng_.chance(1, 4)) {
    grant(client);
    return;
  }
  after(client, history_.leases[id].ttl.as_milliseconds() + 300, [this, &client, id] {
    call(client, "/etcdserverpb.Lease/LeaseKeepAlive",
         etcd::encode(etcd::LeaseKeepAliveRequest{.id = id}),
         [this, &client, id, sent = world_.now()](const gateway::grpc::Status& status,
                                                  base::ByteView body) {
           EtcdLeaseRecord& lease = history_.leases[id];
           if (status.code != Code::ok) {
             renew(client, id);
           } else if (etcd::decode<etcd::LeaseKeepAliveResponse>(body).value().ttl > 0) {
             lease.renewed = sent;
             world_.mark("etcd_lease_renewed");
             renew(client, id);
           } else {
             lease.seen_gone = std::min(lease.seen_gone, world_.now());
             grant(client);
           }
         });
  });
}

void EtcdWorkload::read_final_state() { read_last(/*attempts=*/3); }

// The client's connection may be to a node that has lost power since its last call.
void EtcdWorkload::read_last(int attempts) {
  const std::size_t at = history_.operations.size();
  issue(*key_clients_.front(), {.key = kEtcdKeysBegin, .end = kEtcdKeysEnd}, [this, at, attempts] {
    const EtcdOperation& read = history_.operations[at];
    if (read.outcome != Outcome::ok && attempts > 1) {
      read_last(attempts - 1);
    } else if (read.outcome != Outcome::ok) {
      world_.fail("I-L2: the final read of the etcd keyspace got no answer");
    } else if (!read.kvs.empty() && read.kvs.back().lease != 0) {
      world_.fail("I-E3: lease " + std::to_string(read.kvs.back().lease) + " has not expired");
    } else {
      for (const auto& watcher : watchers_) {
        watcher->finish_at(read.header_revision);
      }
    }
  });
}

std::string EtcdWorkload::judge() {
  if (std::string found = check_etcd_history(history_, tolerances_); !found.empty()) {
    return found;
  }
  if (backups_ != nullptr && !backups_->is_finished()) {
    return "I-E4: at the quiet end a backup is not complete";
  }
  const bool are_complete =
      std::ranges::all_of(watchers_, [](const auto& watcher) { return watcher->is_finished(); });
  return are_complete ? "" : "I-E2: at the quiet end a watch has not reached the last revision";
}

}  // namespace ostraka::sim::internal
