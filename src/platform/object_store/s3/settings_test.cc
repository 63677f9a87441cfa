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
    const base::Result<S3Settings> found = resolve(url);
    return found.has_value()
               ? found->scheme + "://" + found->host + found->base_path + "/" + found->prefix
               : found.error().context;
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

TEST_F(S3SettingsTest, ProfilesAreSelectedAsByTheAwsCommandLine) {
  files_["/h/aws.ini"] =
      "[DEFAULT]\nmax_attempts = 3\n[default]\nregion = first\nendpoint_url = http://first\n"
      "[profile default]\nregion = last\n[profile \"my #1\"] ; mine\nregion: double\n"
      "[profile\t 'b c']\nregion : single\n[profile d\\ e]\nregion=escaped\n";
  for (const char* path : {"~/aws.ini", "$HOME/aws.ini", "${HOME}/aws.ini"}) {
    variables_["AWS_CONFIG_FILE"] = path;
    EXPECT_EQ(address("s3://bucket"), "https://bucket.s3.last.amazonaws.com/") << path;
  }
  variables_["AWS_CONFIG_FILE"] = "/h/aws.ini";
  for (const auto& [name, region] :
       {std::pair{"my #1", "double"}, {"b c", "single"}, {"d e", "escaped"}}) {
    variables_["AWS_DEFAULT_PROFILE"] = name;
    ASSERT_EQ(problem(), "none");
    EXPECT_EQ(resolve()->region, region);
    EXPECT_EQ(resolve()->attempts, 3);
  }
  variables_["AWS_PROFILE"] = "b c";
  EXPECT_EQ(resolve()->region, "single");
}

TEST_F(S3SettingsTest, TheEndpointMayBeNestedOrInASectionOfServices) {
  std::string& config = files_["/h/.aws/config"];
  config = "[default]\ns3 =\n  endpoint_url = http://nested:1\n";
  EXPECT_EQ(address("s3://bucket"), "http://nested:1/bucket/");
  config += "  addressing_style = virtual\nendpoint_url: http://all:2\n";
  EXPECT_EQ(address("s3://bucket"), "http://bucket.all:2/");
  config +=
      "services = own\n[services own]\nsts =\n  endpoint_url = http://sts\n"
      "s3 =\n  endpoint_url = http://s3\n";
  EXPECT_EQ(address("s3://bucket"), "http://bucket.s3/");
  variables_["AWS_ENDPOINT_URL"] = "http://127.0.0.1:3";
  variables_["AWS_USE_FIPS_ENDPOINT"] = "true";
  EXPECT_EQ(address("s3://bucket"), "http://127.0.0.1:3/bucket/");
  variables_["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"] = "True";
  EXPECT_EQ(address("s3://bucket"), "https://bucket.s3-fips.us-east-1.amazonaws.com/");
}

TEST_F(S3SettingsTest, TheHostAtAwsFollowsThePartitionAndTheVariant) {
  for (const auto& [profile, expected] :
       {std::pair{"region=eusc-de-east-1", "bucket.s3.eusc-de-east-1.amazonaws.eu/"},
        {"region=us-isob-east-1", "bucket.s3.us-isob-east-1.sc2s.sgov.gov/"},
        {"region=cn-north-1\nuse_dualstack_endpoint=true",
         "bucket.s3.dualstack.cn-north-1.amazonaws.com.cn/"},
        {"use_fips_endpoint=true\ns3=\n use_dualstack_endpoint=true",
         "bucket.s3-fips.dualstack.us-east-1.amazonaws.com/"},
        {"use_fips_endpoint=false", "bucket.s3.us-east-1.amazonaws.com/"},
        {"s3=\n use_accelerate_endpoint=true", "bucket.s3-accelerate.amazonaws.com/"},
        {"s3=\n addressing_style=path", "s3.us-east-1.amazonaws.com/bucket/"},
        {"region=cn-north-1\nuse_fips_endpoint=true", "use_fips_endpoint"},
        {"use_fips_endpoint=true\ns3=\n use_accelerate_endpoint=true", "use_accelerate_endpoint"},
        {"s3=\n addressing_style=host", "addressing_style"}}) {
    files_["/h/.aws/config"] = std::string("[default]\n") + profile;
    if (std::string_view(expected).ends_with('/')) {
      EXPECT_EQ(address("s3://bucket"), std::string("https://") + expected);
    } else {
      EXPECT_THAT(problem(), ::testing::HasSubstr(expected));
    }
  }
  files_.clear();
  // In a host name, it would be the bucket "old".
  EXPECT_EQ(address("s3://Old"), "https://s3.us-east-1.amazonaws.com/Old/");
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
        {"AWS_DEFAULT_PROFILE", "typo", "AWS_DEFAULT_PROFILE: there is no profile"},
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
  EXPECT_THAT(problem(), HasSubstr("no section [services own]"));
  files_["/h/.aws/credentials"] = "[default]\nhunter2\n";
  EXPECT_EQ(problem(), "/h/.aws/credentials: line 2: expected [PROFILE] or NAME = VALUE");
}

}  // namespace
}  // namespace ostraka::object_store
