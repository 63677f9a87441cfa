// A client that keeps one watch open, and resumes it on another node as etcd's Go client does:
// after its last event, or after the revision of a progress notification.
//
// The auditor watches all keys from the start, and builds the history's log. Other watchers ask for
// progress, stop reading for a while, and start anew with other keys and revisions. Threads: one.
#pragma once

#include "base/prng.h"
#include "codec/etcd/messages.h"
#include "sim/workloads/etcd/etcd_client.h"
#include "sim/workloads/etcd/etcd_history.h"
#include "sim/world.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::sim::internal {

// The workload's keys are "k0" to "k9", and a key starting with "l" for each lease.
inline constexpr const char* kEtcdKeysBegin = "k";
inline constexpr const char* kEtcdLeaseKeysBegin = "l";
inline constexpr const char* kEtcdKeysEnd = "m";
inline constexpr const char* kEtcdRangePath = "/etcdserverpb.KV/Range";

class EtcdWatcher {
 public:
  // The world and the history outlive it.
  EtcdWatcher(World& world, EtcdHistory& history, std::string host, bool is_auditor);

  void start();
  // From now on it only follows its watch.
  void calm_down() { is_calm_ = true; }
  // It disconnects once it is complete up to this revision.
  void finish_at(std::int64_t revision) { final_revision_ = revision; }
  [[nodiscard]] bool is_finished() const {
    return final_revision_ != 0 && request_.start_revision > final_revision_;
  }

 private:
  void read_base();
  void draw_watch();
  void open();
  void tick();
  void maybe_request_progress();
  void on_response(const etcd::WatchResponse& response);
  void on_compacted(const etcd::WatchResponse& response);
  void audit(const etcd::Event& event, bool continues_revision);

  World& world_;
  EtcdHistory& history_;
  base::Prng prng_;
  EtcdClient client_;
  bool is_auditor_;
  etcd::WatchCreateRequest request_;  // with which it resumes
  EtcdClient::CallId stream_ = 0;     // 0: there is no stream
  std::size_t record_ = 0;            // the stream's index in EtcdHistory::watches
  std::int64_t floor_ = 0;            // EtcdHistory::highest_seen when the stream began
  std::uint64_t generation_ = 0;      // of the auditor's segment
  bool needs_base_;
  bool is_calling_ = false;
  bool is_calm_ = false;
  base::Instant heard_;
  base::Instant paused_until_;
  std::int64_t final_revision_ = 0;
};

}  // namespace ostraka::sim::internal
