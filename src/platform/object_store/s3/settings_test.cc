#include "platform/object_store/s3/settings.h"

#include "platform/object_store/s3/scripted_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ostraka::object_store {
namespace {

class S3SettingsTest : public ::testing::Test {
 protected:
  S3SettingsTest() {
    variables_["AWS_ACCESS_KEY_ID"] = "id";
    variables_["AWS_SECRET_ACCESS_KEY"] = "secret";
  }
  base::Result<S3Settings> resolve(std::string_view url = "s3://bucket/a/b/") {
    return resolve_s3_settings(url, environment_.get());
  }
  S3Credentials keys() {
    HttpScript script;
    ScriptedHttp http(script);
    return resolve()->credentials(http).value();
  }
  std::string address(std::string_view url) {
    const S3Settings settings = resolve(url).value();
    return settings.scheme + "://" + settings.host + settings.base_path + "/" + settings.prefix;
  }
  std::string problem(std::string_view url = "s3://bucket") {
    const base::Result<S3Settings> settings = resolve(url);
    return settings.has_value() ? "none" : settings.error().context;
  }

  ScriptedEnvironment environment_;
  std::map<std::string, std::string>& variables_ = environment_.variables;
  std::map<std::string, std::string>& files_ = environment_.files;
};

TEST_F(S3SettingsTest, TheBucketIsInTheHostOnlyAtAwsAndWithoutADot) {
  EXPECT_EQ(address("s3://bucket/a/b/"), "https://bucket.s3.us-east-1.amazonaws.com/a/b/");
  variables_["AWS_REGION"] = "eu-west-1";
  EXPECT_EQ(address("s3://my.bucket"), "https://s3.eu-west-1.amazonaws.com/my.bucket/");
  variables_["AWS_ENDPOINT_URL"] = "http://127.0.0.1:9000/";
  EXPECT_EQ(address("s3://bucket/a"), "http://127.0.0.1:9000/bucket/a/");
  variables_["AWS_ENDPOINT_URL_S3"] = "https://store.example/s3";
  EXPECT_EQ(address("s3://bucket/"), "https://store.example/s3/bucket/");
}

TEST_F(S3SettingsTest, VariablesOverrideTheCredentialsFileWhichOverridesTheConfigFile) {
  files_["/h/.aws/credentials"] =
      "\xef\xbb\xbf# keys\r\n[default]\r\naws_access_key_id=wrong\r\n[work]\r\n"
      "  AWS_ACCESS_KEY_ID = from-file ; old\r\n  aws_secret_access_key = a/b+c=#d\r\n";
  files_["/h/.aws/config"] =
      "[profile work]\naws_access_key_id = from-config\ns3 =\n  region = nested\n"
      "region = eu-north-1\nmax_attempts = 3\n[work]\nendpoint_url = http://wrong\n";
  variables_["AWS_PROFILE"] = "work";
  EXPECT_EQ(keys().access_key, "id");
  variables_["AWS_ACCESS_KEY_ID"] = variables_["AWS_SECRET_ACCESS_KEY"] = "";
  const S3Settings settings = resolve().value();
  EXPECT_EQ(keys().access_key, "from-file");
  EXPECT_EQ(keys().secret_key, "a/b+c=#d");
  EXPECT_EQ(settings.host, "bucket.s3.eu-north-1.amazonaws.com");
  EXPECT_EQ(settings.attempts, 3);
}

TEST_F(S3SettingsTest, AKmsKeyImpliesItsMethodAndTablesHaveTheirOwnClass) {
  EXPECT_THAT(resolve()->encryption, ::testing::IsEmpty());
  variables_["OSTRAKA_STORE_KMS_KEY_ID"] = "alias/db";
  EXPECT_EQ(resolve()->encryption,
            (HttpHeaders{{"x-amz-server-side-encryption", "aws:kms"},
                         {"x-amz-server-side-encryption-aws-kms-key-id", "alias/db"}}));
  variables_["OSTRAKA_STORE_BACKUP_CLASS"] = "GLACIER_IR";
  EXPECT_EQ(resolve()->storage_class, "GLACIER_IR");
  EXPECT_EQ(resolve_s3_settings("s3://bucket", environment_.get(), StoreUse::tables)->storage_class,
            "");
  variables_["OSTRAKA_STORE_SSE"] = "AES256";
  EXPECT_THAT(problem(), ::testing::HasSubstr("needs OSTRAKA_STORE_SSE"));
}

TEST_F(S3SettingsTest, MistakesAreNamedWithoutSecrets) {
  using ::testing::HasSubstr;
  EXPECT_THAT(problem("s3://id:hunter2@bucket"),
              AllOf(HasSubstr("s3://BUCKET"), Not(HasSubstr("hunter2"))));
  EXPECT_THAT(problem("s3://bucket/a/../b"), HasSubstr("begins with a dot"));
  const auto valid = variables_;
  for (const auto& [name, value, text] :
       {std::tuple{"AWS_ENDPOINT_URL", "127.0.0.1:9000", "http://HOST"},
        {"AWS_ENDPOINT_URL", "http://user@host", "http://HOST"},
        {"AWS_SECRET_ACCESS_KEY", "", "no S3 credentials"},
        {"AWS_SESSION_TOKEN", "a\r\nHost: b", "white space"},
        {"AWS_REGION", "evil.example/", "region"},
        {"AWS_PROFILE", "typo", "no profile 'typo'"},
        {"OSTRAKA_STORE_SSE", "kms", "AES256, aws:kms or"},
        {"OSTRAKA_STORE_KMS_KEY_ID", "a\nb", "the ID, alias or ARN"},
        {"OSTRAKA_STORE_BACKUP_CLASS", "DEEP_ARCHIVE", "can be read at once"},
        {"AWS_MAX_ATTEMPTS", "0", "from 1 to 100"}}) {
    variables_[name] = value;
    EXPECT_THAT(problem(), HasSubstr(text)) << name;
    variables_ = valid;
  }
  variables_["AWS_ACCESS_KEY_ID"] = variables_["AWS_SECRET_ACCESS_KEY"] = "";
  files_["/h/.aws/config"] = "[default]\nrole_arn = r\nsso_session = s\ncredential_process = p\n";
  EXPECT_THAT(problem(), HasSubstr("no S3 credentials"));
  variables_ = valid;
  files_["/h/.aws/config"] = "[default]\nservices = own\n";
  EXPECT_THAT(problem(), HasSubstr("AWS_ENDPOINT_URL_S3"));
  files_["/h/.aws/credentials"] = "[default]\nhunter2\n";
  EXPECT_EQ(problem(), "/h/.aws/credentials: line 2: expected [PROFILE] or NAME = VALUE");
}

}  // namespace
}  // namespace ostraka::object_store
