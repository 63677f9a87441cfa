// Control messages come from another cluster. Any bytes must be refused, or survive a round trip.
// No accepted request may leave a record that cannot be read back.
#include "base/assert.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/roles/role_state.h"
#include "cluster/standby/roles/transitions.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;

void apply_in_role(const standby::ControlRequest& request, model::ClusterRole role) {
  const model::Directory directory;
  standby::Progress progress;
  standby::Draft draft{.directory = directory,
                       .progress = progress,
                       .record = {.role = role, .pairing = {.pair = request.pair}}};
  // A refusal is as good as a step.
  if (request.kind == standby::ControlKind::follow) {
    static_cast<void>(accept_standby(draft, request, /*is_restoring=*/false));
  } else if (request.kind == standby::ControlKind::handover) {
    static_cast<void>(accept_handover(draft, request, /*final_change=*/1));
  } else if (request.kind == standby::ControlKind::fence) {
    static_cast<void>(accept_fence(draft, request));
  }
  if (draft.update) {
    draft.update(progress);
  }
  OSTRAKA_ASSERT(standby::decode_role_record(encode(draft.record)) == draft.record,
                 "the record can be read back");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(data, data + size);
  if (const auto request = standby::decode_control_request(input); request.has_value()) {
    OSTRAKA_ASSERT(standby::decode_control_request(encode(*request)) == request, "a request");
    apply_in_role(*request, model::ClusterRole::primary);
    apply_in_role(*request, model::ClusterRole::demoting);
  }
  if (const auto reply = standby::decode_control_reply(input); reply.has_value()) {
    OSTRAKA_ASSERT(standby::decode_control_reply(encode(*reply)) == reply, "a reply");
  }
  for (const std::string& pairing : {input, encode(standby::Pairing{.role_state = input})}) {
    if (const auto record = standby::decode_role_record({.pairing = pairing}); record.has_value()) {
      OSTRAKA_ASSERT(standby::decode_role_record(encode(*record)) == record, "a record");
    }
  }
  return 0;
}
