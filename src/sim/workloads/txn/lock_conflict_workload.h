// Pipelines whose keys are claimed by the transactions of others: every reply is what it would be
// if the commands of the connection were done one after the other.
//
// Every second client is a rival: it appends nothing to two keys of the client before it, so it
// stages writes and changes no value. Threads: one.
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
                     std::uint32_t flush_one_in);

 private:
  struct Owner {
    std::uint32_t generation = 0;               // of its keys
    std::map<std::string, std::string> values;  // by the replies so far; absent is empty
    std::uint32_t open = 0;                     // commands of its pipeline, sent or not
    bool is_in_doubt = false;                   // a write may have been done, or not
  };

  void act(std::size_t at) override;
  void read_all(std::size_t at) override;

  [[nodiscard]] Key key_of(std::size_t owner, std::size_t place) const;
  void claim(std::size_t at);
  void trickle(std::size_t at, std::uint32_t left);
  void send_one(std::size_t at);
  // Each of `steps` is a GET, SET, APPEND or FLUSHDB; `reply` has a part for each, unless it is of
  // one command that sets them all.
  void on_reply(std::size_t at, const std::vector<Command>& steps, const Reply& reply);
  void follow(Owner& owner, const Command& step, const Reply& answer);
  void end_commands(std::size_t at, std::uint32_t count);

  const std::uint32_t depth_;
  const std::uint32_t flush_one_in_;
  std::vector<Owner> owners_;  // by client; those of rivals are not used
  std::uint64_t values_ = 0;
};

}  // namespace ostraka::sim::internal
