#include "cluster/standby/roles/forked_role.h"

#include "cluster/standby/roles/transitions.h"
#include "cluster/standby/sync/mode.h"

namespace ostraka::standby {

base::Result<model::StandbyRecord> forked_role(const model::Directory& directory) {
  const Progress unused;
  Draft draft{.directory = directory, .progress = unused, .record = {}};
  RoleRecord& record = draft.record;
  OSTRAKA_ASSIGN(record, decode_role_record(directory.standby));
  end_sync(record.pairing);
  record.pairing.peer_addresses.clear();
  record.state.step = SwitchoverStep::none;
  if (record.state.promotion.has_value()) {
    record.state.promotion->old_primary.clear();
  }
  if (record.is_paired() && record.role != model::ClusterRole::standby &&
      record.role != model::ClusterRole::promoting) {
    OSTRAKA_TRY(detach(draft, /*is_forced=*/true));
  }
  return encode(record);
}

}  // namespace ostraka::standby
