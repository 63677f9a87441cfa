// Reads the file of `etcdctl snapshot save`, or a copy of etcd's member/snap/db.
//
// Errors: malformed, with what is wrong. Threads: constant after open().
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/etcd/messages.h"
#include "codec/etcd/snapshot/bolt_reader.h"
#include "codec/etcd/snapshot/snapshot_catalog.h"

#include <cstdint>
#include <functional>

namespace ostraka::etcd {

class SnapshotReader {
 public:
  // Checks the whole file, which must outlive the reader.
  [[nodiscard]] static base::Result<SnapshotReader> open(base::ByteView file);

  // Visits the current version of each key once, in no particular order, until the first error. It
  // remembers about `keys_in_memory` keys, and reads the history several times if it has more.
  [[nodiscard]] base::Status for_each_key(const std::function<base::Status(KeyValue)>& visit,
                                          std::uint64_t keys_in_memory = 1'000'000) const;

  [[nodiscard]] bool has_checksum() const { return has_checksum_; }
  [[nodiscard]] std::int64_t revision() const { return revision_; }
  [[nodiscard]] std::uint64_t term() const { return term_; }  // 0 before etcd 3.5
  // A key may name a lease that is absent, because it has ended.
  [[nodiscard]] const LeaseTtls& leases() const { return leases_; }
  [[nodiscard]] const UsersAndRoles& auth() const { return auth_; }

 private:
  [[nodiscard]] base::Status check_history();
  [[nodiscard]] base::Status read_settings();
  [[nodiscard]] base::Status read_leases();
  [[nodiscard]] base::Status read_users_and_roles();

  bolt::Reader database_;
  bool has_checksum_ = false;
  std::int64_t revision_ = 1;
  std::uint64_t term_ = 0;
  std::uint64_t changes_ = 0;  // the entries of the history
  LeaseTtls leases_;
  UsersAndRoles auth_;
};

}  // namespace ostraka::etcd
