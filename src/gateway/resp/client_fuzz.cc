// Sends arbitrary bytes to a complete front end backed by a real state machine. The server must
// reply or disconnect, and keep serving other clients.
#include "base/assert.h"
#include "base/glob.h"
#include "base/testing/one_of_test.h"
#include "gateway/resp/testing/test_world.h"
#include "model/cluster_version.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace {

using namespace ostraka;

using gateway::resp::testing::Client;
using gateway::resp::testing::World;

constexpr std::size_t kCommandsMax = 64;

// The front end assumes this version. An older shard would store a sparse string of 512 MB whole.
void use_newest_version(World& world) { world.router.raise_version(model::kClusterVersionNewest); }

// Raw bytes in two pieces.
void raw(base::ByteView input) {
  World world;
  use_newest_version(world);
  const std::unique_ptr<Client> client = world.connect();
  client->send(std::string(input.substr(0, input.size() / 2)));
  world.settle();
  client->send(std::string(input.substr(input.size() / 2)));
  world.settle();
  const std::unique_ptr<Client> other = world.connect();
  // CLIENT PAUSE legitimately makes other clients wait.
  const bool may_wait = base::glob_matches("*pause*", input, base::LetterCase::ignored);
  OSTRAKA_ASSERT(may_wait || other->command("PING") == "+PONG\r\n", "others are served on");
}

// Commands from the table with arbitrary arguments; the input is index, argument count, arguments.
// Covers an unsharded database, sharded databases and a Redis Cluster address.
void commands(base::ByteView input) {
  std::optional<gateway::resp::testing::ScriptedView> view;  // outlives the servers
  World world;
  use_newest_version(world);
  view.emplace(world.router, 0);
  gateway::resp::Options options;
  options.cluster = &*view;
  world.add_server(options);
  std::vector<std::unique_ptr<Client>> clients;
  for (const std::uint32_t database : {std::uint32_t{0}, gateway::resp::testing::kRangeDatabase,
                                       gateway::resp::testing::kSlotsDatabase}) {
    clients.push_back(world.connect());
    clients.back()->command("SELECT " + std::to_string(database));
  }
  world.connect_to = 1;
  clients.push_back(world.connect());
  const auto& table = gateway::resp::all_commands();
  base::Reader in(input);
  std::string sent;
  for (std::size_t i = 0; i < kCommandsMax && in.ok() && in.remaining() > 0; ++i) {
    std::vector<std::string> args = {std::string(table[in.u8() % table.size()].name)};
    for (unsigned left = in.u8() % 6U; left > 0; --left) {
      args.emplace_back(in.bytes());
    }
    sent += gateway::resp::testing::encode(args);
  }
  for (const auto& client : clients) {
    client->send(sent);
    world.settle();
  }
  const std::unique_ptr<Client> other = world.connect();
  OSTRAKA_ASSERT(other->command("PING") == "+PONG\r\n", "others are served on");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return base::testing::run_one_of(data, size, {raw, commands});
}
