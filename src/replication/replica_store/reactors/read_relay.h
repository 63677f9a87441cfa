// Carries reads from the main reactor to the replicas of one other reactor, and their results back.
//
// A read has the same number on both reactors. The number is reused only after its result has
// returned, also if the read was cancelled.
//
// Threads: the public methods belong to the main reactor. Bounds: the callers limit the reads; a
// result that finds 64 MiB of results in transit is dropped, and the router repeats its read.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "replication/replica/read.h"
#include "replication/replica/replica.h"
#include "replication/replica_store/reactors/reactor_link.h"

#include <cstdint>
#include <deque>
#include <vector>

namespace ostraka::store {

class ReadRelay {
 public:
  explicit ReadRelay(ReactorLink& link) : link_(link) {}

  void send(model::ShardId shard, replica::Replica& replica, replica::Read& read);
  // Returns false if the read is not waiting here.
  bool cancel(const replica::Read& read);

 private:
  struct Caller {
    replica::Read* read = nullptr;  // null: free or cancelled
    model::ShardId shard;
  };
  // The replica's copy of a read.
  struct Copy final : replica::Read {
    Copy(ReactorLink& link, std::uint32_t read_number) : reactor(link), number(read_number) {}
    void complete(const base::Result<base::ByteView>& results) override;
    void on_cold() override;

    ReactorLink& reactor;
    const std::uint32_t number;
    replica::Replica* waits_at = nullptr;  // null: completed
  };

  [[nodiscard]] Copy& copy_of(std::uint32_t number);
  void finish(std::uint32_t number, replica::LogPosition applied,
              const base::Result<base::ByteView>& results);

  ReactorLink& link_;
  std::vector<Caller> callers_;  // by number
  std::vector<std::uint32_t> free_numbers_;
  alignas(kCacheLineBytes) std::deque<Copy> copies_;  // by number; of the replicas' reactor
};

}  // namespace ostraka::store
