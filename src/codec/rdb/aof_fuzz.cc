// Arbitrary bytes as a manifest and as the commands of an append-only file.
#include "base/assert.h"
#include "codec/rdb/aof.h"

#include <cstddef>
#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka;
  const std::string bytes(data, data + size);
  if (const auto names = rdb::parse_aof_manifest(bytes); names.has_value()) {
    for (const std::string& name : *names) {
      OSTRAKA_ASSERT(!name.empty() && !name.contains('/'), "a name stays inside the folder");
    }
  }
  rdb::AofReader reader(bytes, 0);
  for (std::size_t before = 0;; before = reader.offset()) {
    const auto command = reader.next();
    if (!command.has_value() || !command->has_value()) {
      return 0;
    }
    OSTRAKA_ASSERT(reader.offset() > before && reader.offset() <= size, "the reader advances");
    OSTRAKA_ASSERT(!(*command)->words.empty(), "a command has a name");
  }
}
