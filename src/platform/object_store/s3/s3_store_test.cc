// The S3 store against scripted replies, for the failures that a real service rarely shows.
#include "platform/object_store/s3/s3_store.h"

#include "platform/object_store/s3/scripted_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::object_store {
namespace {

HttpReply s3_error(int status, const std::string& code) {
  return {.status = status,
          .body = "<Error><Code>" + code + "</Code><Message>\x1b[2J why</Message></Error>"};
}

class S3StoreTest : public ::testing::Test {
 protected:
  base::ErrorCode error_of_get(const HttpReply& reply) {
    replies_ = {reply};
    const base::Result<std::string> got = store_->get("k", 2, 4);
    return got.has_value() ? base::ErrorCode::cancelled : got.error().code;
  }

  const base::Result<HttpReply> lost_ = base::fail(base::ErrorCode::connection_closed, "reset");
  const HttpReply begun_{.status = 200,
                         .body =
                             "<InitiateMultipartUploadResult><UploadId>u/1</UploadId>"
                             "</InitiateMultipartUploadResult>"};
  const HttpReply part_{.status = 200, .headers = {{"etag", "\"e\""}}};
  const HttpReply completed_{.status = 200, .body = "<CompleteMultipartUploadResponse/>"};
  std::unique_ptr<port::ObjectStore> open(S3Settings settings) {
    settings.bucket = "b";
    settings.prefix = "p/";
    settings.base_path = "/b";
    settings.credentials = [this](HttpClient&) { return credentials_; };
    return make_s3_store(
        std::move(settings), std::make_unique<ScriptedHttp>(script_),
        [this](base::Duration pause) { pauses_.push_back(pause); },
        [this] { return base::WallTime::from_milliseconds(now_ms_ += 1000); });
  }

  HttpScript script_;
  std::deque<base::Result<HttpReply>>& replies_ = script_.replies;
  std::vector<std::string>& sent_ = script_.lines;
  std::vector<base::Duration> pauses_;
  base::Result<S3Credentials> credentials_ =
      S3Credentials{.access_key = "first", .secret_key = "s", .session_token = "t"};
  std::int64_t now_ms_ = 0;
  std::unique_ptr<port::ObjectStore> store_ = open({.attempts = 4, .part_bytes = 8});
};

// The expected signatures are those of the examples in the S3 API reference.
TEST(S3Signature, MatchesThePublishedExamples) {
  const auto signature_of = [](HttpRequest request) {
    request.headers["host"] = "examplebucket.s3.amazonaws.com";
    request.headers["x-amz-content-sha256"] = sha256_hex("");
    for (const std::int64_t time : {1, 1'369'353'600}) {  // a retry signs again
      sign(request,
           {.access_key = "AKIAIOSFODNN7EXAMPLE",
            .secret_key = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"},
           "us-east-1", time);
    }
    const std::string& header = request.headers["authorization"];
    return header.substr(header.rfind('=') + 1);
  };
  EXPECT_EQ(
      signature_of({.method = "GET", .path = "/test.txt", .headers = {{"range", "bytes=0-9"}}}),
      "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_EQ(signature_of({.method = "GET",
                          .path = "/",
                          .query = encode_query({{"prefix", "J"}, {"max-keys", "2"}})}),
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
  EXPECT_EQ(md5_base64(""), "1B2M2Y8AsgTpgAmY7PhCfg==");
}

TEST_F(S3StoreTest, PassingFailuresAreRetriedWithGrowingPausesUpToTheLimit) {
  replies_ = {s3_error(503, "SlowDown"), lost_, s3_error(400, "BadDigest"), part_};
  EXPECT_EQ(store_->put("a b", "x", port::PutMode::replace), base::Status());
  EXPECT_THAT(sent_, ::testing::Each("PUT /b/p/a%20b?"));
  ASSERT_EQ(pauses_.size(), 3U);
  EXPECT_GT(pauses_[2], pauses_[0]);
  EXPECT_EQ(store_->remove("k").error().code, base::ErrorCode::deadline_exceeded);
  EXPECT_EQ(sent_.size(), 8U);
}

TEST_F(S3StoreTest, ARejectedRequestIsRepeatedOnceWithNewCredentials) {
  store_ = open({.attempts = 1});
  replies_ = {part_};
  ASSERT_EQ(store_->remove("k"), base::Status());
  for (const HttpReply& rejection :
       {s3_error(400, "ExpiredToken"), s3_error(403, "InvalidAccessKeyId")}) {
    credentials_ = {.access_key = std::to_string(rejection.status), .secret_key = "s"};
    replies_ = {rejection, part_};
    EXPECT_EQ(store_->remove("k"), base::Status());
    const HttpHeaders& headers = script_.requests.back().headers;
    EXPECT_THAT(headers.at("authorization"), ::testing::HasSubstr("=" + credentials_->access_key));
    EXPECT_FALSE(headers.contains("x-amz-security-token"));
  }
  replies_ = {s3_error(403, "AccessDenied"), part_};
  EXPECT_EQ(store_->remove("k").error().code, base::ErrorCode::permission_denied);
  EXPECT_EQ(replies_.size(), 1U) << "the same keys are not tried again";
}

TEST_F(S3StoreTest, AnOutageOfTheCredentialSourceIsAnOutageOfTheStore) {
  replies_ = {part_, s3_error(400, "ExpiredToken")};
  ASSERT_EQ(store_->remove("k"), base::Status());
  credentials_ = base::fail(base::ErrorCode::permission_denied, "no role");
  EXPECT_EQ(store_->remove("k").error(),
            (base::Error{base::ErrorCode::permission_denied,
                         "s3://b/p/k: ?[2J why (ExpiredToken); no role"}));
  credentials_ = base::fail(base::ErrorCode::connection_closed, "STS is down");
  const base::Error error = open({.attempts = 3})->remove("k").error();
  EXPECT_EQ(error.code, base::ErrorCode::deadline_exceeded);
  EXPECT_THAT(error.context, ::testing::EndsWith("STS is down"));
}

TEST_F(S3StoreTest, OnlyTheFirstRequestOfAnUploadHasTheEncryptionAndTheClass) {
  constexpr std::size_t kLarge = std::size_t{128} << 10;
  store_ = open({.encryption = {{"x-amz-server-side-encryption", "AES256"}},
                 .storage_class = "STANDARD_IA",
                 .part_bytes = kLarge});
  replies_ = {part_, part_, begun_, part_, part_, completed_};
  for (const std::size_t bytes : {kLarge - 1, kLarge, kLarge + 1}) {
    EXPECT_EQ(store_->put("k", std::string(bytes, 'x'), port::PutMode::replace), base::Status());
  }
  std::vector<std::string> attributes;
  attributes.reserve(script_.requests.size());
  for (HttpRequest& request : script_.requests) {
    attributes.push_back(request.headers["x-amz-server-side-encryption"] +
                         request.headers["x-amz-storage-class"]);
  }
  EXPECT_THAT(attributes, ::testing::ElementsAre("AES256", "AES256STANDARD_IA", "AES256STANDARD_IA",
                                                 "", "", ""));
}

TEST_F(S3StoreTest, OnlyNoSuchKeyMeansThatAnObjectIsMissing) {
  EXPECT_EQ(error_of_get(s3_error(404, "NoSuchKey")), base::ErrorCode::not_found);
  EXPECT_EQ(error_of_get(s3_error(404, "NoSuchBucket")), base::ErrorCode::invalid_argument);
  EXPECT_EQ(error_of_get({.status = 404, .body = "<html/>"}), base::ErrorCode::io_error);
  replies_ = {s3_error(403, "AccessDenied")};
  EXPECT_EQ(store_->remove("k").error(), (base::Error{base::ErrorCode::permission_denied,
                                                      "s3://b/p/k: ?[2J why (AccessDenied)"}));
  replies_ = {HttpReply{.status = 301, .headers = {{"x-amz-bucket-region", "eu-west-1"}}}};
  EXPECT_THAT(store_->list("", "").error().context, ::testing::HasSubstr("AWS_REGION=eu-west-1"));
  EXPECT_THAT(pauses_, ::testing::IsEmpty());
}

TEST_F(S3StoreTest, AnotherRangeThanTheRequestedOneIsAnError) {
  for (const char* range : {"bytes 0-1/9", "bytes 2-3/9", ""}) {
    EXPECT_EQ(error_of_get({.status = 206, .headers = {{"content-range", range}}, .body = "23"}),
              base::ErrorCode::io_error);
  }
  replies_ = {HttpReply{.status = 200, .body = "0123456789"}};
  EXPECT_EQ(store_->get("k", 2, 4), "2345");
}

TEST_F(S3StoreTest, ACreationWhoseReplyWasLostSucceedsOnlyIfTheObjectIsItsOwn) {
  const HttpReply exists = s3_error(412, "PreconditionFailed");
  replies_ = {lost_, exists, HttpReply{.status = 200, .body = "mine"}};
  EXPECT_EQ(store_->put("k", "mine", port::PutMode::create_new), base::Status());
  replies_ = {lost_, exists, HttpReply{.status = 200, .body = "mine too"}};
  EXPECT_EQ(store_->put("k", "mine", port::PutMode::create_new).error().code,
            base::ErrorCode::already_exists);
}

TEST_F(S3StoreTest, AnErrorInsideASuccessfulCompletionIsRetriedOrAbortsTheUpload) {
  replies_ = {begun_, part_, part_, s3_error(200, "InternalError"),
              HttpReply{.status = 200, .body = "\n <CompleteMultipartUploadResult/>"}};
  EXPECT_EQ(store_->put("k", "012345678", port::PutMode::create_new), base::Status());
  EXPECT_THAT(sent_, ::testing::ElementsAre(
                         "POST /b/p/k?uploads=", "PUT /b/p/k?partNumber=1&uploadId=u%2F1",
                         "PUT /b/p/k?partNumber=2&uploadId=u%2F1",
                         "POST /b/p/k?uploadId=u%2F1 if new", "POST /b/p/k?uploadId=u%2F1 if new"));
  replies_ = {begun_, part_, part_, s3_error(200, "InvalidPart"), part_};
  EXPECT_FALSE(store_->put("k", "012345678", port::PutMode::replace).has_value());
  EXPECT_EQ(sent_.back(), "DELETE /b/p/k?uploadId=u%2F1");
}

TEST_F(S3StoreTest, AListingFollowsEmptyPagesAndIsNeverCutShort) {
  const auto page = [](const std::string& inside) {
    return HttpReply{.status = 200, .body = "<ListBucketResult>" + inside + "</ListBucketResult>"};
  };
  const HttpReply empty =
      page("<IsTruncated>true</IsTruncated><NextContinuationToken>t=</NextContinuationToken>");
  replies_ = {empty, page("<IsTruncated>false</IsTruncated>"
                          "<Contents><Key>p/a&amp;b</Key><Size>7</Size></Contents>"
                          "<Contents><Key>p/folder/</Key><Size>0</Size></Contents>")};
  EXPECT_EQ(port::list_objects(*store_, ""), (port::ObjectSizes{{"a&b", 7}}));
  EXPECT_EQ(sent_.back(), "GET /b?continuation-token=t%3D&list-type=2&prefix=p%2F");
  for (const HttpReply& broken : {page("<IsTruncated>true</IsTruncated>"), page(""), empty,
                                  HttpReply{.status = 200, .body = "<html/>"}}) {
    replies_ = {empty, broken};
    EXPECT_EQ(port::list_objects(*store_, "").error().code, base::ErrorCode::io_error);
  }
}

TEST_F(S3StoreTest, APartWithTheStatus200IsNotTakenForTheWholeObject) {
  const auto ranged = [](const char* range, const char* body) {
    return HttpReply{.status = 200, .headers = {{"content-range", range}}, .body = body};
  };
  replies_ = {ranged("bytes 2-5/10", "2345"), ranged("bytes 0-9/10", "0123456789")};
  EXPECT_EQ(store_->get("k", 2, 4), "2345");
  EXPECT_EQ(store_->get("k", 2, 4), "2345");
  EXPECT_EQ(error_of_get(ranged("bytes 0-3/10", "0123")), base::ErrorCode::io_error);
}

TEST_F(S3StoreTest, ACreationThatWasResentWithoutNoticeSucceeds) {
  replies_ = {s3_error(412, "PreconditionFailed"), HttpReply{.status = 200, .body = "mine"}};
  EXPECT_EQ(store_->put("k", "mine", port::PutMode::create_new), base::Status());
  const HttpReply stored{.status = 200, .body = "012345678"};
  replies_ = {begun_, part_, part_, s3_error(404, "NoSuchUpload"), stored, stored};
  EXPECT_EQ(store_->put("k", stored.body, port::PutMode::create_new), base::Status());
}

TEST_F(S3StoreTest, AConflictAtTheEndOfAnUploadBeginsANewUpload) {
  replies_ = {begun_,
              part_,
              part_,
              s3_error(409, "ConditionalRequestConflict"),
              s3_error(404, "NoSuchKey"),
              part_,
              begun_,
              part_,
              part_,
              completed_};
  EXPECT_EQ(store_->put("k", "012345678", port::PutMode::create_new), base::Status());
  EXPECT_THAT(sent_, ::testing::Contains("POST /b/p/k?uploads=").Times(2));
}

TEST_F(S3StoreTest, ThrottlingAndACompletionWithoutAResultAreRetried) {
  for (const HttpReply& passing : {s3_error(400, "Throttling"), s3_error(409, "OperationAborted"),
                                   HttpReply{.status = 509}, HttpReply{.status = 200}}) {
    replies_ = {begun_, part_, part_, passing, completed_};
    EXPECT_EQ(store_->put("k", "012345678", port::PutMode::replace), base::Status());
    EXPECT_THAT(replies_, ::testing::IsEmpty());
  }
}

}  // namespace
}  // namespace ostraka::object_store
