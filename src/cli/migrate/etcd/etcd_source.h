// Reads the keys, leases, users and roles of a running etcd. All keys are read at one revision.
// Leases and users have no history, so they are those of the moment.
//
// Threads: one. Errors: those of EtcdGateway.
#pragma once

#include "base/result.h"
#include "cli/migrate/etcd/etcd_gateway.h"
#include "codec/etcd/snapshot/snapshot_catalog.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace ostraka::migrate {

class EtcdSource {
 public:
  explicit EtcdSource(EtcdGateway& gateway) : gateway_(gateway) {}

  // Logs in, and chooses the revision.
  [[nodiscard]] base::Status open();
  [[nodiscard]] std::int64_t revision() const { return revision_; }
  [[nodiscard]] std::uint64_t key_count() const { return key_count_; }
  // Sets `kvs` to the next keys. Returns false with the last, after it has checked that no key is
  // missing.
  [[nodiscard]] base::Result<bool> next(std::vector<etcd::KeyValue>& kvs);

  [[nodiscard]] base::Result<etcd::ResponseHeader> current_header();
  [[nodiscard]] base::Result<std::uint64_t> count_keys(std::int64_t revision);
  // Each member lists the leases that it has applied, so a list may be incomplete.
  [[nodiscard]] base::Result<std::set<std::int64_t>> list_leases();
  // Asks the leader, and leaves out the leases that have ended.
  [[nodiscard]] base::Result<etcd::LeaseTtls> read_leases(const std::set<std::int64_t>& ids);
  // Whether the source has users, or hides them.
  [[nodiscard]] bool has_users();
  [[nodiscard]] base::Result<etcd::UsersAndRoles> read_users_and_roles();

 private:
  [[nodiscard]] base::Result<etcd::RangeResponse> count(std::int64_t revision);
  [[nodiscard]] base::Result<etcd::RangeResponse> read_page();

  EtcdGateway& gateway_;
  std::int64_t revision_ = 0;
  std::uint64_t key_count_ = 0;
  std::string next_key_ = std::string(kZeroByte);
  std::int64_t page_keys_ = 16;
  std::uint64_t given_keys_ = 0;
};

}  // namespace ostraka::migrate
