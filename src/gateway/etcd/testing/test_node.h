// The etcd services of one node for unit tests: no transport, virtual time, and a router that
// executes commands on a real store in memory.
#pragma once

#include "base/prng.h"
#include "base/time.h"
#include "codec/etcd/messages.h"
#include "gateway/etcd/host.h"
#include "gateway/etcd/options.h"
#include "gateway/etcd/services.h"
#include "gateway/etcd/testing/fake_call.h"
#include "gateway/etcd/testing/store_router.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"
#include "platform/sim_ports/sim_secrets.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::etcd_api::testing {

class FakeHost final : public Host {
 public:
  static constexpr std::uint64_t kClusterId = 77;
  static constexpr std::uint64_t kMemberId = 11;

  [[nodiscard]] std::uint64_t cluster_id() const override { return kClusterId; }
  [[nodiscard]] std::uint64_t member_id() const override { return kMemberId; }
  [[nodiscard]] std::vector<MemberView> members() override { return member_views; }
  [[nodiscard]] ShardView shard() override { return shard_view; }
  [[nodiscard]] bool has_leader() override { return shard_view.leader != 0; }
  [[nodiscard]] std::string random_bytes(std::size_t count) override;
  [[nodiscard]] std::string metrics_text() override { return "ostraka_up 1\n"; }

  std::vector<MemberView> member_views = {{.id = kMemberId,
                                           .name = "n1",
                                           .peer_urls = {"http://127.0.0.1:7001"},
                                           .client_urls = {"http://127.0.0.1:2379"}}};
  ShardView shard_view = {.leader = kMemberId};
  base::Prng prng{1};
};

class TestNode {
 public:
  explicit TestNode(const Options& options = {});

  // Runs everything that is due within `duration` of virtual time.
  void run(base::Duration duration = base::Duration::milliseconds(1));

  // Starts a call of a gRPC path. Destroying the result cancels the call; it must not outlive the
  // node.
  [[nodiscard]] std::unique_ptr<FakeCall> open(std::string_view path, Metadata metadata = {});
  // Also sends the only request, and calls run().
  [[nodiscard]] std::unique_ptr<FakeCall> begin(std::string_view path, base::ByteView request,
                                                Metadata metadata = {});

  // The status of a call that ends without waiting.
  template <typename Request>
  [[nodiscard]] grpc::Status status(std::string_view path, const Request& request,
                                    Metadata metadata = {}) {
    return finished(path, etcd::encode(request), std::move(metadata))->status.value();
  }
  // The response of a call that must succeed without waiting.
  template <typename Response, typename Request>
  Response call(std::string_view path, const Request& request, Metadata metadata = {}) {
    return etcd::decode<Response>(response_of(path, etcd::encode(request), std::move(metadata)))
        .value();
  }

  // Returns the new revision.
  std::int64_t put(const std::string& key, const std::string& value, std::int64_t lease = 0);
  std::int64_t remove(const std::string& key);
  // Returns the lease ID.
  std::int64_t grant(std::int64_t ttl_seconds);

  sim_ports::SimSecrets secrets{/*seed=*/1};
  sim_ports::SimScheduler scheduler;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor executor{scheduler, clock, /*seed=*/1};
  FakeHost host;
  StoreRouter router{executor};
  Services services;

 private:
  [[nodiscard]] std::unique_ptr<FakeCall> finished(std::string_view path, base::ByteView request,
                                                   Metadata metadata);
  [[nodiscard]] std::string response_of(std::string_view path, base::ByteView request,
                                        Metadata metadata);
};

}  // namespace ostraka::gateway::etcd_api::testing
