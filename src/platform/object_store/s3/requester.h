// Signs and sends the requests of one S3 store, and repeats those that fail for a passing reason.
//
// Threads: any number at once; send() blocks.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "platform/object_store/s3/credentials/cache.h"
#include "platform/object_store/s3/http.h"
#include "platform/object_store/s3/settings.h"
#include "platform/object_store/s3/signature.h"
#include "platform/object_store/s3/xml.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::object_store {

using Sleep = std::function<void(base::Duration)>;

struct S3Request {
  const char* method = "GET";
  std::string key = {};  // without the store's prefix; empty: the bucket
  Query query = {};
  HttpHeaders headers = {};
  base::ByteView body = {};
  std::size_t object_bytes = 0;  // the most that a successful GET of an object returns
};

struct S3Reply {
  HttpReply http;
  std::optional<S3Error> error = {};  // none: success
};

// A concurrent request has interfered with a conditional write.
inline constexpr const char* kConditionalConflict = "ConditionalRequestConflict";

class S3Requester {
 public:
  S3Requester(S3Settings settings, std::unique_ptr<HttpClient> http, Sleep sleep, Clock now)
      : settings_(std::move(settings)),
        http_(std::move(http)),
        sleep_(std::move(sleep)),
        now_(std::move(now)) {}

  // Returns any reply that a retry would not change. Errors: those of port::ObjectStore.
  [[nodiscard]] base::Result<S3Reply> send(const S3Request& request) const;
  // The error for a reply that is not a success.
  [[nodiscard]] std::unexpected<base::Error> failure(const std::string& key,
                                                     const S3Reply& reply) const;
  void abort() const { http_->abort(); }
  [[nodiscard]] const S3Settings& settings() const { return settings_; }
  // Of the store if `key` is empty.
  [[nodiscard]] std::string url_of(const std::string& key) const;

 private:
  [[nodiscard]] HttpRequest prepare(const S3Request& request) const;
  // One attempt, and a second if the credentials were rejected and there are new ones.
  [[nodiscard]] base::Result<S3Reply> send_authenticated(HttpRequest& request) const;
  [[nodiscard]] base::Result<S3Reply> send_signed(HttpRequest& request,
                                                  const S3Credentials& credentials) const;

  const S3Settings settings_;
  const std::unique_ptr<HttpClient> http_;
  const Sleep sleep_;
  const Clock now_;
  mutable CredentialCache credentials_{[this] { return settings_.credentials(*http_); }, now_};
};

}  // namespace ostraka::object_store
