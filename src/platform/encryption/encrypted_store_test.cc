// Tests the objects of an encrypted store, and the creation and rotation of its keyring.
#include "platform/encryption/encrypted_store.h"

#include "base/prng.h"
#include "platform/encryption/store_keyring.h"
#include "platform/encryption/test_keys.h"
#include "platform/sim_ports/sim_object_store.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

namespace ostraka::encryption {
namespace {

using base::ErrorCode;

constexpr std::size_t kSegment = 8192;
constexpr std::size_t kSealed = kSegment + 48;

template <typename Value>
std::optional<ErrorCode> code_of(const base::Result<Value>& result) {
  return result.has_value() ? std::nullopt : std::optional(result.error().code);
}

struct Bucket {
  Bucket() { EXPECT_EQ(create_store_keyring(*stored, keys_named("a")), true); }

  // As a process that has just started.
  [[nodiscard]] std::shared_ptr<port::ObjectStore> open(const char* masters) const {
    return make_encrypted_store(stored, [masters] { return keys_named(masters); });
  }
  void put(const std::string& key, const std::string& data) const {
    ASSERT_TRUE(node->put(key, data, port::PutMode::replace).has_value());
  }
  [[nodiscard]] base::Result<bool> rotate(const char* masters) const {
    return rotate_store_keyring(*stored, keys_named(masters));
  }
  // Runs `other` once, before the request with this number from now on.
  void interleave(std::uint64_t request, std::function<void()> other) const {
    const std::uint64_t due = stored->requests() + request + 1;
    stored->faults().before_request = [this, due, other = std::move(other)](const auto&) {
      if (stored->requests() == due) {
        other();
      }
    };
  }

  std::shared_ptr<sim_ports::SimObjectStore> stored = std::make_shared<sim_ports::SimObjectStore>();
  std::shared_ptr<std::string> key_file = std::make_shared<std::string>("a");
  std::shared_ptr<port::ObjectStore> node =
      make_encrypted_store(stored, [file = key_file] { return keys_named(*file); });
};

TEST(EncryptedStore, RangesAndSizesAreThoseOfThePlaintext) {
  const Bucket bucket;
  base::Prng prng(1);
  const auto near_boundary = [&prng] { return prng.below(5) * kSegment + prng.below(3); };
  for (int round = 0; round < 60; ++round) {
    std::string data(std::max<std::size_t>(near_boundary(), 1) - 1, '\0');
    std::ranges::generate(data, [&prng] { return static_cast<char>(prng.next()); });
    bucket.put("table", data);
    EXPECT_EQ(port::list_objects(*bucket.node, ""), (port::ObjectSizes{{"table", data.size()}}));
    EXPECT_EQ(bucket.node->get("table", 0, SIZE_MAX), data);
    EXPECT_EQ(bucket.node->get("table", UINT64_MAX, SIZE_MAX), "");
    for (int read = 0; read < 30; ++read) {
      const std::size_t offset = std::max<std::size_t>(near_boundary(), 1) - 1;
      const std::size_t length = near_boundary() + 1;
      const std::uint64_t before = bucket.stored->requests();
      ASSERT_EQ(bucket.node->get("table", offset, length),
                data.substr(std::min(offset, data.size()), length));
      EXPECT_TRUE(offset > data.size() || bucket.stored->requests() == before + 1);
    }
  }
}

TEST(EncryptedStore, EveryChangedByteAndEveryCutIsDamage) {
  const Bucket bucket;
  bucket.put("table", std::string(kSegment + 10, 's'));
  std::string& object = bucket.stored->objects()["table"];
  const std::string intact = object;
  EXPECT_FALSE(intact.contains("ssssssss"));
  for (std::size_t at = 0; at < intact.size(); ++at) {
    object = intact;
    object[at] = static_cast<char>(~object[at]);
    ASSERT_EQ(code_of(bucket.node->get("table", 0, kSegment + 1)), ErrorCode::corruption) << at;
    object = intact.substr(0, at);
    ASSERT_EQ(code_of(bucket.node->get("table", 0, kSegment + 1)), ErrorCode::corruption) << at;
    ASSERT_EQ(code_of(bucket.node->get("table", kSegment, 1)), ErrorCode::corruption) << at;
  }
}

TEST(EncryptedStore, SwappedObjectsAndSegmentsAreDamage) {
  const Bucket bucket;
  auto& objects = bucket.stored->objects();
  const std::string data(3 * kSegment, 's');
  bucket.put("1/table", data);
  const std::string earlier = objects["1/table"];
  bucket.put("1/table", data);
  bucket.put("2/table", data);
  const std::string intact = objects["1/table"];
  for (const std::string& forged :
       {objects["2/table"], data, earlier.substr(0, kSealed) + intact.substr(kSealed),
        intact.substr(kSealed, kSealed) + intact.substr(0, kSealed) + intact.substr(2 * kSealed)}) {
    objects["1/table"] = forged;
    EXPECT_EQ(code_of(bucket.node->get("1/table", 0, data.size())), ErrorCode::corruption);
  }
}

TEST(EncryptedStore, AWrongKeyOrALostKeyringIsNotDamageAndStopsWrites) {
  const Bucket bucket;
  bucket.put("table", "secret");
  const auto check_refuses = [&bucket](port::ObjectStore& store) {
    const auto before = bucket.stored->objects();
    EXPECT_EQ(code_of(store.get("table", 0, 1)), ErrorCode::unauthenticated);
    EXPECT_EQ(code_of(store.put("new", "x", port::PutMode::replace)), ErrorCode::unauthenticated);
    EXPECT_FALSE(create_store_keyring(*bucket.stored, keys_named("b")).has_value());
    EXPECT_FALSE(bucket.rotate("b").has_value());
    EXPECT_EQ(bucket.stored->objects(), before);
  };
  check_refuses(*bucket.open("b"));
  const std::string keyring = list_store_keyrings(*bucket.stored)->front();
  bucket.stored->objects()[keyring] = "damaged";
  check_refuses(*bucket.open("a"));
  bucket.stored->objects().erase(keyring);
  check_refuses(*bucket.open("a"));
  EXPECT_FALSE(bucket.node->put("new", "x", port::PutMode::replace).has_value());
}

TEST(EncryptedStore, RunningNodesFollowARotationThatOldKeysCannot) {
  const Bucket bucket;
  bucket.put("old", "1");
  const auto leaked = bucket.stored->objects();
  const auto reader = bucket.open("ba");
  ASSERT_EQ(reader->get("old", 0, 9), "1");
  ASSERT_EQ(bucket.rotate("ba"), true);
  EXPECT_EQ(bucket.rotate("ba"), false);
  EXPECT_EQ(code_of(bucket.node->put("new", "2", port::PutMode::replace)),
            ErrorCode::unauthenticated);
  EXPECT_EQ(bucket.node->get("old", 0, 9), "1");
  *bucket.key_file = "b";
  bucket.put("new", "2");
  EXPECT_EQ(reader->get("new", 0, 9), "2");

  const std::string keyring = list_store_keyrings(*bucket.stored)->front();
  bucket.stored->objects().insert(leaked.begin(), leaked.end());
  EXPECT_EQ(bucket.open("b")->get("old", 0, 9), "1");  // as a copy that never deletes
  bucket.stored->objects().erase(keyring);
  EXPECT_FALSE(bucket.open("a")->get("new", 0, 9).has_value());
}

TEST(EncryptedStore, AnInterruptedRotationLosesNothingAndCanBeRepeated) {
  bool was_interrupted = true;
  for (std::uint64_t request = 0; was_interrupted; ++request) {
    const Bucket bucket;
    *bucket.key_file = "ba";
    bucket.put("before", "1");
    bucket.stored->faults().outage_from = bucket.stored->requests() + request;
    was_interrupted = !bucket.rotate("ba").has_value();
    bucket.stored->faults() = {};
    bucket.put("between", "2");
    ASSERT_TRUE(bucket.rotate("ba").has_value());
    EXPECT_EQ(list_store_keyrings(*bucket.stored)->size(), 1U);
    EXPECT_EQ(bucket.open("b")->get("before", 0, 9), "1");
    EXPECT_EQ(bucket.open("b")->get("between", 0, 9), "2");
  }
}

TEST(EncryptedStore, ConcurrentCreatorsAndRotationsKeepEachOthersKeys) {
  for (std::uint64_t request = 0; request < 3; ++request) {
    const Bucket bucket;
    bucket.stored->objects().clear();
    *bucket.key_file = "ba";
    bucket.interleave(request, [&bucket] {
      ASSERT_TRUE(create_store_keyring(*bucket.stored, keys_named("a")).has_value());
      bucket.put("first", "1");
    });
    std::ignore = create_store_keyring(*bucket.stored, keys_named("a"));
    bucket.put("second", "2");
    bucket.interleave(request, [&bucket] {
      ASSERT_EQ(bucket.rotate("ba"), true);
      bucket.put("third", "3");
    });
    ASSERT_TRUE(bucket.rotate("ba").has_value());
    const auto restarted = bucket.open("b");
    EXPECT_EQ(restarted->get("first", 0, 9), "1");
    EXPECT_EQ(restarted->get("second", 0, 9), "2");
    EXPECT_EQ(restarted->get("third", 0, 9), "3");
  }
}

}  // namespace
}  // namespace ostraka::encryption
