// Arbitrary bytes as a token, as credentials, and as each kind of row of users and roles.
#include "base/assert.h"
#include "codec/etcd/credentials.h"
#include "storage/etcd/auth/auth.h"
#include "storage/etcd/memory_rows.h"

#include <cstddef>
#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka;
  const base::ByteView bytes(reinterpret_cast<const char*>(data), size);

  const etcd::Caller caller = etcd::caller_of_token(bytes, base::WallTime());
  OSTRAKA_ASSERT(caller.login_revision != 0 && !caller.is_internal, "no token is taken on trust");
  OSTRAKA_ASSERT(!etcd::is_signed_by(caller, {.token_key = "key"}), "a token needs its key");

  if (const auto credentials = etcd::decode_credentials(bytes); credentials.has_value()) {
    OSTRAKA_ASSERT(etcd::encode_credentials(*credentials) == bytes, "there is one encoding");
  }

  // Authentication is enabled, and the user u has the role r, until the input replaces a row.
  for (const char* replaced : {"as", "auu", "arr"}) {
    etcd::MemoryRows rows;
    rows.put("as", "\1\1\1\1\1\1");
    rows.put("auu", base::ByteView("\1\1\0\1r", 5));
    rows.put(replaced, bytes);
    const auto verdict = etcd::auth::authorize(
        rows, {.kind = etcd::CommandKind::put, .caller = {.user = "u"}, .request = "\n\1k"});
    OSTRAKA_ASSERT(verdict.has_value() || verdict.error().code == base::ErrorCode::corruption ||
                       verdict.error().code == base::ErrorCode::format_unknown,
                   "a damaged row is reported as such");
  }
  return 0;
}
