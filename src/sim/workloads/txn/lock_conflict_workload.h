// Workload `rivals`: pipelines run on keys that other clients' transactions lock. Every reply must
// match sequential execution of the connection's commands.
//
// Every second client is a rival. It appends an empty string to two keys of the preceding client,
// which creates write intents without changing any value. Threads: one.
#pragma once

#include "sim/workloads/txn/cross_shard_workload.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class ContentionWorkload final : public CrossShardWorkload {
 public:
  ContentionWorkload(World& world, CrossShardOptions options, std::uint32_t depth,
                     std::uint32_t flush_one_in, std::uint32_t scripts_percent,
                     std::uint32_t bursts_percent);

 private:
  struct Owner {
    std::uint32_t generation = 0;               // generation of the client's keys
    std::map<std::string, std::string> values;  // expected values; absent = empty
    std::uint32_t open = 0;                     // unanswered commands of the pipeline, sent or not
    bool is_in_doubt = false;                   // a write has an unknown outcome
  };

  void act(std::size_t at) override;
  void read_all(std::size_t at) override;

  [[nodiscard]] Key key_of(std::size_t owner, std::size_t place) const;
  void claim(std::size_t at);
  void send_burst(std::size_t at);
  void trickle(std::size_t at, std::uint32_t left);
  void send_one(std::size_t at);
  // Each of `steps` is a GET, SET, APPEND or FLUSHDB. `reply` has a part for each step, unless a
  // single command set all the keys.
  void on_reply(std::size_t at, const std::vector<Command>& steps, const Reply& reply);
  void follow(Owner& owner, const Command& step, const Reply& answer);
  void end_commands(std::size_t at, std::uint32_t count);

  const std::uint32_t depth_;
  const std::uint32_t flush_one_in_;
  const std::uint32_t scripts_percent_;
  const std::uint32_t bursts_percent_;
  std::vector<Owner> owners_;  // by client; unused for rivals
  std::uint64_t values_ = 0;
};

}  // namespace ostraka::sim::internal
