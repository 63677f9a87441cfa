// Fuzzes the state machine with arbitrary log entries and arbitrary stored records. It must either
// refuse them or continue, and the same log must give the same state.
#include "base/assert.h"
#include "base/testing/one_of_test.h"
#include "codec/command/result_value.h"
#include "codec/standby/steps.h"
#include "storage/kv/deferred_log.h"
#include "storage/kv/test_world.h"
#include "storage/kv/unresolved_txns.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace {

using namespace ostraka;

constexpr model::ShardId kShard{1};

std::string keyed(std::uint8_t kind, base::ByteView rest) {
  std::string key(7, '\0');
  key.push_back(1);  // the shard, big-endian
  key.push_back(static_cast<char>(kind));
  key.append(rest);
  return key;
}

void use(kv::StateMachine& machine) {
  static_cast<void>(machine.expired_command(base::WallTime::from_milliseconds(1'000'000'000), 16));
  static_cast<void>(machine.collect_garbage(16));
  static_cast<void>(machine.unresolved_txns(base::WallTime::from_milliseconds(1'000'000'000), 16));
}

// Input records: family, key after the shard ID, value.
void engine(base::ByteView input) {
  kv::testing::World world;
  const auto batch = world.engine().new_batch();
  base::Reader in(input);
  while (in.ok() && in.remaining() > 0) {
    const auto family = static_cast<port::Family>(in.u8() % port::kFamilyCount);
    const base::ByteView key = in.bytes();
    if (!key.empty()) {
      batch->put(family, keyed(static_cast<std::uint8_t>(key[0]), key.substr(1)), in.bytes());
    }
  }
  OSTRAKA_ASSERT(world.engine().write(*batch).has_value(), "memory takes it");
  kv::StateMachine machine(kShard, world.engine(), {});
  if (machine.load().has_value()) {
    use(machine);
  }
}

// Entries: kind, payload.
std::uint64_t replay(base::ByteView input) {
  kv::testing::World world;
  kv::StateMachine machine(kShard, world.engine(), {.replies_kept_max = 4, .sessions_max = 4});
  OSTRAKA_ASSERT(machine.load().has_value(), "an empty engine loads");
  kv::testing::Notification told;
  base::Reader in(input);
  std::uint64_t index = 0;
  while (in.ok() && in.remaining() > 0) {
    port::LogEntry entry;
    entry.meta.index = model::LogIndex{++index};
    entry.meta.term = model::Term{1};
    entry.meta.kind = static_cast<protocol::EntryKind>(in.u8() % 3);
    entry.payload = base::Buffer::copy(in.bytes());
    entry.meta.payload_bytes = static_cast<std::uint32_t>(entry.payload.size());
    if (!machine.apply({&entry, 1}, told).has_value()) {
      OSTRAKA_ASSERT(machine.reload().has_value(), "the state is that of the engine");
      OSTRAKA_ASSERT(machine.applied().value() < index, "what failed is not applied");
      break;
    }
  }
  use(machine);
  return machine.state_hash();
}

void entries(base::ByteView input) {
  OSTRAKA_ASSERT(replay(input) == replay(input), "the same log, the same state");
}

// A leader refuses commands of an unknown format; in the log they would stop the state machine.
bool is_of_known_format(base::ByteView command) {
  codec::CommandReader reader(command);
  codec::Operation operation;
  for (;;) {
    const auto more = reader.next(operation);
    if (!more.has_value() || !*more) {
      return more.has_value() || more.error().code != base::ErrorCode::format_unknown;
    }
  }
}

// Runs the commands in a session, so that they reach more code.
void commands(base::ByteView input) {
  kv::testing::World world;
  kv::testing::Replica replica(world, kShard);
  replica.register_session(5);
  base::Reader in(input);
  std::uint64_t serial = 1;
  while (in.ok() && in.remaining() > 0) {
    const std::string command(in.bytes());
    if (!is_of_known_format(command)) {
      continue;
    }
    const auto results = replica.run_in(5, serial, {command}, serial > 3 ? serial - 3 : 0);
    OSTRAKA_ASSERT(results.size() <= 1, "one command, one result");
    std::string read;
    static_cast<void>(replica.machine().read(command, read));
    ++serial;
  }
  use(replica.machine());
}

// Runs commands on a shard with bounds, which is erased at the end.
void bounded(base::ByteView input) {
  kv::testing::World world;
  kv::testing::Replica replica(world, kShard, {},
                               {.learns_bounds = true, .write_behind_bytes = 64});
  base::Reader in(input);
  model::ShardBounds bounds;
  bounds.keyspace = model::kPartitionedFirst;
  bounds.partition = in.u8() % 2 == 0 ? model::Partition::range : model::Partition::slots;
  bounds.lower = in.bytes();
  bounds.upper = in.bytes();
  if (bounds.lower >= bounds.upper) {
    bounds.upper.clear();
  }
  replica.define(bounds);
  replica.raise_version(model::kClusterVersionChunkedStrings);
  while (in.ok() && in.remaining() > 0) {
    const std::string command(in.bytes());
    if (is_of_known_format(command)) {
      replica.apply({}, {command});
      std::string read;
      static_cast<void>(replica.machine().read(command, read));
    }
  }
  replica.split(model::ShardId(9), bounds.lower + "k");
  use(replica.machine());
  OSTRAKA_ASSERT(replica.machine().erase().has_value(), "memory takes it");
  kv::StateMachine child(model::ShardId(9), world.engine(), {}, {.learns_bounds = true});
  OSTRAKA_ASSERT(child.load().has_value(), "what a split leaves is a shard");
  use(child);
}

// A serialized value that is accepted must survive a round trip.
void serialized_value(base::ByteView input) {
  using codec::OpCode;
  using kv::testing::op;
  kv::testing::World world;
  kv::testing::Replica replica(world, kShard);
  const bool is_taken = replica.run(op(OpCode::put_value, "a", input)) == "ok";
  std::string results;
  codec::ResultValue given;
  const base::Status read =
      replica.machine().read(kv::testing::command({op(OpCode::value_of, "a")}), results);
  OSTRAKA_ASSERT(read.has_value() && codec::ResultReader(results).take(given), "it is sound");
  OSTRAKA_ASSERT(is_taken || given.kind == codec::ValueKind::nil, "a failure has no effect");
  OSTRAKA_ASSERT(replica.run(op(OpCode::put_value, "b", given.bytes)) == "ok", "it is a value");
  use(replica.machine());
}

// Changes of another cluster either fit or have no effect, and leave every value readable.
void applied_changes(base::ByteView input) {
  using kv::testing::kSpace;
  kv::testing::World world;
  kv::testing::Replica replica(world, kShard);
  const codec::SetStandbyFenceStep fence{
      .keyspace = kSpace, .epoch = 1, .mode = codec::StandbyMode::read_only, .retention_ms = 1000};
  replica.run(fence.encode());
  const codec::Operation read = kv::testing::op(codec::OpCode::value_of);  // of the empty key
  for (base::Reader in(input); in.ok() && in.remaining() > 0;) {
    const std::string before = replica.read(read);
    const codec::ApplyChangesStep step{.keyspace = kSpace, .changes = in.bytes()};
    const bool is_applied = replica.run(step.encode()) == "ok";
    OSTRAKA_ASSERT(is_applied || replica.read(read) == before, "a failure has no effect");
  }
  use(replica.machine());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static_cast<void>(kv::decode_deferred_entry(std::string(data, data + size)));
  return base::testing::run_one_of(
      data, size, {engine, entries, commands, bounded, serialized_value, applied_changes});
}
