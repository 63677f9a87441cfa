// Fuzzes the input that a node reads from peers, its data directory and object stores, above the
// log layer: administrative frames, peer statuses, the `origin` file and checkpoints.
#include "base/assert.h"
#include "base/hash.h"
#include "base/testing/one_of_test.h"
#include "base/testing/round_trip_test.h"
#include "cluster/admin/status/node_status.h"
#include "cluster/consistency/check_verdict.h"
#include "cluster/membership/origin.h"
#include "cluster/reports/node_report.h"
#include "cluster/reports/shard_report.h"
#include "cluster/rpc/admin_frame.h"
#include "cluster/rpc/log_progress.h"
#include "cluster/shared_storage/checkpoint.h"
#include "platform/sim_ports/sim_disk.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace {

using namespace ostraka;

template <typename Decode>
void comes_back(base::ByteView input, Decode decode) {
  static_cast<void>(base::testing::comes_back(
      input, decode, [](const auto& frame, std::string& out) { out = cluster::encode(frame); }));
}

void request(base::ByteView input) { comes_back(input, cluster::decode_admin_request); }
void reply(base::ByteView input) {
  comes_back(input, cluster::decode_admin_reply);
  const auto progress = cluster::decode_log_progress(input);
  OSTRAKA_ASSERT(!progress.has_value() || input.size() == 8 * (2 + progress->followers.size()),
                 "every byte belongs to a field");
}
void report(base::ByteView input) {
  comes_back(input, cluster::decode_node_report);
  // Encoding may raise the format of the reports inside, so the first result is the reference.
  if (const auto changes = cluster::decode_report_changes(input); changes.has_value()) {
    const std::string once = cluster::encode(*changes);
    OSTRAKA_ASSERT(cluster::encode(cluster::decode_report_changes(once).value()) == once,
                   "comes back");
  }
}
void join_reply(base::ByteView input) { comes_back(input, cluster::decode_join_reply); }

// Names and statuses come from peers.
void status(base::ByteView input) {
  const std::size_t half = input.size() / 2;
  std::vector<admin::NodeAnswer> answers(2);
  answers[0].member.name = std::string(input.substr(0, half));
  answers[1].json = std::string(input.substr(half));
  OSTRAKA_ASSERT(admin::cluster_status_json(answers[0].member.name, answers).starts_with("{"),
                 "an object");
}

void checksum(base::ByteView input) {
  if (const auto decoded = cluster::decode_checksum(input); decoded.has_value()) {
    OSTRAKA_ASSERT(cluster::decode_checksum(cluster::encode_checksum(*decoded)) == decoded,
                   "comes back");
  }
}

void read_file(std::string contents) {
  sim_ports::SimDisk disk;
  const auto files = disk.open_process();
  disk.set_contents("origin", std::move(contents));
  const auto origin = cluster::read_origin(*files);
  if (!origin.has_value()) {
    return;
  }
  OSTRAKA_ASSERT(cluster::write_origin(*files, *origin).has_value(), "it can be written");
  const auto again = cluster::read_origin(*files);
  OSTRAKA_ASSERT(again.has_value() && again->name == origin->name &&
                     again->joined == origin->joined && again->members == origin->members,
                 "comes back");
}

void raw_file(base::ByteView input) { read_file(std::string(input)); }

// Wraps the input in a valid magic number, version and checksum.
void file(base::ByteView input) {
  std::string contents = "OSTRKORG";
  base::Writer writer(contents);
  writer.u16(1);
  writer.raw(input);
  writer.u64(base::hash64(contents));
  read_file(std::move(contents));
}

// Adds a valid checksum.
void checkpoint(base::ByteView input) {
  static_cast<void>(cluster::parse_checkpoint_name(input));
  std::string stored(input);
  base::Writer(stored).u64(base::hash64(input));
  if (const auto read = cluster::decode_checkpoint(stored); read.has_value()) {
    OSTRAKA_ASSERT(cluster::decode_checkpoint(cluster::encode(*read)).has_value(), "comes back");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return base::testing::run_one_of(
      data, size,
      {request, reply, join_reply, status, raw_file, file, report, checksum, checkpoint});
}
