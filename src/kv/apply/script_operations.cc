#include "kv/apply/script_operations.h"

#include "codec/types/collection.h"
#include "kv/apply/operations.h"

#include <vector>

namespace ostraka::kv {

using codec::Failure;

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
