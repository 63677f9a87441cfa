// tests/process/etcd_snapshot_test.py exchanges the files with a real etcd.
#include "base/prng.h"
#include "codec/etcd/protobuf.h"
#include "codec/etcd/snapshot/snapshot_layout.h"
#include "codec/etcd/snapshot/snapshot_reader.h"
#include "codec/etcd/snapshot/snapshot_writer.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::etcd {
namespace {

using KeysByName = std::map<std::string, KeyValue>;

StoreStatus status_with(const std::vector<KeyValue>& kvs, std::int64_t revision) {
  StoreStatus status{.header = {.revision = revision}, .key_count = kvs.size(), .lease_count = 1};
  for (const KeyValue& kv : kvs) {
    status.live_bytes += kv.key.size() + kv.value.size();
  }
  return status;
}

std::string snapshot_of(const std::vector<KeyValue>& kvs, std::int64_t revision,
                        const LeaseTtls& leases = {}, const UsersAndRoles& auth = {}) {
  SnapshotWriter writer(status_with(kvs, revision), leases, auth);
  const std::uint64_t announced = writer.buffered() + writer.remaining();
  std::string file;
  for (const KeyValue& kv : kvs) {
    EXPECT_TRUE(writer.add(kv));
    file += writer.take();
  }
  for (bool is_complete = false; !is_complete; file += writer.take()) {
    is_complete = writer.finish().value();
    EXPECT_LT(writer.buffered(), std::size_t{4} << 20);
  }
  EXPECT_EQ(file.size(), announced);
  return file + writer.checksum();
}

KeysByName keys_in(const SnapshotReader& reader, std::uint64_t keys_in_memory) {
  KeysByName kvs;
  const auto add = [&kvs](const KeyValue& kv) {
    EXPECT_TRUE(kvs.emplace(kv.key, kv).second) << kv.key;
    return base::Status();
  };
  EXPECT_TRUE(reader.for_each_key(add, keys_in_memory).has_value());
  return kvs;
}

KeyValue key_at(std::string key, std::int64_t revision, std::string value = "v") {
  return {.key = std::move(key),
          .create_revision = revision,
          .mod_revision = revision,
          .version = 1,
          .value = std::move(value)};
}

std::string problem_of(base::ByteView file) {
  const auto reader = SnapshotReader::open(file);
  return reader.has_value() ? "" : reader.error().context;
}

// Each value fills a leaf, so these counts lie around the split of a branch.
TEST(EtcdSnapshot, KeepsTreesOfEverySize) {
  for (const int count : {0, 1, 2, 120, 121, 122, 123}) {
    std::vector<KeyValue> kvs;
    KeysByName expected;
    for (int i = 0; i < count; ++i) {
      kvs.push_back(key_at(std::to_string(i), 2 + (i / 3), std::string(66'000, 'v')));
      expected[kvs.back().key] = kvs.back();
    }
    std::string file = snapshot_of(kvs, 500);
    EXPECT_LT(file.size(), (kvs.size() * 73'000) + 100'000);
    file.resize(file.size() - 32);  // hashing it again would only take time
    const auto reader = SnapshotReader::open(file).value();
    EXPECT_TRUE(keys_in(reader, 50) == expected) << count;
    EXPECT_EQ(reader.revision(), 501);
  }
}

TEST(EtcdSnapshot, KeepsLeasesUsersAndRoles) {
  LeaseTtls leases;
  for (std::int64_t id = -3000; id < 3000; ++id) {
    leases[(2 * id) + 1] = 60;
  }
  UsersAndRoles auth{.is_enabled = true, .roles = {{"app", {{PermissionType::write, "a", "b"}}}}};
  for (int i = 1000; i < 1500; ++i) {
    auth.users.push_back({.name = std::to_string(i) + std::string(500, 'u'), .roles = {"app"}});
  }
  KeyValue orphan = key_at("its lease has ended", 2);
  orphan.lease = 8;
  const std::string file = snapshot_of({orphan}, 2, leases, auth);
  const auto reader = SnapshotReader::open(file).value();
  leases[8] = 1;
  EXPECT_TRUE(reader.has_checksum());
  EXPECT_EQ(reader.leases(), leases);
  EXPECT_TRUE(reader.auth() == auth);
}

TEST(EtcdSnapshot, ReadsTheLastVersionOfEachKey) {
  base::Prng prng(1);
  bolt::Writer pages({{}, {.entries = 2000, .bytes = 200'000, .longest_key = 18}});
  pages.end_bucket(backend::kMetaBucket);
  KeysByName model;
  for (std::int64_t revision = 2; revision < 2002; ++revision) {
    const KeyValue kv = key_at(std::to_string(prng.below(300)), revision);
    const std::string position = backend::encode_number(static_cast<std::uint64_t>(revision)) +
                                 '_' + backend::encode_number(0);
    if (prng.chance(1, 3)) {
      pages.add(position + backend::kTombstoneMark, encode(KeyValue{.key = kv.key}));
      model.erase(kv.key);
    } else {
      pages.add(position, encode(model[kv.key] = kv));
    }
  }
  pages.end_bucket(backend::kKeyBucket);
  while (pages.remaining() > 0) {
    ASSERT_TRUE(pages.finish().has_value());
  }
  const std::string file = pages.take();
  const auto reader = SnapshotReader::open(file).value();
  EXPECT_FALSE(reader.has_checksum());
  EXPECT_EQ(reader.revision(), 2001);
  EXPECT_TRUE(keys_in(reader, 1'000'000) == model);
  EXPECT_TRUE(keys_in(reader, 300) == model);
}

TEST(EtcdSnapshot, TheWriterRefusesKeysThatDifferFromTheStatus) {
  const std::vector<KeyValue> kvs{key_at("a", 5)};
  SnapshotWriter missing(status_with(kvs, 5), {}, {});
  EXPECT_FALSE(missing.add(key_at("a", 6)));
  EXPECT_EQ(missing.finish().error().code, base::ErrorCode::malformed);
  SnapshotWriter larger(status_with(kvs, 5), {}, {});
  EXPECT_TRUE(larger.add(key_at("a", 5, std::string(100'000, 'v'))));
  EXPECT_FALSE(larger.add(key_at("b", 4)));
  EXPECT_EQ(larger.finish().error().code, base::ErrorCode::too_large);
}

TEST(EtcdSnapshot, NamesWhatIsDamaged) {
  const std::string file = snapshot_of({key_at("key", 2, "value")}, 2);
  const std::string database = file.substr(0, file.size() - 32);
  const auto changed = [](std::string bytes, std::size_t at, char byte = 'X') {
    bytes[at] = byte;
    return bytes;
  };
  EXPECT_EQ(problem_of(file), "");
  EXPECT_EQ(problem_of(changed(file, file.find("value"))), "its SHA-256 checksum does not match");
  EXPECT_EQ(problem_of(file.substr(0, file.size() - 1)), "its SHA-256 checksum does not match");
  EXPECT_TRUE(problem_of(file.substr(0, 8192)).starts_with("it is truncated"));
  EXPECT_EQ(problem_of(changed(file, 40)), "a meta page is damaged or missing");
  EXPECT_EQ(problem_of(""), "a meta page is damaged or missing");
  EXPECT_TRUE(problem_of(changed(database, database.size() - 4096)).ends_with("a wrong header"));
  EXPECT_TRUE(problem_of(changed(database, database.rfind("key") + 1, 'f')).contains("not one of"));
  EXPECT_TRUE(problem_of(changed(database, database.find("value") - 5, 9)).contains("revisions"));
}

TEST(EtcdSnapshot, ACycleOfPagesEndsTheWalk) {
  std::string file = snapshot_of({}, 1);
  file.resize(file.size() - 32);
  std::string branch;
  base::Writer out(branch);
  const std::uint64_t root = (file.size() / 4096) - 1;
  out.u64(root);
  out.u64(0x10001);  // a branch with one element
  out.u64(0);
  out.u64(root);
  file.replace(root * 4096, branch.size(), branch);
  EXPECT_TRUE(problem_of(file).ends_with("has a wrong header"));
}

}  // namespace
}  // namespace ostraka::etcd
