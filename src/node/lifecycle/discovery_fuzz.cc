// Fuzzes what discovery reads: the list of seeds, a seed's answer and the file DISCOVERY.
#include "base/assert.h"
#include "base/hash.h"
#include "base/testing/one_of_test.h"
#include "cluster/membership/fork_file.h"
#include "cluster/membership/seeds.h"
#include "cluster/rpc/admin_frame.h"
#include "node/lifecycle/discovery_state.h"
#include "node/lifecycle/seed_answers.h"
#include "platform/sim_ports/sim_disk.h"
#include "replication/peer/lineage.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace {

using namespace ostraka;

void seed_list(base::ByteView input) {
  const auto seeds = cluster::parse_seeds(input);
  if (!seeds.has_value()) {
    return;
  }
  OSTRAKA_ASSERT(!seeds->empty() && seeds->size() <= cluster::kSeedsMax, "the list is bounded");
  std::set<std::string> names;
  std::set<std::string> addresses;
  std::string text;
  for (const cluster::InitialMember& seed : *seeds) {
    OSTRAKA_ASSERT(cluster::is_valid_name(seed.name) && cluster::is_valid_address(seed.address),
                   "a seed can be a member");
    OSTRAKA_ASSERT(names.insert(seed.name).second && addresses.insert(seed.address).second,
                   "no seed answers for another");
    OSTRAKA_ASSERT(cluster::address_among(*seeds, seed.name) == seed.address, "its own entry");
    text += seed.name + "=" + seed.address + ",";
  }
  const auto again = cluster::parse_seeds(text);
  OSTRAKA_ASSERT(again.has_value() && *again == *seeds, "comes back");
  const std::vector<cluster::InitialMember> founders = cluster::founders_of(*seeds);
  OSTRAKA_ASSERT(founders.size() % 2 == 1 && std::ranges::count(founders, seeds->front()) == 1,
                 "the seed that forms the cluster is one of an odd number of voters");
  const std::string derived = cluster::address_among(*seeds, "other");
  OSTRAKA_ASSERT(derived.empty() || cluster::is_valid_address(derived), "a usable address");
}

// Only the seed itself, with the same list, may permit a new cluster.
void seed_answer(base::ByteView input) {
  const std::vector<cluster::InitialMember> seeds{{.name = "a", .address = "a:7"},
                                                  {.name = "b", .address = "b:7"}};
  const base::Result<cluster::JoinReply> reply = cluster::decode_join_reply(input);
  const node::SeedAnswer answer = node::read_seed_answer(seeds, /*engine=*/1, seeds[1], reply);
  if (answer.state == node::SeedAnswer::State::unknown) {
    return;
  }
  OSTRAKA_ASSERT(
      reply.has_value() && reply->error == 0 && reply->text == "b" && reply->redirect == "b:7",
      "the seed has answered");
  const bool is_empty = answer.state == node::SeedAnswer::State::empty;
  OSTRAKA_ASSERT(is_empty == reply->cluster.is_none(), "a member is never taken for empty");
  if (is_empty) {
    const std::vector<model::Member>& listed = reply->members.learners;
    OSTRAKA_ASSERT(listed.size() == 2 && listed[0].name == "a" && listed[0].peer_address == "a:7" &&
                       listed[1].name == "b" && listed[1].peer_address == "b:7" &&
                       reply->engine == 1,
                   "it would form the same cluster");
    OSTRAKA_ASSERT(!answer.incarnation.is_none() && answer.incarnation == listed[1].incarnation,
                   "the first configuration names its disk");
  }
}

// The other records that identify a directory.
void lineage_and_fork(base::ByteView input) {
  if (const auto stored = peer::decode_directory_lineage(input)) {
    OSTRAKA_ASSERT(stored->own.ends.size() <= model::Lineage::kTimelinesMax, "it is bounded");
  }
  if (const auto offer = peer::decode_lineage_offer(input)) {
    OSTRAKA_ASSERT(peer::decode_lineage_offer(encode(*offer)) == *offer, "comes back");
  }
  if (const auto fork = cluster::decode_fork(input)) {
    OSTRAKA_ASSERT(cluster::encode_fork(*fork) == input, "comes back");
  }
}

void state_file(base::ByteView input) {
  lineage_and_fork(input);
  sim_ports::SimDisk disk;
  const auto files = disk.open_process();
  disk.set_contents(node::kDiscoveryFile, std::string(input));
  const auto state = node::read_discovery_state(*files);
  if (state.has_value() && state->has_value()) {
    OSTRAKA_ASSERT(node::write_discovery_state(*files, **state).has_value(), "it can be written");
    OSTRAKA_ASSERT(disk.contents(node::kDiscoveryFile) == std::string(input), "comes back");
  }
}

void state_file_with_checksum(base::ByteView input) {
  std::string contents(input);
  base::Writer writer(contents);
  writer.u64(base::hash64(input));
  state_file(contents);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return base::testing::run_one_of(data, size,
                                   {seed_list, seed_answer, state_file, state_file_with_checksum});
}
