#include "platform/tls/secrets.h"

#include <gtest/gtest.h>

namespace ostraka::tls {
namespace {

// Stored passwords depend on the exact function.
TEST(Secrets, HashesAsTheThirdVectorOfRfc7914) {
  EXPECT_EQ(secrets().hash_password("pleaseletmein", "SodiumChloride", 14).value(),
            "\x70\x23\xbd\xcb\x3a\xfd\x73\x48\x46\x1c\x06\xcd\x81\xfd\x38\xeb"
            "\xfd\xa8\xfb\xba\x90\x4f\x8e\x3e\xa9\xb5\x43\xf6\x54\x5d\xa1\xf2");
}

TEST(Secrets, RefusesACostAboveTheMemoryLimit) {
  EXPECT_FALSE(secrets().hash_password("password", "salt", 30).has_value());
}

TEST(Secrets, RandomBytesDoNotRepeat) {
  const std::string first = secrets().random_bytes(32).value();
  EXPECT_EQ(first.size(), 32U);
  EXPECT_NE(first, secrets().random_bytes(32).value());
}

}  // namespace
}  // namespace ostraka::tls
