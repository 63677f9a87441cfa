#include "cluster/standby/shards/close_timestamp.h"

#include "cluster/standby/parts.h"

#include <optional>
#include <utility>

namespace ostraka::standby {

port::Task<base::Status> close_timestamp(router::ClusterRouter* router,
                                         std::vector<model::KeyspaceId> parts,
                                         codec::Timestamp timestamp) {
  return router::ShardClient(*router).call_all(
      closing_broadcast(std::move(parts), timestamp, nullptr));
}

router::Broadcast closing_broadcast(std::vector<model::KeyspaceId> parts,
                                    codec::Timestamp timestamp, ChangeLogCheck check) {
  auto encode_step = [timestamp](model::KeyspaceId part, base::ByteView position) {
    return codec::CloseTimestampStep{
        .keyspace = address_of_part(part), .position = position, .timestamp = timestamp}
        .encode();
  };
  auto read_status = [check](model::KeyspaceId /*part*/,
                             base::ByteView results) -> base::Result<router::ShardReply> {
    const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(results);
    if (!status.has_value()) {
      return std::unexpected(codec::change_log_error_of(results).value_or(
          base::Error{base::ErrorCode::malformed, "the status of a shard's change log"}));
    }
    return router::ShardReply{.upper = status->upper,
                              .repeats_because = check == nullptr ? "" : check(*status)};
  };
  return {.keyspaces = std::move(parts), .encode = encode_step, .read = read_status};
}

}  // namespace ostraka::standby
