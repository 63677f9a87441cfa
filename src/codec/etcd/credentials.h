// Stored passwords and login tokens, as the store and the front ends share them.
//
// A token is signed with a random key that belongs to one password of one user. The key is
// replicated, so the token is valid on every node; it is replaced with the password and deleted
// with the user, which ends all of the user's tokens. Format: docs/formats/etcd-auth.md.
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/etcd/command.h"
#include "codec/etcd/messages.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::etcd {

// Of a user or a role. It also bounds a token, which contains the user's name.
inline constexpr std::size_t kAuthNameBytesMax = 512;
inline constexpr std::size_t kSaltBytes = 16;
inline constexpr std::size_t kHashBytes = 32;
inline constexpr std::size_t kTokenKeyBytes = 32;
// 32 MiB and about 0.1 s. The cost is stored with each password, so it can be raised later.
inline constexpr std::uint8_t kHashCost = 15;
// Bounds the memory of a login, 256 MiB, if a backup or a later release has chosen the cost.
inline constexpr std::uint8_t kHashCostMax = 18;

struct Credentials {
  std::uint8_t cost = 0;  // of port::Secrets::hash_password()
  std::string salt = {};
  std::string hash = {};
  std::string token_key = {};
};

[[nodiscard]] std::string encode_credentials(const Credentials& credentials);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<Credentials> decode_credentials(base::ByteView bytes);

// What a front end needs to verify a password and to issue a token.
struct LoginRecord {
  ResponseHeader header = {};
  std::uint64_t auth_revision = 0;
  std::string credentials = {};  // encoded; empty if no password can match

  static const Schema kSchema;
};

// The token of a user whose password matched `credentials` at the auth revision `login_revision`.
[[nodiscard]] std::string make_token(base::ByteView user, std::uint64_t login_revision,
                                     base::WallTime expiry, const Credentials& credentials);
// What the token claims. If the token is malformed or has expired, the result is a Caller for which
// is_signed_by() is always false. The `login_revision` of the result is never 0.
[[nodiscard]] Caller caller_of_token(base::ByteView token, base::WallTime now);
// Whether the caller's token was made with these credentials. Takes constant time.
[[nodiscard]] bool is_signed_by(const Caller& caller, const Credentials& credentials);

}  // namespace ostraka::etcd
