// Administrative requests about users and revoked certificates.
#include "base/text/utf8.h"
#include "cluster/admin/api/handlers.h"
#include "cluster/json_text.h"
#include "cluster/membership/member_certificates.h"
#include "cluster/version_check.h"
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

cluster::DirectoryChange change_of_access(codec::Access access) {
  cluster::DirectoryChange change;
  change.put(codec::next_access_record(std::move(access)));
  // Uses the disk reserve: a full disk must not keep an operator from deleting a user.
  change.set_frees_space();
  return change;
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

Reply list_users(const RequestContext& /*context*/, const model::Directory& directory) {
  OSTRAKA_ASSIGN(const codec::Access access, codec::access_of(directory));
  Json users = Json::array();
  for (const auto& [name, rules] : access.users) {
    users.push_back(view_of_user(name, rules));
  }
  return cluster::to_text(Json{{"users", std::move(users)}});
}

Reply export_users(const RequestContext& /*context*/, const model::Directory& directory) {
  OSTRAKA_ASSIGN(const codec::Access access, codec::access_of(directory));
  std::string text;
  for (const auto& [name, rules] : access.users) {
    text += fmt::format("user {} {}\n", name, rules);
  }
  return cluster::to_text(Json{{"acl_file", text}});
}

Reply list_revocations(const RequestContext& context, const model::Directory& directory) {
  OSTRAKA_ASSIGN(const codec::Access access, codec::access_of(directory));
  const cluster::Certificates revoked = revoked_certificates(access, context.parts().store);
  return cluster::to_text(Json{{"revocations", view_of_revocations(revoked)}});
}

port::Task<Reply> change_users(RequestContext* context, std::string body,
                               cluster::ReadDirectory now) {
  OSTRAKA_CO_TRY(cluster::require_version(context->version(), model::kClusterVersionUsers,
                                          "replicated users need"));
  // An export is JSON, which could not carry other bytes.
  if (!base::is_utf8(body)) {
    co_return base::fail(base::ErrorCode::invalid_argument,
                         "names and rules of users must be UTF-8");
  }
  OSTRAKA_CO_ASSIGN(codec::Access access, codec::access_of(now.directory));
  const gateway::auth::UserRules before = access.users;
  OSTRAKA_CO_ASSIGN(
      const std::size_t deleted,
      gateway::auth::apply_changes(gateway::resp::command_catalog(), body, access.users));
  std::erase_if(access.generations,
                [&access](const auto& each) { return !access.users.contains(each.first); });
  for (const auto& [name, rules] : access.users) {
    // The default user exists before it is first stored.
    if (context->version() >= model::kClusterVersionPermissions && !before.contains(name) &&
        name != gateway::auth::kDefaultUser) {
      access.generations[name] = access.serial + 1;
    }
  }
  OSTRAKA_CO_TRY(co_await context->write(std::move(now), change_of_access(std::move(access))));
  co_return cluster::to_text(Json{{"deleted", deleted}});
}

port::Task<Reply> delete_revocation(RequestContext* context, std::string body,
                                    cluster::ReadDirectory now) {
  const std::string name = name_in(body);
  OSTRAKA_CO_ASSIGN(codec::Access access, codec::access_of(now.directory));
  cluster::Certificates allowed = revoked_certificates(access, context->parts().store);
  std::erase_if(allowed, [&name](const codec::MemberCertificate& each) {
    return each.name != name && each.fingerprint != name;
  });
  if (allowed.empty()) {
    co_return base::fail(
        base::ErrorCode::not_found,
        fmt::format("no revoked certificate has the member name or fingerprint '{}'", name));
  }
  std::erase_if(access.certificates, [&allowed](const codec::MemberCertificate& each) {
    return std::ranges::count(allowed, each.fingerprint, &codec::MemberCertificate::fingerprint) !=
           0;
  });
  OSTRAKA_CO_TRY(co_await context->write(std::move(now), change_of_access(std::move(access))));
  co_return cluster::to_text(Json{{"deleted", view_of_revocations(allowed)}});
}

}  // namespace ostraka::admin
