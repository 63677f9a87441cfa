#include "txn/buffer/cross_shard.h"

#include "codec/types/collection.h"
#include "txn/buffer/cross_shard_run.h"

#include <utility>

namespace ostraka::txn {

bool has_several_keys(const codec::Operation& operation) {
  return codec::has_second_key(operation.code) ||
         (codec::has_key_list(operation.code) && !operation.value.empty());
}

void perform_apart(std::shared_ptr<Workspace> workspace, const codec::Operation& operation,
                   router::OnAnswer done) {
  using codec::OpCode;
  const auto run = std::make_shared<ApartRun>(std::move(workspace), operation, std::move(done));
  const OpCode code = operation.code;
  if (code == OpCode::rename || code == OpCode::copy) {
    transfer_apart(*run);
  } else if (code == OpCode::list_move) {
    move_item_apart(*run);
  } else if (code == OpCode::set_move) {
    move_member_apart(*run);
  } else if (code == OpCode::list_pop_any || code == OpCode::sorted_take) {
    take_from_first_apart(*run);
  } else if (code == OpCode::sorted_range_store) {
    store_range_apart(*run);
  } else if (codec::is_on_streams(code)) {
    read_streams_apart(*run);
  } else {
    combine_apart(*run);
  }
}

}  // namespace ostraka::txn
