// Session tokens come from untrusted cookies: any text must decode or fail cleanly, and any token
// must survive a round trip.
#include "base/assert.h"
#include "gateway/resp/consistency/session_token.h"

#include <cstddef>
#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka;
  const std::string input(data, data + size);
  base::Reader in(input);
  gateway::resp::SessionToken token{.cluster = in.u64(), .process = in.u64()};
  token.seen_by = base::Instant::from_nanoseconds(in.i64());
  token.wrote_at = base::WallTime::from_milliseconds(in.i64());
  token.last_read = {.shard = model::ShardId(in.u64()),
                     .term = model::Term(in.u64()),
                     .index = model::LogIndex(in.u64())};
  token = gateway::resp::decode_token(input).value_or(token);
  const auto again = gateway::resp::decode_token(gateway::resp::encode_token(token));
  OSTRAKA_ASSERT(again.has_value() && *again == token, "a token comes back from its text");
  return 0;
}
