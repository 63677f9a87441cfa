// Tests of loading TLS credentials, and of the messages for invalid files.
#include "platform/tls/credentials.h"

#include "platform/tls/test_ca.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

namespace ostraka::tls {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// The error for invalid files, or an empty string for valid files.
std::string error_message(const Files& files) {
  const base::Result<Credentials> loaded = Credentials::load(files);
  return loaded.has_value() ? std::string() : loaded.error().context;
}

TEST(Credentials, TellWhomAndHowLongTheyAreFor) {
  TestCa authority("ca");
  const base::Result<Credentials> loaded = Credentials::load(
      authority.issue({.alternative_names = "DNS:n1,IP:10.0.0.7,IP:::1", .ends_in_seconds = 600}));
  ASSERT_TRUE(loaded.has_value()) << loaded.error().context;
  EXPECT_THAT(loaded->names(), ElementsAre("n1", "10.0.0.7", "::1"));
  const base::Result<Credentials> later =
      Credentials::load(authority.issue({.name = "later", .ends_in_seconds = 6000}));
  ASSERT_TRUE(later.has_value());
  const std::int64_t between =
      later->expires_at().as_milliseconds() - loaded->expires_at().as_milliseconds();
  EXPECT_NEAR(static_cast<double>(between), 5'400'000.0, 60'000.0);
}

TEST(Credentials, NameTheFileThatIsWrong) {
  TestCa authority("ca");
  const Files good = authority.issue();
  EXPECT_EQ(error_message(good), "");
  Files wrong = good;
  wrong.certificate.path = "/nowhere/node.crt";
  EXPECT_THAT(error_message(wrong), HasSubstr("--tls-cert-file /nowhere/node.crt: cannot be read"));
  wrong = good;
  wrong.certificate.path = good.key.path;
  EXPECT_THAT(error_message(wrong), HasSubstr("contains no PEM certificate"));
  wrong = good;
  wrong.key.path = good.certificate.path;
  EXPECT_THAT(error_message(wrong),
              AllOf(HasSubstr("--tls-key-file"), HasSubstr("contains no PEM private key")));
  wrong = good;
  wrong.key.path = authority.issue({.name = "other"}).key.path;
  EXPECT_THAT(error_message(wrong),
              HasSubstr("is not the key of the certificate in --tls-cert-file"));
  wrong = good;
  wrong.ca_certificates.path = good.key.path;
  EXPECT_THAT(error_message(wrong),
              AllOf(HasSubstr("--tls-ca-cert-file"), HasSubstr("contains no PEM certificate")));
}

TEST(Credentials, CountOnlyInTheirTime) {
  TestCa authority("ca");
  EXPECT_THAT(error_message(authority.issue({.ends_in_seconds = -60})),
              HasSubstr("the certificate expired on 2"));
  EXPECT_THAT(error_message(authority.issue({.begins_in_seconds = 600})),
              HasSubstr("is not valid before 2"));
}

TEST(Credentials, AFileThatIsHalfWrittenIsRefused) {
  TestCa authority("ca");
  const Files files = authority.issue();
  std::ifstream in(files.certificate.path);
  std::string text{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  ASSERT_GT(text.size(), 100U);
  for (const std::size_t kept :
       {std::size_t{0}, std::size_t{40}, text.size() / 2, text.size() - 30}) {
    std::ofstream(files.certificate.path, std::ios::trunc) << text.substr(0, kept);
    EXPECT_THAT(error_message(files), HasSubstr("--tls-cert-file")) << kept;
  }
}

}  // namespace
}  // namespace ostraka::tls
