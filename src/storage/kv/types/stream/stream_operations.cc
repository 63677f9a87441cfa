#include "storage/kv/types/stream/stream_operations.h"

#include "base/assert.h"
#include "storage/kv/types/stream/stream_entry_operations.h"
#include "storage/kv/types/stream/stream_group_operations.h"
#include "storage/kv/types/stream/stream_info.h"
#include "storage/kv/types/stream/stream_pending_operations.h"
#include "storage/kv/types/stream/stream_reads.h"

#include <algorithm>
#include <iterator>

namespace ostraka::kv {

using codec::OpCode;

namespace {

template <typename Subject,
          base::Status (Subject::*method)(const codec::Operation&, codec::ResultWriter&)>
base::Status run_on(StreamContext context, const codec::Operation& operation,
                    codec::ResultWriter& out) {
  Subject subject(context);
  return (subject.*method)(operation, out);
}

}  // namespace

base::Status StreamOperations::perform(const codec::Operation& operation, model::LogIndex index,
                                       codec::ResultWriter& out) {
  struct Row {
    OpCode code;
    base::Status (*perform)(StreamContext, const codec::Operation&, codec::ResultWriter&);
  };
  static constexpr Row kRows[] = {
      {OpCode::stream_add, &run_on<StreamEntryOperations, &StreamEntryOperations::add>},
      {OpCode::stream_read_group, &run_on<StreamReads, &StreamReads::read_group>},
      {OpCode::stream_acknowledge,
       &run_on<StreamGroupOperations, &StreamGroupOperations::acknowledge>},
      {OpCode::stream_read, &run_on<StreamReads, &StreamReads::read>},
      {OpCode::stream_peek, &run_on<StreamReads, &StreamReads::peek>},
      {OpCode::stream_awaited, &run_on<StreamReads, &StreamReads::awaited>},
      {OpCode::stream_range, &run_on<StreamEntryOperations, &StreamEntryOperations::range>},
      {OpCode::stream_remove, &run_on<StreamEntryOperations, &StreamEntryOperations::remove>},
      {OpCode::stream_trim, &run_on<StreamEntryOperations, &StreamEntryOperations::trim>},
      {OpCode::stream_claim, &run_on<StreamPendingOperations, &StreamPendingOperations::xclaim>},
      {OpCode::stream_claim_idle,
       &run_on<StreamPendingOperations, &StreamPendingOperations::claim_idle>},
      {OpCode::stream_pending, &run_on<StreamPendingOperations, &StreamPendingOperations::pending>},
      {OpCode::stream_refuse, &run_on<StreamEntryOperations, &StreamEntryOperations::refuse>},
      {OpCode::stream_set_id, &run_on<StreamEntryOperations, &StreamEntryOperations::set_id>},
      {OpCode::stream_info, &run_on<StreamInfo, &StreamInfo::info>},
      {OpCode::stream_groups, &run_on<StreamInfo, &StreamInfo::groups>},
      {OpCode::stream_consumers, &run_on<StreamInfo, &StreamInfo::consumers>},
      {OpCode::stream_group_create,
       &run_on<StreamGroupOperations, &StreamGroupOperations::create_group>},
      {OpCode::stream_group_set, &run_on<StreamGroupOperations, &StreamGroupOperations::set_group>},
      {OpCode::stream_group_remove,
       &run_on<StreamGroupOperations, &StreamGroupOperations::remove_group>},
      {OpCode::stream_consumer_create,
       &run_on<StreamGroupOperations, &StreamGroupOperations::create_consumer>},
      {OpCode::stream_consumer_remove,
       &run_on<StreamGroupOperations, &StreamGroupOperations::remove_consumer>},
  };
  const auto* const row = std::ranges::find(kRows, operation.code, &Row::code);
  OSTRAKA_ASSERT(row != std::end(kRows), "an operation on streams");
  return row->perform({.keys = keys_, .index = index}, operation, out);
}

}  // namespace ostraka::kv
