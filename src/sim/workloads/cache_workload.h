// Workload `cache`: clients write many more strings and lists than the database's size limit
// allows, and keep changing the limit and the policy.
//
// A read returns the key's value or nothing. With the volatile-* policies, no acknowledged key
// without a TTL disappears. With the allkeys-* policies, only a write above its shard's share is
// refused with OOM, and the database ends within its limit. Threads: one. Ownership: the world
// outlives it.
#pragma once

#include "sim/workloads/client_workload.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class CacheWorkload final : public ClientWorkload {
 public:
  CacheWorkload(World& world, std::uint32_t database);

  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override { return {}; }  // checked with each reply

 private:
  void next(Client& client);
  void configure(Client& client);
  void write(Client& client);
  void write_without_ttl(Client& client);
  void read(Client& client);
  [[nodiscard]] bool may_exceed_share(const std::vector<std::string>& command);
  // Counts the operation, and continues the client after `on_ok`.
  void send(Client& client, const std::vector<std::string>& command, Client::OnReply on_ok);
  void check_size(const std::string& info);

  const std::uint32_t database_;
  const bool is_volatile_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::uint64_t written_ = 0;
  std::vector<std::string> kept_;  // acknowledged keys without a TTL
  std::size_t recent_shards_ = 0;  // the highest count lately
  base::Instant recent_shards_at_;
  bool has_limit_ = false;  // a CONFIG SET has succeeded
};

}  // namespace ostraka::sim::internal
