#include "gateway/resp/script/function_dump.h"

#include "codec/rdb/encoding.h"
#include "gateway/resp/script/function_store.h"

#include <cstdint>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::uint8_t kFunction = 0xf5;

}  // namespace

std::string dump_functions(const std::vector<base::ByteView>& codes) {
  std::string payload;
  for (const base::ByteView code : codes) {
    base::Writer(payload).u8(kFunction);
    rdb::append_string(code, payload);
  }
  rdb::append_footer(payload);
  return payload;
}

std::optional<std::vector<std::string>> read_function_dump(base::ByteView payload) {
  const std::optional<base::ByteView> body = rdb::read_footer(payload);
  if (!body) {
    return std::nullopt;
  }
  base::Reader in(*body);
  std::vector<std::string> codes;
  while (in.remaining() > 0) {
    std::optional<std::string> code =
        in.u8() == kFunction ? rdb::read_string(in, kLibraryBytesMax) : std::nullopt;
    if (!code) {
      return std::nullopt;
    }
    codes.push_back(std::move(*code));
  }
  return codes;
}

}  // namespace ostraka::gateway::resp
