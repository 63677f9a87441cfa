// Fuzzes the store with sequences of commands. No command may damage the rows, a refused command
// and a read must leave them unchanged, and the change log must lead to the current keys.
//
// The input is a list of: u8 kind, u8 elapsed time in units of 10 ms, bytes request. The user u
// sends the commands with an odd time, so that permissions are checked; the node sends the others.
#include "base/assert.h"
#include "storage/etcd/backup_rows.h"
#include "storage/etcd/store_world_test.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace {

using namespace ostraka;
using etcd::CommandKind;
using etcd::testing::all_keys_at;
using etcd::testing::StoreWorld;

void check_history(StoreWorld& world) {
  const etcd::StoreStatus status = world.status();
  if (status.is_loading) {
    return;
  }
  const std::int64_t first = std::max<std::int64_t>(status.compact_revision, 1);
  std::map<std::string, etcd::KeyValue> keys;
  for (const etcd::KeyValue& kv : world.range(all_keys_at(first)).kvs) {
    keys[kv.key] = kv;
  }
  for (const etcd::Event& event : world.events(first + 1)) {
    if (event.type == etcd::EventType::put) {
      keys[event.kv.key] = event.kv;
    } else {
      keys.erase(event.kv.key);
    }
  }
  const etcd::RangeResponse present = world.range(all_keys_at());
  OSTRAKA_ASSERT(present.kvs.size() == keys.size() && status.key_count == keys.size(),
                 "the counts agree");
  for (const etcd::KeyValue& kv : present.kvs) {
    OSTRAKA_ASSERT(keys[kv.key] == kv, "the events lead to the current keys");
  }
}

// A backup is a file, so its rows may be anything.
void decode_as_backup_rows(base::ByteView bytes, const std::string& header_row) {
  for (const base::ByteView key : {"H", "I", "L12345678", "Vkey"}) {
    etcd::BackupRowDecoder decoder;
    etcd::LoadRequest batch;
    static_cast<void>(decoder.add(etcd::kHeaderRowKey, header_row, batch));
    static_cast<void>(decoder.add(key, bytes, batch));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  base::Reader in(base::ByteView(reinterpret_cast<const char*>(data), size));
  StoreWorld world;
  world.limits = {.step = {.rows = 3, .bytes = 100},
                  .command = {.rows = 1000, .bytes = 1000},
                  .result_bytes = 500,
                  .lease_keys = 3,
                  .lease_bytes = 100,
                  .tick = {.rows = 10, .bytes = 100},
                  .is_extended = size % 2 == 0};
  world.call<etcd::Empty>(CommandKind::tick, etcd::Empty());
  const std::string header_row = world.rows.all().begin()->second;
  while (in.remaining() > 0) {
    // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): unknown kinds on purpose
    const CommandKind kind{in.u8()};
    const std::uint8_t elapsed = in.u8();
    world.now_ms += std::int64_t{10} * elapsed;
    const etcd::Caller caller = elapsed % 2 == 1 ? etcd::Caller{.user = "u"} : world.caller;
    const base::ByteView request = in.bytes();
    decode_as_backup_rows(request, header_row);
    const etcd::MemoryRows::Map before = world.rows.all();
    const base::Result<etcd::Outcome> outcome =
        etcd::Store(world.rows, world.limits)
            .execute({.kind = kind, .caller = caller, .request = request}, world.now());
    OSTRAKA_ASSERT(outcome.has_value() || outcome.error().code == base::ErrorCode::format_unknown,
                   "no command damages the rows");
    if (!outcome.has_value() || outcome->error != etcd::Error::none || is_read(kind)) {
      OSTRAKA_ASSERT(world.rows.all() == before, "it has no effect");
    }
    world.tick_if_due();
  }
  while (world.tick_if_due()) {
    // The events of a pending deletion cannot be read yet.
  }
  check_history(world);
  return 0;
}
