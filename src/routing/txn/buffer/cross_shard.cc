#include "routing/txn/buffer/cross_shard.h"

#include "codec/types/collection.h"
#include "routing/txn/buffer/cross_shard_run.h"

#include <utility>

namespace ostraka::txn {

bool has_several_keys(const codec::Operation& operation) {
  return codec::has_second_key(operation.code) ||
         (codec::has_key_list(operation.code) && !operation.value.empty());
}

void perform_cross_shard(std::shared_ptr<TxnBuffer> txn_buffer, const codec::Operation& operation,
                         router::OnAnswer done) {
  using codec::OpCode;
  const auto run =
      std::make_shared<CrossShardRun>(std::move(txn_buffer), operation, std::move(done));
  const OpCode code = operation.code;
  if (code == OpCode::rename || code == OpCode::copy) {
    transfer_cross_shard(*run);
  } else if (code == OpCode::list_move) {
    move_item_cross_shard(*run);
  } else if (code == OpCode::set_move) {
    move_member_cross_shard(*run);
  } else if (code == OpCode::list_pop_any || code == OpCode::sorted_take) {
    pop_first_cross_shard(*run);
  } else if (code == OpCode::sorted_range_store) {
    store_range_cross_shard(*run);
  } else if (codec::is_on_streams(code)) {
    read_streams_cross_shard(*run);
  } else {
    combine_cross_shard(*run);
  }
}

}  // namespace ostraka::txn
