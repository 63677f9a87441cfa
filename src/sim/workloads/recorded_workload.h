// Workloads `registers` and `counters`: each client runs one operation at a time, and the history
// is checked for linearizability.
#pragma once

#include "sim/check/history.h"
#include "sim/workloads/client_workload.h"

#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct RecordedOptions {
  std::uint32_t clients = 5;
  std::uint32_t keys = 5;
  std::int64_t think_ms_max = 20;
  bool counters = false;
  // For one increment in this many, the leader crashes after its next commit and before its replies
  // arrive; 0 = never.
  std::uint32_t crash_one_in = 0;
  // The share of increments that are read-modify-write scripts.
  std::uint32_t scripts_percent = 0;
  // The share of increments that are sent several times under one idempotency key.
  std::uint32_t once_percent = 0;
  // The run fails if no write is acknowledged for this long; 0 = not checked.
  std::int64_t progress_ms = 0;
  std::int64_t start_ms = 0;  // when the clients start
  bool spread = false;        // client i uses node i modulo the node count; otherwise any node
  std::uint32_t database = 0;
  bool asks_for_quorum = false;  // leaderless: strict quorum, no fallback replicas
  std::string key_prefix = "register";
};

class RecordedWorkload : public ClientWorkload {
 public:
  RecordedWorkload(World& world, RecordedOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override;
  [[nodiscard]] std::uint64_t writes_ok() const override { return writes_ok_; }

 protected:
  using OnEnd = std::move_only_function<void(const Reply&)>;
  // Sends one operation and records it; `on_end` follows.
  void issue(std::size_t client, check::Operation operation, OnEnd on_end);
  [[nodiscard]] Client& client(std::size_t number) { return *clients_.at(number); }
  [[nodiscard]] std::size_t client_count() const { return clients_.size(); }
  [[nodiscard]] std::uint32_t take_value() { return next_value_++; }
  [[nodiscard]] std::string key_name(std::uint64_t number) const;

 private:
  void begin();
  void next(std::size_t client);
  void send_again(std::size_t at, std::vector<std::string> command, int attempts, OnEnd on_end);
  void finish(std::size_t at, const Reply& reply);
  [[nodiscard]] std::vector<std::string> command_of(const check::Operation& operation);
  void watch_progress();

  RecordedOptions options_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<check::Operation> history_;
  std::vector<bool> failed_;
  std::uint32_t next_value_ = 1;
  std::uint64_t writes_ok_ = 0;
  base::Instant last_ok_;
};

}  // namespace ostraka::sim::internal
