#include "cluster/membership/member_certificates.h"

#include "cluster/membership/members.h"
#include "replication/replica/membership_target.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

const model::Member* member_with_id(const model::Configuration& configuration, model::NodeId node) {
  for (const auto* members :
       {&configuration.voters, &configuration.voters_outgoing, &configuration.learners}) {
    if (const auto at = std::ranges::find(*members, node, &model::Member::id);
        at != members->end()) {
      return &*at;
    }
  }
  return nullptr;
}

// Whether an admitted member has this name, and has not been seen with a certificate yet.
bool has_unseen_member(const Certificates& known, const std::string& name,
                       const model::Configuration& committed) {
  return std::ranges::any_of(all_members(committed), [&](const model::Member& member) {
    return member.name == name && !member.incarnation.is_none() &&
           std::ranges::count(known, member.id, &codec::MemberCertificate::node) == 0;
  });
}

// Identifiers are never reused. A node that lags does not know the newest members. After a removal
// the name stays free until its certificates are marked, so an unseen member is a replacement.
bool has_left(const Certificates& known, const codec::MemberCertificate& certificate,
              const model::Configuration& committed) {
  return certificate.is_revoked || (certificate.node < replica::next_node_id(committed) &&
                                    member_with_id(committed, certificate.node) == nullptr &&
                                    !has_unseen_member(known, certificate.name, committed));
}

bool is_in_use(const Certificates& known, const std::string& fingerprint,
               const model::Configuration& committed) {
  return std::ranges::any_of(known, [&](const codec::MemberCertificate& each) {
    return each.fingerprint == fingerprint && !has_left(known, each, committed);
  });
}

template <typename Predicate>
void drop_oldest_beyond(Certificates& known, std::size_t limit, const Predicate& counts) {
  while (static_cast<std::size_t>(std::ranges::count_if(known, counts)) > limit) {
    known.erase(std::ranges::find_if(known, counts));
  }
}

}  // namespace

bool is_revoked(const Certificates& known, const codec::MemberCertificate& certificate,
                const model::Configuration& committed) {
  return has_left(known, certificate, committed) &&
         !is_in_use(known, certificate.fingerprint, committed);
}

bool has_unmarked_revocation(const Certificates& known, const std::string& name,
                             const model::Configuration& committed) {
  return std::ranges::any_of(known, [&](const codec::MemberCertificate& each) {
    return each.name == name && !each.is_revoked && is_revoked(known, each, committed);
  });
}

std::string revocation_error(const Certificates& known, const model::Configuration& committed,
                             model::NodeId member, const port::Fingerprints& shown) {
  // Nodes that share a certificate must reach each other even if only a removed member was seen
  // with it, because without a quorum nobody could allow it again.
  if (shown.peer == shown.own) {
    return {};
  }
  // Likewise for a member that has been down since certificates were first recorded.
  const model::Member* const admitted = member_with_id(committed, member);
  if (admitted != nullptr && !admitted->incarnation.is_none() &&
      std::ranges::count(known, member, &codec::MemberCertificate::node) == 0) {
    return {};
  }
  const auto found = std::ranges::find(known, shown.peer, &codec::MemberCertificate::fingerprint);
  if (found == known.end() || !is_revoked(known, *found, committed)) {
    return {};
  }
  return fmt::format(
      "the certificate was revoked when {} was removed from the cluster: issue a new certificate, "
      "or run 'ostraka revocation delete {}'",
      found->name, found->name);
}

bool update_certificates(Certificates& known, std::span<const codec::MemberCertificate> connected,
                         const model::Configuration& committed) {
  Certificates next = known;
  for (const codec::MemberCertificate& seen : connected) {
    if (member_with_id(committed, seen.node) != nullptr && std::ranges::count(next, seen) == 0) {
      next.push_back(seen);
      drop_oldest_beyond(next, kCertificatesPerMemberMax,
                         [&seen](const auto& each) { return each.node == seen.node; });
    }
  }
  const Certificates all = next;
  std::erase_if(next, [&](const codec::MemberCertificate& each) {
    return has_left(all, each, committed) && is_in_use(all, each.fingerprint, committed);
  });
  for (codec::MemberCertificate& each : next) {
    each.is_revoked = has_left(all, each, committed);
  }
  drop_oldest_beyond(next, kRevokedCertificatesMax,
                     [](const auto& each) { return each.is_revoked; });
  const bool has_changed = next != known;
  known = std::move(next);
  return has_changed;
}

}  // namespace ostraka::cluster
