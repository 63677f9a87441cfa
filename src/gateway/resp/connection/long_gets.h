// Streams the replies of GET commands whose strings are too long for one result.
//
// The shard answers such a GET with the string's length and identity (codec::LongString). When the
// earlier replies have been sent, an MVCC timestamp is chosen, and the string is read as of that
// timestamp in parts, as fast as the client takes them. No request is parsed meanwhile.
//
// Invariant: the reply is one version of the string, and no later command of the connection has
// affected it or seen an older version.
//
// Failures:
// - The key changes before the timestamp is chosen. If no command follows the GET, the newer value
//   is sent. Otherwise the reply is TRYAGAIN, because the later commands have already run.
// - A call fails before the first byte is sent: the reply is its error.
// - A leader changes, or the shard splits or merges: the part is read again.
// - A part cannot be read, or the old versions are gone: the client is disconnected, because a
//   reply that has begun cannot become an error.
// - The connection or the node ends: the retention lease expires.
//
// Design: docs/design/0042. Threads: the server's reactor.
#pragma once

#include "codec/txn/mvcc.h"
#include "codec/types/long_string.h"
#include "gateway/resp/connection/command_pipeline.h"
#include "gateway/resp/connection/connection_context.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

class LongGets {
 public:
  LongGets(const ConnectionContext& context, CommandPipeline& pipeline);

  // Returns false unless the slot is a GET whose reply must be streamed.
  [[nodiscard]] bool take(Slot& slot, base::ByteView results);
  [[nodiscard]] bool is_busy() const { return !waiting_.empty() || transfer_.has_value(); }

 private:
  using Results = base::Result<std::string>;

  struct Get {
    Slot* slot = nullptr;
    codec::LongString string;
  };
  struct Transfer {
    Slot* slot = nullptr;
    codec::Operation read;  // of the slot's command
    std::string lease_owner;
    codec::Timestamp timestamp = 0;  // 0 until it is chosen
    std::int64_t expiry_time_ms = 0;
  };

  port::Task<> serve_waiting();
  // These tasks work on `transfer_`, and do nothing more once the connection has closed.
  port::Task<> serve(Get get);
  // Returns false if the transfer has ended.
  port::Task<bool> choose_timestamp();
  port::Task<> send_string(std::uint64_t length);
  port::Task<Results> read_part(std::uint64_t offset);
  port::Task<> renew_lease();
  port::Task<Results> ask_as_of(const codec::Operation& read);
  port::Task<Results> ask_lease(std::int64_t duration_ms);
  // Releases the lease, and returns the transfer's slot.
  Slot& end_transfer();
  void answer(const base::Result<base::ByteView>& results);

  ServerContext& server_;
  ClientState& client_;
  ClientSocket& socket_;
  ConnectionHost& host_;
  CommandPipeline& pipeline_;
  std::vector<Get> waiting_;  // for earlier replies
  std::optional<Transfer> transfer_;
  port::TaskGroup lease_calls_{server_.executor};  // nothing waits for their results
  port::TaskGroup renewal_{server_.executor};
  port::TaskGroup serving_{server_.executor};
};

}  // namespace ostraka::gateway::resp
