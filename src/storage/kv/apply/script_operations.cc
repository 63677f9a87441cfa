#include "storage/kv/apply/script_operations.h"

#include "codec/types/collection.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/standby/admission.h"

#include <vector>

namespace ostraka::kv {

using codec::Failure;

namespace {

// The script's reply is already fixed, so its commands must not be refused one by one.
bool has_fenced_effect(const ShardState& state, base::ByteView effects) {
  codec::ListReader commands(effects);
  for (base::ByteView command; !state.standby_fence.is_open() && commands.next(command);) {
    codec::CommandReader reader(command);
    for (codec::Operation each; reader.next(each).value_or(false);) {
      if (standby_refusal(state.standby_fence.mode, each).has_value()) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace

base::Status ScriptOperations::replay(const Operation& operation, model::LogIndex index,
                                      Writer& out) {
  if ((operation.flags & codec::kScriptEnded) != 0) {
    out.failure(Failure::script_ended, operation.key);
    return {};
  }
  if (is_replaying_ || !codec::is_list(operation.value)) {
    out.failure(Failure::bad_arguments);
    return {};
  }
  if (has_fenced_effect(state_, operation.value)) {
    out.failure(Failure::read_only);
    return {};
  }
  is_replaying_ = true;
  codec::ListReader commands(operation.value);
  std::vector<Operation> decoded;
  std::string results;
  base::Result<bool> understood = true;
  for (base::ByteView command; understood.value_or(false) && commands.next(command);) {
    understood = decode_command(command, decoded);
    if (understood.value_or(false)) {
      results.clear();
      Writer dropped(results);
      const base::Status done = operations_.execute(decoded, index, dropped);
      understood =
          done.has_value() ? understood : base::Result<bool>(std::unexpected(done.error()));
    }
  }
  is_replaying_ = false;
  OSTRAKA_TRY(understood);
  if (*understood) {
    out.bytes(operation.key);
  } else {
    out.failure(Failure::bad_arguments);
  }
  return {};
}

}  // namespace ostraka::kv
