#include "codec/rdb/back_length.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/internal/packed.h"

#include <limits>

namespace ostraka::rdb {

std::optional<std::string> recode_stream(base::ByteView stream, BackLength wanted) {
  constexpr std::size_t kNoLimit = std::numeric_limits<std::size_t>::max();
  base::Reader in(stream);
  std::string out;
  std::size_t copied = 0;  // bytes of `stream` already converted into `out`
  for (std::uint64_t nodes = read_length(in); nodes > 0; --nodes) {
    const std::optional<std::string> first_id = read_string(in, kNoLimit);
    const std::size_t begin = stream.size() - in.remaining();
    const std::optional<std::string> pack = read_string(in, kNoLimit);
    if (!first_id || !pack) {
      return std::nullopt;
    }
    if (const std::optional<std::string> recoded = recode_listpack(*pack, wanted)) {
      out += stream.substr(copied, begin - copied);
      append_string(*recoded, out);
      copied = stream.size() - in.remaining();
    }
  }
  if (copied == 0) {
    return std::nullopt;
  }
  out += stream.substr(copied);
  return out;
}

}  // namespace ostraka::rdb
