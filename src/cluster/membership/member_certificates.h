// The certificates of members, and their revocation when a member is removed. Design:
// docs/design/0050.
//
// A certificate counts as revoked from the moment that its member's removal is committed, so the
// removal needs no second step that could fail. A certificate that a current member uses is never
// revoked. A member that replaces a lost disk has the certificates of its predecessor until its own
// is recorded. Threads: pure functions.
#pragma once

#include "codec/cluster/access.h"
#include "model/membership.h"
#include "port/network.h"

#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace ostraka::cluster {

using Certificates = std::vector<codec::MemberCertificate>;

// A member's oldest certificate is forgotten beyond this number of renewals.
inline constexpr std::size_t kCertificatesPerMemberMax = 8;
// The oldest revocation is forgotten beyond this number.
inline constexpr std::size_t kRevokedCertificatesMax = 2000;

// `committed` is the meta shard's committed membership.
[[nodiscard]] bool is_revoked(const Certificates& known,
                              const codec::MemberCertificate& certificate,
                              const model::Configuration& committed);

// True from the removal of a member until update_certificates() has marked its certificates. No
// node may join under its name meanwhile, because it would be taken for a replacement.
[[nodiscard]] bool has_unmarked_revocation(const Certificates& known, const std::string& name,
                                           const model::Configuration& committed);

// As peer::Transport::RevocationCheck.
[[nodiscard]] std::string revocation_error(const Certificates& known,
                                           const model::Configuration& committed,
                                           model::NodeId member, const port::Fingerprints& shown);

// Adds the certificates that members are connected with, and marks those of removed members.
// Returns false if nothing has changed.
[[nodiscard]] bool update_certificates(Certificates& known,
                                       std::span<const codec::MemberCertificate> connected,
                                       const model::Configuration& committed);

}  // namespace ostraka::cluster
