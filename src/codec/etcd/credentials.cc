#include "codec/etcd/credentials.h"

#include "base/assert.h"
#include "base/digest/sha256.h"
#include "base/text/hex.h"
#include "codec/etcd/schema.h"

#include <optional>

namespace ostraka::etcd {
namespace {

constexpr std::uint8_t kCredentialsVersion = 1;
constexpr std::uint8_t kTokenVersion = 1;
constexpr std::size_t kExpiryBytes = sizeof(std::int64_t);
constexpr std::size_t kProofBytes = kExpiryBytes + sizeof(base::Digest256);
constexpr std::size_t kTokenBytesMax = 2 * (kAuthNameBytesMax + kProofBytes + 16);

// The part of a token before its signature.
std::string claims_of(base::ByteView user, std::uint64_t login_revision, base::ByteView expiry) {
  std::string claims;
  base::Writer out(claims);
  out.u8(kTokenVersion);
  out.bytes(user);
  out.u64(login_revision);
  out.raw(expiry);
  return claims;
}

std::optional<std::string> bytes_of_token(base::ByteView token) {
  return token.size() > kTokenBytesMax ? std::nullopt : base::decode_hex(token);
}

}  // namespace

constinit const Schema LoginRecord::kSchema = {{
    field<&LoginRecord::header>(1, "header"),
    field<&LoginRecord::auth_revision>(2, "auth_revision"),
    field<&LoginRecord::credentials>(3, "credentials"),
}};

std::string encode_credentials(const Credentials& credentials) {
  OSTRAKA_ASSERT(credentials.salt.size() == kSaltBytes && credentials.hash.size() == kHashBytes &&
                     credentials.token_key.size() == kTokenKeyBytes,
                 "the parts of credentials have fixed sizes");
  std::string bytes;
  base::Writer out(bytes);
  out.u8(kCredentialsVersion);
  out.u8(credentials.cost);
  out.raw(credentials.salt);
  out.raw(credentials.hash);
  out.raw(credentials.token_key);
  return bytes;
}

base::Result<Credentials> decode_credentials(base::ByteView bytes) {
  base::Reader in(bytes);
  if (in.u8() != kCredentialsVersion && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "the credentials of an etcd user");
  }
  Credentials credentials{.cost = in.u8(),
                          .salt = std::string(in.raw(kSaltBytes)),
                          .hash = std::string(in.raw(kHashBytes)),
                          .token_key = std::string(in.raw(kTokenKeyBytes))};
  if (!in.finished() || credentials.cost == 0 || credentials.cost > kHashCostMax) {
    return base::fail(base::ErrorCode::malformed, "the credentials of an etcd user");
  }
  return credentials;
}

std::string make_token(base::ByteView user, std::uint64_t login_revision, base::WallTime expiry,
                       const Credentials& credentials) {
  OSTRAKA_ASSERT(login_revision != 0, "auth revisions start at 1");
  std::string expiry_bytes;
  base::Writer(expiry_bytes).i64(expiry.as_milliseconds());
  std::string bytes = claims_of(user, login_revision, expiry_bytes);
  const base::Digest256 signature = base::hmac_sha256(credentials.token_key, {bytes});
  bytes += base::as_bytes(signature);
  return base::to_hex(bytes);
}

Caller caller_of_token(base::ByteView token, base::WallTime now) {
  const std::string bytes = bytes_of_token(token).value_or(std::string());
  base::Reader in(bytes);
  const std::uint8_t version = in.u8();
  const base::ByteView user = in.bytes();
  const std::uint64_t login_revision = in.u64();
  const base::ByteView proof = in.raw(kProofBytes);
  // The store takes a user with the login revision 0 on trust, so no token may claim it.
  if (!in.finished() || version != kTokenVersion || login_revision == 0 ||
      user.size() > kAuthNameBytesMax || base::Reader(proof).i64() <= now.as_milliseconds()) {
    return {.login_revision = 1};
  }
  return {.user = std::string(user),
          .login_revision = login_revision,
          .token_proof = std::string(proof)};
}

bool is_signed_by(const Caller& caller, const Credentials& credentials) {
  const base::ByteView proof = caller.token_proof;
  if (proof.size() != kProofBytes) {
    return false;
  }
  const std::string claims =
      claims_of(caller.user, caller.login_revision, proof.substr(0, kExpiryBytes));
  const base::Digest256 signature = base::hmac_sha256(credentials.token_key, {claims});
  return base::equal_in_constant_time(base::as_bytes(signature), proof.substr(kExpiryBytes));
}

}  // namespace ostraka::etcd
