#include "cluster/admin/api/settings_requests.h"

#include "cluster/directory/settings_definition.h"
#include "cluster/json_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::admin {

std::string SettingsRequests::text_of(const model::Directory& directory) const {
  nlohmann::ordered_json view = cluster::view_of(directory.settings);
  view["shortcomings"] = nlohmann::ordered_json::array();
  const std::string& wanted = directory.settings.prefer_leader;
  if (!wanted.empty() &&
      std::ranges::none_of(context_.parts().store.members(), [&](const model::Member& member) {
        return model::has_label(model::labels_of(directory, member.id), wanted);
      })) {
    view["shortcomings"].push_back(fmt::format("no node has the label {}", wanted));
  }
  return cluster::to_text(view);
}

void SettingsRequests::show(const std::string& /*body*/, cluster::ReadDirectory now,
                            OnReply on_reply) {
  on_reply(text_of(now.directory));
}

void SettingsRequests::change(const std::string& body, cluster::ReadDirectory now,
                              OnReply on_reply) {
  if (context_.parts().store.find(model::kMetaShard)->cluster_version() <
      model::kClusterVersionZones) {
    on_reply(base::fail(base::ErrorCode::unsupported,
                        "cluster settings need cluster version 5: upgrade every node, and see "
                        "--raise-version-after"));
    return;
  }
  base::Result<model::SettingsRecord> altered =
      cluster::alter_settings(body, now.directory.settings);
  if (!altered.has_value()) {
    on_reply(std::unexpected(std::move(altered).error()));
    return;
  }
  now.directory.settings = *std::move(altered);
  cluster::DirectoryChange change;
  change.put(now.directory.settings);
  context_.write(change, now, text_of(now.directory), std::move(on_reply));
}

}  // namespace ostraka::admin
