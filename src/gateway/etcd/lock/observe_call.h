// The handler of Election.Observe: sends the current leader's value, each value that the leader
// proclaims, and then the same for the next leader.
//
// It follows the leader's key with an ordinary watch, so a client that reads slowly costs no
// memory. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "codec/etcd/messages.h"
#include "gateway/etcd/call/context.h"
#include "gateway/etcd/call/unary_call.h"
#include "gateway/etcd/kv/range_reader.h"
#include "gateway/etcd/watch/watch_hub.h"
#include "gateway/grpc/call.h"
#include "port/executor.h"

#include <memory>
#include <optional>
#include <string>

namespace ostraka::gateway::etcd_api {

class ObserveCall final : public UnaryCall {
 public:
  ObserveCall(Context& context, grpc::Call& call);
  ~ObserveCall() override;

  void on_writable() override;

 private:
  class KeyWatch;

  void run(base::ByteView message) override;
  void read_leader();
  void on_leader(const RangeResult& result);
  void on_watch_response(const etcd::WatchResponse& response);
  void announce(const etcd::ResponseHeader& header, const etcd::KeyValue& kv);

  std::string name_;
  std::optional<RangeReader> reader_;
  std::unique_ptr<ChangeWait> first_candidate_;  // while there is no leader
  std::unique_ptr<KeyWatch> leader_watch_;
  bool is_leader_gone_ = false;  // the watch's later events are not proclamations
  bool awaits_writable_ = false;
  // Calls read_leader(), which destroys the watch and so must not run within its callback.
  std::unique_ptr<port::Timer> next_read_;
};

}  // namespace ostraka::gateway::etcd_api
