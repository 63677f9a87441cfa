// Fuzzes the key file, the keyring, and encrypted files and objects. A changed keyring, backup file
// or object must be rejected, or give what was written.
#include "base/assert.h"
#include "base/hash.h"
#include "base/testing/one_of_test.h"
#include "platform/encryption/encrypted_store.h"
#include "platform/encryption/store_keyring.h"
#include "platform/encryption/test_keys.h"
#include "platform/sim_ports/sim_object_store.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <tuple>

namespace {

using namespace ostraka;
using namespace ostraka::encryption;

void key_file(base::ByteView input) {
  if (const auto masters = parse_master_keys(input); masters.has_value()) {
    OSTRAKA_ASSERT(parse_master_keys(format_master_keys(*masters)).value().keys == masters->keys,
                   "the keys survive a rewrite");
  }
}

// Changes bytes, and renews the checksum of the first `covered` bytes as a forger would.
std::string forged(std::string bytes, std::size_t covered, base::Reader& in) {
  while (in.remaining() >= 3) {
    const std::size_t at = in.u16() % bytes.size();
    bytes[at] = static_cast<char>(in.u8());
  }
  std::string checksum;
  base::Writer(checksum).u64(base::hash64(base::ByteView(bytes).substr(0, covered)));
  return bytes.replace(covered, checksum.size(), checksum);
}

void keyring(base::ByteView input) {
  sim_ports::SimDisk disk;
  const KeyId data_key = open_with(disk, "a").value().keyring->data_key();
  base::Reader in(input);
  const std::string copy = forged(disk.contents("KEYRING").value().substr(0, 4096), 4088, in);
  disk.set_contents("KEYRING", copy + copy);
  const auto loaded = Keyring::load(*disk.open_process(), keys_named("a"));
  OSTRAKA_ASSERT(!loaded.has_value() || (*loaded)->data_key() == data_key, "refused or equal");
}

void backup_file(base::ByteView input) {
  sim_ports::SimDisk disk;
  const Directory directory = open_with(disk, "a", Content::backup).value();
  const std::string text(20'000, 't');
  OSTRAKA_ASSERT(port::replace_file(*directory.files, "rows", text).has_value(), "a good disk");
  base::Reader in(input);
  const std::size_t size = in.u16();
  disk.set_contents("rows", forged(disk.contents("rows").value(), 56, in).substr(0, size));
  OSTRAKA_ASSERT(read_text(*directory.files, "rows").value_or(text) == text, "refused or equal");
}

void node_files(base::ByteView input) {
  sim_ports::SimDisk disk;
  const Directory directory = open_with(disk, "a").value();
  OSTRAKA_ASSERT(directory.files->make_directory("wal").has_value(), "a good disk");
  for (const char* path : {"wal/1.seg", "stream"}) {
    std::ignore = write_text(*directory.files->open(path, port::OpenMode::create_new).value(), 0,
                             std::string(1024, 't'));
    base::Reader in(input);
    const std::size_t size = in.u16();
    disk.set_contents(path, forged(disk.contents(path).value(), 56, in).substr(0, size));
    std::ignore = read_text(*directory.files, path);
  }
}

void store_object(base::ByteView input) {
  const auto stored = std::make_shared<sim_ports::SimObjectStore>();
  const auto store = make_encrypted_store(stored, [] { return keys_named("a"); });
  const std::string text(20'000, 't');
  OSTRAKA_ASSERT(create_store_keyring(*stored, keys_named("a")).has_value() &&
                     store->put("table", text, port::PutMode::replace).has_value(),
                 "a good store");
  base::Reader in(input);
  std::string& object = stored->objects()["table"];
  const std::size_t size = in.u16();
  const std::size_t offset = in.u16();
  const std::size_t length = in.u8() * 100U + 1;
  while (in.remaining() >= 3) {
    const std::size_t at = in.u16() % object.size();
    object[at] = static_cast<char>(in.u8());
  }
  object.resize(std::min(size, object.size()));
  const std::string wanted = text.substr(std::min(offset, text.size()), length);
  OSTRAKA_ASSERT(store->get("table", offset, length).value_or(wanted) == wanted,
                 "refused or equal");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return base::testing::run_one_of(data, size,
                                   {key_file, keyring, backup_file, node_files, store_object});
}
