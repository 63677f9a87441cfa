// Sends the commands of one etcd keyspace through the router, and turns failures into etcd's.
//
// A write whose outcome is unknown always ends with "request timed out", never with an error that
// claims that it had no effect. Writes are applied in the order sent. Reads are unordered, and
// never wait for writes. Threads: one reactor. The executor and the router outlive the client; the
// destructor runs no callbacks, and handles may outlive it.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/etcd/command.h"
#include "codec/etcd/error.h"
#include "gateway/etcd/call/pending.h"
#include "gateway/etcd/options.h"
#include "gateway/grpc/call.h"
#include "port/executor.h"
#include "routing/router/router.h"

#include <cstdint>
#include <functional>
#include <memory>

namespace ostraka::gateway::etcd_api {

// etcd's code and text for the error. Clients recognise errors by their exact text.
[[nodiscard]] grpc::Status status_of(etcd::Error error);
// The status for a failure of the router.
[[nodiscard]] grpc::Status status_of(const base::Error& error, bool is_write);
[[nodiscard]] grpc::Status status_of_malformed_reply();

struct Outcome {
  grpc::Status status = {};               // what to tell the client
  etcd::Error error = etcd::Error::none;  // set only if the store refused the command
  base::ByteView body = {};               // protobuf; valid only during the callback
  // Another cluster may have replaced this one, so waiting for the failure to pass may never end.
  bool is_cluster_closed = false;

  [[nodiscard]] bool ok() const { return status.code == grpc::Code::ok; }
};

enum class ReadMode : std::uint8_t {
  linearizable,  // fails in a standby cluster
  leader,        // the newest state in this cluster, even if it is a standby
  serializable,  // as `replica`, but as `leader` if the replica is behind highest_revision()
  replica,       // as `local`, but as `leader` until the replica has caught up after a start
  local,         // from the local replica if there is one
};

class KeyspaceClient {
 public:
  using OnOutcome = std::move_only_function<void(const Outcome&)>;

  // `options` and `stats` outlive the client.
  KeyspaceClient(port::Executor& executor, router::Router& router, const Options& options,
                 Stats& stats);
  KeyspaceClient(const KeyspaceClient&) = delete;
  KeyspaceClient& operator=(const KeyspaceClient&) = delete;
  ~KeyspaceClient();

  // Calls `on_outcome` once, within Options::request_timeout, and never from within a method of
  // this class or of the router. If the handle is destroyed first, the command still runs.
  [[nodiscard]] Pending send(const etcd::Command& command, OnOutcome on_outcome,
                             ReadMode mode = ReadMode::linearizable);
  // The commands without an outcome, including those whose handle is destroyed.
  [[nodiscard]] std::size_t in_flight() const;
  // The highest revision in any outcome so far. A client of this node may have seen it.
  [[nodiscard]] std::int64_t highest_revision() const;
  // True at first. See replica_catch_up.h.
  void set_replica_caught_up(bool is_caught_up) { is_replica_caught_up_ = is_caught_up; }

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
  bool is_replica_caught_up_ = true;
};

}  // namespace ostraka::gateway::etcd_api
