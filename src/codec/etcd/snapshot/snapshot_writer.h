// Writes the file of `etcdctl snapshot save` as a stream: etcd's database, and then its SHA-256.
//
// The database has each key's current version, and starts one revision later with all history
// compacted. It lacks the deletions of its last revision, so no watch may start there.
// Threads: one.
#pragma once

#include "base/digest/sha256.h"
#include "base/result.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/snapshot/bolt_writer.h"
#include "codec/etcd/snapshot/snapshot_catalog.h"

#include <cstdint>
#include <string>

namespace ostraka::etcd {

class SnapshotWriter {
 public:
  // `status` describes the keys that will be added. The leases and the users may be newer.
  SnapshotWriter(const StoreStatus& status, LeaseTtls leases, const UsersAndRoles& auth);

  // Returns false, and adds nothing, unless the keys come in the order of `mod_revision`, up to the
  // revision of the status.
  [[nodiscard]] bool add(const KeyValue& kv);
  // After the last key, writes a bounded part of the rest. Returns whether the database is
  // complete. Errors: malformed or too_large, if the keys do not match the status.
  [[nodiscard]] base::Result<bool> finish();

  [[nodiscard]] std::size_t buffered() const { return pages_.buffered(); }
  // Removes the buffered part of the database.
  [[nodiscard]] std::string take();
  // The bytes of the database that follow the buffered part.
  [[nodiscard]] std::uint64_t remaining() const { return pages_.remaining(); }
  // The end of the file. Call it once, after the last take().
  [[nodiscard]] std::string checksum();

 private:
  enum class Stage : std::uint8_t { keys, leases, end };

  [[nodiscard]] std::string next_position(std::int64_t revision);
  void add_leases();

  bolt::Writer pages_;
  base::Sha256 digest_;
  LeaseTtls leases_;
  std::int64_t revision_;
  std::uint64_t keys_left_;
  std::int64_t last_revision_ = 0;
  std::uint64_t sequence_ = 0;  // within last_revision_
  Stage stage_ = Stage::keys;
};

}  // namespace ostraka::etcd
