// Tests the reading of secret files.
#include "node/server/secrets.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

namespace ostraka::server {
namespace {

class SecretsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = (std::filesystem::temp_directory_path() / "ostraka-XXXXXX").string();
    ASSERT_NE(::mkdtemp(pattern.data()), nullptr);
    folder_ = pattern;
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  // The password read from a file with this content, or the error text.
  [[nodiscard]] std::string password_of(const std::string& content) const {
    const std::string path = folder_ / "password";
    std::ofstream(path, std::ios::binary) << content;
    const base::Result<std::string> password = read_password("requirepass-file", path);
    return password.has_value() ? *password : password.error().context;
  }

  std::filesystem::path folder_;
};

TEST_F(SecretsTest, APasswordIsTheOneLineOfItsFile) {
  EXPECT_EQ(password_of("secret"), "secret");
  EXPECT_EQ(password_of("two words\n"), "two words");
  EXPECT_EQ(password_of("secret\r\n"), "secret");
  EXPECT_EQ(password_of("secret\r\n  \r\n"), "secret");
  EXPECT_EQ(password_of("\xEF\xBB\xBFsecret\n"), "secret");
  EXPECT_EQ(password_of(std::string("\xFF\xFEs\0e\0\n\0", 8)), "se");
}

TEST_F(SecretsTest, AFileThatHoldsNoPasswordIsRefusedByItsCause) {
  EXPECT_NE(password_of("").find("is empty"), std::string::npos);
  EXPECT_NE(password_of("a\nb\n").find("several lines"), std::string::npos);
  EXPECT_NE(password_of(std::string("s\0e\0", 4)).find("UTF-8"), std::string::npos);
  const auto missing = read_password("requirepass-file", folder_ / "missing");
  ASSERT_FALSE(missing.has_value());
  EXPECT_NE(missing.error().context.find("missing: cannot be read"), std::string::npos);
}

TEST_F(SecretsTest, WhiteSpaceAroundAPasswordCountsAndIsReported) {
  Settings settings;
  settings.requirepass_file = folder_ / "password";
  for (const std::string password : {"s3cret ", "s3cret\t", " s3cret", "s3cret\u00a0", "s3 cret"}) {
    std::ofstream(settings.requirepass_file) << password << "\r\n";
    const base::Result<Secrets> secrets = read_secrets(settings);
    ASSERT_TRUE(secrets.has_value());
    EXPECT_EQ(secrets->password, password);
    EXPECT_EQ(secrets->warnings.size(), password == "s3 cret" ? 0U : 1U) << password;
  }
}

TEST_F(SecretsTest, PasswordsForOtherClustersFollowTheSameRules) {
  Settings settings;
  settings.standby_login.password_file = folder_ / "standby";
  settings.lock_login.password_file = folder_ / "lock";
  std::ofstream(settings.standby_login.password_file) << "one\r\n";
  EXPECT_TRUE(read_secrets(settings).error().context.starts_with("--lock-password-file"));
  std::ofstream(settings.lock_login.password_file) << "two\n";
  const Secrets secrets = read_secrets(settings).value();
  EXPECT_EQ(secrets.standby_password, "one");
  EXPECT_EQ(secrets.lock_password, "two");
}

TEST_F(SecretsTest, SettingsNameTheFiles) {
  const std::string path = folder_ / "peers";
  std::ofstream(path) << "0123456789abcdef\n";
  Settings settings;
  settings.requirepass = "given";
  settings.peer_secret_file = path;
  const base::Result<Secrets> secrets = read_secrets(settings);
  ASSERT_TRUE(secrets.has_value()) << secrets.error().context;
  EXPECT_EQ(secrets->password, "given");
  EXPECT_EQ(secrets->peer, "0123456789abcdef");
  std::ofstream(path) << "short\n";
  EXPECT_FALSE(read_secrets(settings).has_value());
}

}  // namespace
}  // namespace ostraka::server
