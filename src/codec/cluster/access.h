// The contents of the directory's access record: the cluster's users and its members' certificates.
// Format: docs/formats/access.md.
//
// Threads: pure functions. Decoding errors: malformed, format_unknown.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/directory.h"
#include "model/ids.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ostraka::codec {

// A certificate with which a member was connected.
struct MemberCertificate {
  model::NodeId node;
  std::string name;         // of the member
  std::string fingerprint;  // as port::Fingerprints
  bool is_revoked = false;  // the member was removed
  friend bool operator==(const MemberCertificate&, const MemberCertificate&) = default;
};

struct Access {
  std::uint64_t serial = 0;                                    // increases with each change
  std::map<std::string, std::string, std::less<>> users = {};  // name -> ACL rules
  std::vector<MemberCertificate> certificates = {};            // oldest first
  // User name -> the serial at its creation, which tells a recreated user from the deleted user.
  // Users from before cluster version 6 have none.
  std::map<std::string, std::uint64_t, std::less<>> generations = {};
  friend bool operator==(const Access&, const Access&) = default;
};

[[nodiscard]] std::string encode_access(const Access& access);
[[nodiscard]] base::Result<Access> decode_access(base::ByteView encoded);

// Empty if the directory has no such record.
[[nodiscard]] base::Result<Access> access_of(const model::Directory& directory);
// The record that stores a changed Access, with the next serial.
[[nodiscard]] model::AccessRecord next_access_record(Access changed);

}  // namespace ostraka::codec
