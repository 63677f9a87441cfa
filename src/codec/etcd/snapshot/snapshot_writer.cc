#include "codec/etcd/snapshot/snapshot_writer.h"

#include "base/assert.h"
#include "codec/etcd/protobuf.h"
#include "codec/etcd/snapshot/snapshot_layout.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace ostraka::etcd {
namespace {

// Of a KeyValue: two lengths and four numbers, each with its tag.
constexpr std::uint64_t kKeyFramingMax = (2 * 5) + (3 * 10) + 11;
constexpr std::uint64_t kLeaseBytesMax = 8 + (2 * 11);
constexpr int kLeasesPerStep = 4096;
// etcd's tools expect them, and a restore fills them.
constexpr std::array<base::ByteView, 4> kEmptyBuckets{"alarm", "cluster", "members",
                                                      "members_removed"};

std::string position_of(std::int64_t revision, std::uint64_t sequence) {
  return backend::encode_number(static_cast<std::uint64_t>(revision)) + '_' +
         backend::encode_number(sequence);
}

template <typename Named>
bolt::BucketSize size_of_named(const std::vector<Named>& all) {
  bolt::BucketSize size{.entries = all.size()};
  for (const Named& each : all) {
    size.bytes += each.name.size() + encode(each).size();
    size.longest_key = std::max<std::uint64_t>(size.longest_key, each.name.size());
  }
  return size;
}

std::vector<bolt::BucketSize> bucket_sizes(const StoreStatus& status, const LeaseTtls& leases,
                                           const UsersAndRoles& auth) {
  const std::uint64_t keys = status.key_count + 1;
  const std::uint64_t lease_count = leases.size() + status.lease_count;
  // The buckets "auth" and "meta" take one page each, as an empty bucket does.
  std::vector<bolt::BucketSize> sizes(kEmptyBuckets.size() + 2);
  sizes.push_back(size_of_named(auth.users));
  sizes.push_back(size_of_named(auth.roles));
  sizes.push_back({.entries = keys,
                   .bytes = status.live_bytes + (keys * (backend::kPositionBytes + kKeyFramingMax)),
                   .longest_key = backend::kPositionBytes + 1});
  sizes.push_back(
      {.entries = lease_count, .bytes = lease_count * kLeaseBytesMax, .longest_key = 8});
  return sizes;
}

}  // namespace

SnapshotWriter::SnapshotWriter(const StoreStatus& status, LeaseTtls leases,
                               const UsersAndRoles& auth)
    : pages_(bucket_sizes(status, leases, auth)),
      leases_(std::move(leases)),
      revision_(status.header.revision),
      keys_left_(status.key_count) {
  for (const base::ByteView name : kEmptyBuckets) {
    pages_.end_bucket(name);
  }
  pages_.add(backend::kFinishedCompaction, position_of(revision_ + 1, 0));
  pages_.add(backend::kScheduledCompaction, position_of(revision_ + 1, 0));
  pages_.end_bucket(backend::kMetaBucket);
  pages_.add(backend::kAuthEnabled, std::string(1, auth.is_enabled ? '\1' : '\0'));
  pages_.add(backend::kAuthRevision, backend::encode_number(1));
  pages_.end_bucket(backend::kAuthBucket);
  for (const User& user : auth.users) {
    pages_.add(user.name, encode(user));
  }
  pages_.end_bucket(backend::kUserBucket);
  for (const Role& role : auth.roles) {
    pages_.add(role.name, encode(role));
  }
  pages_.end_bucket(backend::kRoleBucket);
}

std::string SnapshotWriter::next_position(std::int64_t revision) {
  sequence_ = std::exchange(last_revision_, revision) == revision ? sequence_ + 1 : 0;
  return position_of(revision, sequence_);
}

bool SnapshotWriter::add(const KeyValue& kv) {
  if (kv.mod_revision < last_revision_ || kv.mod_revision > revision_) {
    return false;
  }
  pages_.add(next_position(kv.mod_revision), encode(kv));
  --keys_left_;
  // The lease may have ended since the revision. Without its record, etcd would keep the key.
  if (kv.lease != 0) {
    leases_.try_emplace(kv.lease, 1);
  }
  return true;
}

// As unsigned numbers, negative IDs come last.
void SnapshotWriter::add_leases() {
  for (int i = 0; i < kLeasesPerStep && !leases_.empty(); ++i) {
    const auto positive = leases_.lower_bound(0);
    const auto lease = leases_.extract(positive != leases_.end() ? positive : leases_.begin());
    pages_.add(backend::encode_number(static_cast<std::uint64_t>(lease.key())),
               encode(LeaseRecord{.id = lease.key(), .granted_ttl = lease.mapped()}));
  }
}

base::Result<bool> SnapshotWriter::finish() {
  if (stage_ == Stage::keys) {
    if (keys_left_ != 0) {
      return base::fail(base::ErrorCode::malformed, "the number of keys differs from their count");
    }
    // etcdutl takes the revision from the last entry, for its status and for --bump-revision. This
    // entry deletes the empty key, which cannot exist.
    pages_.add(next_position(revision_) + backend::kTombstoneMark, {});
    pages_.end_bucket(backend::kKeyBucket);
    stage_ = Stage::leases;
  }
  if (stage_ == Stage::leases) {
    add_leases();
    if (!leases_.empty()) {
      return false;
    }
    pages_.end_bucket(backend::kLeaseBucket);
    stage_ = Stage::end;
  }
  OSTRAKA_TRY(pages_.finish());
  return pages_.remaining() == 0;
}

std::string SnapshotWriter::take() {
  std::string bytes = pages_.take();
  digest_.update(bytes);
  return bytes;
}

std::string SnapshotWriter::checksum() {
  OSTRAKA_ASSERT(remaining() == 0 && buffered() == 0, "the checksum covers the whole database");
  return std::string(base::as_bytes(digest_.finish()));
}

}  // namespace ostraka::etcd
