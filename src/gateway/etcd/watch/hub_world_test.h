// Fixture for the watch tests: a hub over a real store, with streams that have no transport.
#pragma once

#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/testing/fake_call.h"
#include "gateway/etcd/testing/store_router.h"
#include "gateway/etcd/watch/watch_hub.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::etcd_api::watch {

using base::Duration;
using etcd::CommandKind;
using testing::FakeCall;
using testing::Fault;

class HubWorld {
 public:
  explicit HubWorld(WatchOptions options = {}) {
    options.cluster_id = 7;
    options.member_id = 8;
    hub.emplace(executor, router, client_, options);
  }

  void run(Duration span = Duration::milliseconds(1)) {
    scheduler_.run_until(scheduler_.now() + span);
  }
  template <typename Request>
  void execute(CommandKind kind, const Request& request) {
    const std::string reply = router.execute({.kind = kind, .request = etcd::encode(request)});
    ASSERT_EQ(reply.front(), '\0');
  }
  void put(const std::string& key, const std::string& value = "v") {
    execute(CommandKind::put, etcd::PutRequest{.key = key, .value = value});
  }
  void remove(const std::string& key, const std::string& end = {}) {
    execute(CommandKind::delete_range, etcd::DeleteRangeRequest{.key = key, .range_end = end});
  }
  void compact(std::int64_t revision) {
    execute(CommandKind::compact, etcd::CompactionRequest{.revision = revision});
  }
  // Applies to commands of one kind.
  void fail(CommandKind kind, const Fault& fault) {
    router.fault = [kind, fault](const etcd::Command& command) {
      return command.kind == kind ? fault : Fault();
    };
  }
  void heal() {
    router.fault = nullptr;
    router.release();
    run();
  }
  [[nodiscard]] std::size_t reads() const {
    return static_cast<std::size_t>(std::ranges::count(router.seen, CommandKind::read_changes,
                                                       &testing::StoreRouter::Seen::kind));
  }

  FakeCall& open(const std::string& certificate_name = {}) {
    calls_.push_back(std::make_unique<FakeCall>(executor, testing::Metadata()));
    calls_.back()->certificate_name = certificate_name;
    calls_.back()->start(
        {.path = {}, .start = [this](grpc::Call& call) { return hub->start_stream(call); }});
    return *calls_.back();
  }
  void send(FakeCall& call, const etcd::WatchRequest& request) {
    call.write(etcd::encode(request));
    run();
  }
  void create(FakeCall& call, etcd::WatchCreateRequest request) {
    send(call, {.request = std::move(request)});
  }
  void ask_progress(FakeCall& call) { send(call, {.request = etcd::WatchProgressRequest()}); }
  // A stream whose `created` response is already taken.
  FakeCall& watch(etcd::WatchCreateRequest request) {
    FakeCall& call = open();
    create(call, std::move(request));
    call.responses.erase(call.responses.begin());
    return call;
  }

  // The new responses, as "ID@REVISION what; ...". An event is +KEY or -KEY with its revision.
  std::string heard(FakeCall& call) {
    run();
    std::string text;
    for (const etcd::WatchResponse& response : call.take<etcd::WatchResponse>()) {
      EXPECT_EQ(response.header.cluster_id, 7U);
      EXPECT_EQ(response.header.member_id, 8U);
      text += (text.empty() ? "" : "; ") + std::to_string(response.watch_id) + "@" +
              std::to_string(response.header.revision) + (response.created ? " created" : "") +
              (response.canceled ? " canceled" : "") + (response.fragment ? " fragment" : "") +
              (response.cancel_reason.empty() ? "" : " " + response.cancel_reason);
      if (response.compact_revision != 0) {
        text += " compacted " + std::to_string(response.compact_revision);
      }
      for (const etcd::Event& event : response.events) {
        text += (event.type == etcd::EventType::put ? " +" : " -") + event.kv.key +
                std::to_string(event.kv.mod_revision) +
                (event.prev_kv ? "<" + std::to_string(event.prev_kv->mod_revision) : "");
      }
    }
    return text;
  }

 private:
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;

 public:
  sim_ports::SimExecutor executor{scheduler_, clock_, 1};
  testing::StoreRouter router{executor};

 private:
  Options options_;
  Stats stats_;
  KeyspaceClient client_{executor, router, options_, stats_};
  std::vector<std::unique_ptr<FakeCall>> calls_;  // they outlive the hub

 public:
  std::optional<WatchHub> hub;
};

}  // namespace ostraka::gateway::etcd_api::watch
