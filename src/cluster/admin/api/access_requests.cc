#include "cluster/admin/api/access_requests.h"

#include "base/text/utf8.h"
#include "cluster/json_text.h"
#include "cluster/membership/member_certificates.h"
#include "codec/cluster/access.h"
#include "gateway/auth/user_changes.h"
#include "gateway/resp/acl/command_catalog.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

// A viewer may list users, and could find weak passwords from their hashes.
Json view_of_user(const std::string& name, const std::string& stored) {
  std::vector<base::ByteView> rules = gateway::auth::permission_rules(stored);
  const bool is_on = std::erase(rules, "on") != 0;
  std::erase(rules, "off");
  Json role;
  if (std::erase(rules, "role=admin") != 0) {
    role = "admin";
  } else if (std::erase(rules, "role=viewer") != 0) {
    role = "viewer";
  }
  return {{"name", name},
          {"enabled", is_on},
          {"role", role},
          {"passwords",
           std::ranges::count_if(rules, [](base::ByteView rule) { return rule.starts_with('#'); })},
          {"rules", gateway::auth::without_passwords(rules)}};
}

base::Result<std::string> user_list_text(const model::Directory& directory) {
  OSTRAKA_ASSIGN(const codec::Access access, codec::access_of(directory));
  Json users = Json::array();
  for (const auto& [name, rules] : access.users) {
    users.push_back(view_of_user(name, rules));
  }
  return cluster::to_text(Json{{"users", std::move(users)}});
}

base::Result<std::string> user_export_text(const model::Directory& directory) {
  OSTRAKA_ASSIGN(const codec::Access access, codec::access_of(directory));
  std::string text;
  for (const auto& [name, rules] : access.users) {
    text += fmt::format("user {} {}\n", name, rules);
  }
  return cluster::to_text(Json{{"acl_file", text}});
}

cluster::Certificates revoked_certificates(const codec::Access& access, store::Store& store) {
  const auto committed = store.find(model::kMetaShard)->state_machine().configuration();
  cluster::Certificates revoked;
  for (const codec::MemberCertificate& each : access.certificates) {
    if (committed != nullptr && cluster::is_revoked(access.certificates, each, *committed)) {
      revoked.push_back(each);
    }
  }
  return revoked;
}

Json view_of_revocations(const cluster::Certificates& revoked) {
  Json list = Json::array();
  for (const codec::MemberCertificate& each : revoked) {
    list.push_back({{"name", each.name}, {"id", each.node.value()}, {"sha256", each.fingerprint}});
  }
  return list;
}

}  // namespace

struct AccessRequests::Change {
  codec::Access access;
  Json answer;
};

void AccessRequests::list_users(const std::string& /*body*/, cluster::ReadDirectory now,
                                OnReply on_reply) {
  on_reply(user_list_text(now.directory));
}

void AccessRequests::export_users(const std::string& /*body*/, cluster::ReadDirectory now,
                                  OnReply on_reply) {
  on_reply(user_export_text(now.directory));
}

void AccessRequests::change_users(const std::string& body, cluster::ReadDirectory now,
                                  OnReply on_reply) {
  commit(with_users_changed(body, now.directory), now, std::move(on_reply));
}

void AccessRequests::list_revocations(const std::string& /*body*/, cluster::ReadDirectory now,
                                      OnReply on_reply) {
  const base::Result<codec::Access> access = codec::access_of(now.directory);
  if (!access.has_value()) {
    on_reply(std::unexpected(access.error()));
    return;
  }
  on_reply(cluster::to_text(Json{{"revocations", view_of_revocations(revoked_certificates(
                                                     *access, context_.parts().store))}}));
}

void AccessRequests::delete_revocation(const std::string& body, cluster::ReadDirectory now,
                                       OnReply on_reply) {
  commit(without_revocation(name_in(body), now.directory), now, std::move(on_reply));
}

void AccessRequests::commit(base::Result<Change> changed, const cluster::ReadDirectory& now,
                            OnReply on_reply) {
  if (!changed.has_value()) {
    on_reply(std::unexpected(std::move(changed).error()));
    return;
  }
  cluster::DirectoryChange change;
  change.put(codec::next_access_record(std::move(changed->access)));
  // Uses the disk reserve: a full disk must not keep an operator from deleting a user.
  change.set_frees_space();
  context_.write(change, now, cluster::to_text(changed->answer), std::move(on_reply));
}

base::Result<AccessRequests::Change> AccessRequests::with_users_changed(
    const std::string& body, const model::Directory& directory) const {
  const model::ClusterVersion version =
      context_.parts().store.find(model::kMetaShard)->cluster_version();
  if (version < model::kClusterVersionUsers) {
    return base::fail(base::ErrorCode::unsupported,
                      "replicated users need cluster version 5: upgrade every node, and see "
                      "--raise-version-after");
  }
  // An export is JSON, which could not carry other bytes.
  if (!base::is_utf8(body)) {
    return base::fail(base::ErrorCode::invalid_argument, "names and rules of users must be UTF-8");
  }
  OSTRAKA_ASSIGN(codec::Access access, codec::access_of(directory));
  const gateway::auth::UserRules before = access.users;
  OSTRAKA_ASSIGN(
      const std::size_t deleted,
      gateway::auth::apply_changes(gateway::resp::command_catalog(), body, access.users));
  std::erase_if(access.generations,
                [&access](const auto& each) { return !access.users.contains(each.first); });
  for (const auto& [name, rules] : access.users) {
    // The default user exists before it is first stored.
    if (version >= model::kClusterVersionPermissions && !before.contains(name) &&
        name != gateway::auth::kDefaultUser) {
      access.generations[name] = access.serial + 1;
    }
  }
  return Change{.access = std::move(access), .answer = {{"deleted", deleted}}};
}

base::Result<AccessRequests::Change> AccessRequests::without_revocation(
    const std::string& name, const model::Directory& directory) const {
  OSTRAKA_ASSIGN(codec::Access access, codec::access_of(directory));
  cluster::Certificates allowed = revoked_certificates(access, context_.parts().store);
  std::erase_if(allowed, [&name](const codec::MemberCertificate& each) {
    return each.name != name && each.fingerprint != name;
  });
  if (allowed.empty()) {
    return base::fail(
        base::ErrorCode::not_found,
        fmt::format("no revoked certificate has the member name or fingerprint '{}'", name));
  }
  std::erase_if(access.certificates, [&allowed](const codec::MemberCertificate& each) {
    return std::ranges::count(allowed, each.fingerprint, &codec::MemberCertificate::fingerprint) !=
           0;
  });
  return Change{.access = std::move(access), .answer = {{"deleted", view_of_revocations(allowed)}}};
}

}  // namespace ostraka::admin
