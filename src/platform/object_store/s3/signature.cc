#include "platform/object_store/s3/signature.h"

#include "base/assert.h"
#include "base/text/base64.h"
#include "base/text/hex.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <ctime>

namespace ostraka::object_store {
namespace {

using Digest = std::array<unsigned char, EVP_MAX_MD_SIZE>;

std::string percent_encoded(std::string_view text, std::string_view kept) {
  std::string out;
  for (const char c : text) {
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
        kept.contains(c)) {
      out += c;
    } else {
      out += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return out;
}

std::string hmac_sha256(base::ByteView key, base::ByteView text) {
  Digest digest{};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(), &size);
  OSTRAKA_ASSERT(size > 0, "OpenSSL has HMAC-SHA-256");
  return {digest.begin(), digest.begin() + size};
}

}  // namespace

std::string encode_path(std::string_view path) { return percent_encoded(path, "-._~/"); }

// Our parameter names need no encoding, so the map has the order that the signature requires.
std::string encode_query(const Query& query) {
  std::string out;
  for (const auto& [name, value] : query) {
    out += fmt::format("{}{}={}", out.empty() ? "" : "&", name, percent_encoded(value, "-._~"));
  }
  return out;
}

std::string sha256_hex(base::ByteView bytes) {
  Digest digest{};
  unsigned size = 0;
  EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, EVP_sha256(), nullptr);
  OSTRAKA_ASSERT(size > 0, "OpenSSL has SHA-256");
  return base::to_hex(std::string(digest.begin(), digest.begin() + size));
}

std::string md5_base64(base::ByteView bytes) {
  Digest digest{};
  unsigned size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, EVP_md5(), nullptr) != 1) {
    return {};
  }
  std::string text;
  base::append_base64(std::string(digest.begin(), digest.begin() + size), text);
  return text;
}

void sign(HttpRequest& request, const S3Credentials& credentials, const std::string& region,
          std::int64_t unix_seconds) {
  const std::string time =
      fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(static_cast<std::time_t>(unix_seconds)));
  const std::string day = time.substr(0, time.find('T'));
  request.headers.erase("authorization");
  request.headers.erase("x-amz-security-token");
  request.headers["x-amz-date"] = time;
  if (!credentials.session_token.empty()) {
    request.headers["x-amz-security-token"] = credentials.session_token;
  }
  std::string lines;
  std::string names;
  for (const auto& [name, value] : request.headers) {
    lines += fmt::format("{}:{}\n", name, value);
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.path, request.query, lines,
                  names, request.headers.at("x-amz-content-sha256"));
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", day, region);
  const std::string text =
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, sha256_hex(canonical));
  std::string key = "AWS4" + credentials.secret_key;
  for (const base::ByteView step :
       std::array<base::ByteView, 5>{day, region, "s3", "aws4_request", text}) {
    key = hmac_sha256(key, step);
  }
  request.headers["authorization"] =
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                  credentials.access_key, scope, names, base::to_hex(key));
}

}  // namespace ostraka::object_store
