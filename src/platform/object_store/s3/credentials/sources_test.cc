// The requests go to a script, and never to a network.
#include "platform/object_store/s3/credentials/sources.h"

#include "codec/time_text.h"
#include "platform/object_store/s3/credentials/shell_command.h"
#include "platform/object_store/s3/scripted_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ostraka::object_store {
namespace {

using ::testing::HasSubstr;

class CredentialSources : public ::testing::Test {
 protected:
  base::Result<CredentialSource> choose(const std::string& profile = "") {
    environment_.files["/h/.aws/config"] = "[default]\n" + profile;
    const S3Environment environment = environment_.get();
    return choose_credential_source(environment, read_profile(environment).value(), "eu-west-1");
  }
  // The keys and their end, or the error.
  std::string fetch(const base::Result<CredentialSource>& source) {
    ScriptedHttp http(script_);
    const auto keys = source.has_value() ? (*source)(http) : std::unexpected(source.error());
    if (!keys.has_value()) {
      last_error_ = keys.error().code;
      return keys.error().context;
    }
    return keys->access_key + " " + keys->secret_key + " " + keys->session_token +
           (keys->expires.has_value() ? " " + codec::time_text(*keys->expires) : "");
  }
  void reply(const std::string& body, int status = 200) {
    script_.replies.emplace_back(HttpReply{.status = status, .body = body});
  }
  std::string last_url() { return script_.requests.back().origin + script_.requests.back().path; }

  const std::string json_ = R"({"AccessKeyId":"id","SecretAccessKey":"secret","Token":"token",)"
                            R"("Expiration":"2027-01-04T10:00:00Z"})";
  const std::string expected_ = "id secret token 2027-01-04T10:00:00.000Z";
  const std::string keys_ = "aws_access_key_id=a\naws_secret_access_key=b\n";
  ScriptedEnvironment environment_;
  std::map<std::string, std::string>& variables_ = environment_.variables;
  HttpScript script_;
  base::ErrorCode last_error_ = base::ErrorCode::cancelled;
};

TEST_F(CredentialSources, KeysInAFileAreReadAgain) {
  const auto source = choose("aws_access_key_id=a\naws_secret_access_key=b\n");
  EXPECT_EQ(fetch(source), "a b  1970-01-01T00:02:00.000Z");
  environment_.files["/h/.aws/credentials"] =
      "[default]\naws_access_key_id=c\naws_secret_access_key=d\naws_session_token=t";
  EXPECT_THAT(fetch(source), ::testing::StartsWith("c d t"));
  environment_.files.clear();
  EXPECT_THAT(fetch(source), HasSubstr("no credentials from the AWS profile"));
}

TEST_F(CredentialSources, TheFirstConfiguredSourceIsTheOnlyOne) {
  variables_["OSTRAKA_STORE_INSTANCE_ROLE"] = "true";
  EXPECT_THAT(fetch(choose()), HasSubstr("from the instance metadata service"));
  variables_["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/v2";
  EXPECT_THAT(fetch(choose()), HasSubstr("from the container's endpoint"));
  std::string profile = "credential_process=p\n";
  EXPECT_THAT(fetch(choose(profile)), HasSubstr("from credential_process"));
  variables_["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
  variables_["AWS_ROLE_ARN"] = "role";
  EXPECT_THAT(fetch(choose(profile)), HasSubstr("from STS"));
  environment_.files["/h/.aws/credentials"] = "[default]\n" + keys_;
  EXPECT_THAT(fetch(choose(profile)), ::testing::StartsWith("a b"));
  EXPECT_EQ(script_.requests.size(), 2U);
}

TEST_F(CredentialSources, OtherRolesAndSingleSignOnAreRefused) {
  variables_["OSTRAKA_STORE_INSTANCE_ROLE"] = "true";
  for (const char* profile : {"role_arn=r\nsource_profile=p", "sso_session=s",
                              "role_arn=r\naws_access_key_id=a\naws_secret_access_key=b"}) {
    EXPECT_THAT(fetch(choose(profile)), HasSubstr("assumes a role or uses single sign-on"));
  }
}

TEST_F(CredentialSources, KeysAndTheirTokenComeFromOneFile) {
  using ::testing::StartsWith;
  std::string& file = environment_.files["/h/.aws/credentials"];
  file = "[default]\n" + keys_;
  EXPECT_THAT(fetch(choose("aws_session_token=old")), StartsWith("a b  "));
  file = "[default]\naws_session_token=old";
  EXPECT_THAT(fetch(choose(keys_)), StartsWith("a b  "));
  EXPECT_THAT(fetch(choose(keys_ + "aws_security_token=t")), StartsWith("a b t "));
  file = "[default]\naws_access_key_id=c";
  EXPECT_THAT(fetch(choose(keys_)), HasSubstr("secret key is missing"));
}

TEST_F(CredentialSources, ALoginIsNeverReplacedByAnotherIdentity) {
  variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.0.0.1:1/";
  EXPECT_THAT(fetch(choose("login_session=arn:aws:iam::1:user/u")), HasSubstr("'login_session'"));
  EXPECT_THAT(fetch(choose(keys_ + "login_session=s")), HasSubstr("'login_session'"));
  environment_.files["/h/.aws/credentials"] = "[default]\n" + keys_;
  EXPECT_THAT(fetch(choose("login_session=s")), ::testing::StartsWith("a b"));
  EXPECT_THAT(fetch(choose("sso_session=s\nsso_account_id=1")), HasSubstr("'sso_account_id'"));
  EXPECT_THAT(script_.requests, ::testing::IsEmpty());
}

TEST_F(CredentialSources, AProcessPrecedesTheKeysOfTheConfigFileAndMayTakeSeveralLines) {
  environment_.outputs["get 'a #b' --user=c"] =
      R"({"Version":1,"AccessKeyId":"id","SecretAccessKey":"secret"})";
  EXPECT_EQ(fetch(choose(keys_ + "sso_session=s\ncredential_process=get 'a #b'\n  --user=c\n")),
            "id secret ");
}

TEST_F(CredentialSources, TheStsEndpointFollowsTheProfile) {
  environment_.files["/token"] = "t";
  for (const auto& [profile, host] :
       {std::pair{"use_fips_endpoint=true", "sts-fips.eu-west-1.amazonaws.com"},
        {"use_dualstack_endpoint=true", "sts.eu-west-1.api.aws"},
        {"services=s\n[services s]\nsts=\n endpoint_url=http://127.0.0.1:1", "127.0.0.1:1"}}) {
    EXPECT_THAT(
        fetch(choose(std::string("role_arn=r\nweb_identity_token_file=/token\n") + profile)),
        HasSubstr(std::string("STS at ") + host));
  }
}

TEST_F(CredentialSources, AProcessPrintsVersion1OfTheFormat) {
  const auto source = choose("credential_process = get --password hunter2\n");
  std::string& output = environment_.outputs["get --password hunter2"];
  output = R"({"Version":1,"AccessKeyId":"id","SecretAccessKey":"secret","SessionToken":"token",)"
           R"("Expiration":"2027-01-04T11:00:00+01:00"})";
  EXPECT_EQ(fetch(source), expected_);
  output = R"({"Version":1,"AccessKeyId":"id","SecretAccessKey":"secret","Expiration":null})";
  EXPECT_EQ(fetch(source), "id secret ");
  for (const auto& [wrong, error] :
       {std::pair{R"({"Version":2,"AccessKeyId":"a","SecretAccessKey":"hunter2"})", "Version"},
        {R"({"Version":1,"SecretAccessKey":"hunter2"})", "is missing"},
        {R"({"Version":1,"AccessKeyId":"a\n","SecretAccessKey":"hunter2"})", "white space"},
        {R"({"Version":1,"AccessKeyId":"a","SecretAccessKey":"b","Expiration":9})", "not a time"},
        {"hunter2", "not a JSON object"}}) {
    output = wrong;
    EXPECT_THAT(fetch(source), AllOf(HasSubstr(error), Not(HasSubstr("hunter2"))));
    EXPECT_EQ(last_error_, base::ErrorCode::permission_denied);
  }
}

TEST_F(CredentialSources, AWebIdentityTokenIsReadForEachRequestToSts) {
  const auto source = choose("role_arn=arn:aws:iam::1:role/db\nweb_identity_token_file=/token\n");
  EXPECT_THAT(fetch(source), HasSubstr("/token is missing or empty"));
  environment_.files["/token"] =
      "\xef\xbb\xbf"
      "a.b+c\r\n";
  reply(
      "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
      "<SessionToken>token</SessionToken><SecretAccessKey>secret</SecretAccessKey>"
      "<Expiration>2027-01-04T10:00:00Z</Expiration><AccessKeyId>id</AccessKeyId></Credentials>"
      "</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>");
  EXPECT_EQ(fetch(source), expected_);
  EXPECT_EQ(last_url(), "https://sts.eu-west-1.amazonaws.com/");
  EXPECT_EQ(script_.last_body,
            "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fdb&"
            "RoleSessionName=ostraka&Version=2011-06-15&WebIdentityToken=a.b%2Bc");
  for (const auto& [code, error] :
       {std::pair<std::string, base::ErrorCode>{"AccessDenied", base::ErrorCode::permission_denied},
        {"IDPCommunicationError", base::ErrorCode::connection_closed}}) {
    reply("<ErrorResponse><Error><Code>" + code + "</Code></Error></ErrorResponse>", 400);
    EXPECT_THAT(fetch(source), HasSubstr(code));
    EXPECT_EQ(last_error_, error);
  }
}

TEST_F(CredentialSources, AContainersEndpointGetsTheTokenAndNoProxy) {
  variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://169.254.170.23/v1/credentials?a=b";
  variables_["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "overridden";
  variables_["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = "/token";
  environment_.files["/token"] = "Bearer x\n";
  reply(json_);
  EXPECT_EQ(fetch(choose()), expected_);
  EXPECT_EQ(last_url(), "http://169.254.170.23/v1/credentials?a=b");
  EXPECT_EQ(script_.requests.back().headers["authorization"], "Bearer x");
  EXPECT_TRUE(script_.requests.back().bypasses_proxy);

  variables_["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/v2/credentials/1";
  reply(R"({"code":"InvalidIdInRequest","message":"\u001b[2J"})", 400);
  EXPECT_THAT(fetch(choose()), ::testing::EndsWith("?[2J (InvalidIdInRequest)"));
  EXPECT_EQ(last_url(), "http://169.254.170.2/v2/credentials/1");
  environment_.files["/token"] = "x\r\nHost: y";
  EXPECT_THAT(fetch(choose()), HasSubstr("special characters"));
  variables_["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = ".example/";
  EXPECT_FALSE(choose().has_value());
}

TEST_F(CredentialSources, AContainersTokenLeavesTheHostOnlyWithTls) {
  std::string& url = variables_["AWS_CONTAINER_CREDENTIALS_FULL_URI"];
  for (const char* allowed : {"http://127.0.0.5:80/a", "http://localhost", "http://[::1]:1/",
                              "http://[fd00:ec2::23]/v1", "https://agent.example/a"}) {
    url = allowed;
    EXPECT_TRUE(choose().has_value()) << url;
  }
  for (const char* refused :
       {"http://agent.example/a", "http://127.0.0.1.example/", "localhost",
        "http://127.0.0.1@example/", "http://[::2]/", "http://localhost/ a"}) {
    url = refused;
    EXPECT_FALSE(choose().has_value()) << url;
  }
}

TEST_F(CredentialSources, TheMetadataServiceIsUsedOnlyIfItIsSelected) {
  variables_["AWS_EC2_METADATA_DISABLED"] = "false";
  EXPECT_THAT(fetch(choose()), HasSubstr("no S3 credentials"));
  variables_["OSTRAKA_STORE_INSTANCE_ROLE"] = "true";
  for (const std::string& body : {std::string("session"), std::string("db-role\n"), json_}) {
    reply(body);
  }
  EXPECT_EQ(fetch(choose()), expected_);
  EXPECT_EQ(script_.lines.front(), "PUT /latest/api/token?");
  EXPECT_EQ(last_url(), "http://169.254.169.254/latest/meta-data/iam/security-credentials/db-role");
  EXPECT_EQ(script_.requests.back().headers["x-aws-ec2-metadata-token"], "session");
  EXPECT_TRUE(script_.requests.back().bypasses_proxy);
  reply("", 403);
  EXPECT_THAT(fetch(choose("ec2_metadata_service_endpoint_mode=IPv6")), HasSubstr("status 403"));
  EXPECT_EQ(last_url(), "http://[fd00:ec2::254]/latest/api/token");
}

TEST(ShellCommand, ReturnsTheOutputOnlyOfASuccessWithinItsLimits) {
  const auto run = [](const char* command, std::int64_t limit_ms = 600'000) {
    const auto output = run_shell(command, base::Duration::milliseconds(limit_ms));
    return output.has_value() ? *output : output.error().context;
  };
  EXPECT_EQ(run("printf '%s' \"a b\"; cat"), "a b");
  EXPECT_EQ(run("head -c 65536 /dev/zero").size(), 65'536U);
  EXPECT_EQ(run("exec yes"), "the command wrote more than 64 KiB");
  EXPECT_EQ(run("echo keys; exit 3"), "the command exited with 3");
  EXPECT_EQ(run("kill -9 $$"), "the command died of signal 9");
  EXPECT_EQ(run("exec sleep 1000", 20), "the command did not end within 20ms");
}

}  // namespace
}  // namespace ostraka::object_store
