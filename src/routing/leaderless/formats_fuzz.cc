// Fuzzes all stored and wire formats of the module: accepted input must survive a round trip.
#include "base/assert.h"
#include "base/testing/one_of_test.h"
#include "codec/leaderless/siblings.h"
#include "routing/leaderless/membership/layout.h"
#include "routing/leaderless/membership/report.h"
#include "routing/leaderless/messages.h"
#include "routing/leaderless/record.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/leaderless/requests/key_commands.h"
#include "routing/leaderless/storage/journal.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace {

using namespace ostraka;
using namespace ostraka::leaderless;

void try_record(base::ByteView input) {
  if (const base::Result<Record> record = decode_record(input); record.has_value()) {
    OSTRAKA_ASSERT(decode_record(encode(*record)) == record, "a record comes back");
    Record twice = *record;
    merge(twice, *record, model::ConflictRule::siblings);
    OSTRAKA_ASSERT(twice == *record, "merging is idempotent");
  }
}

void try_definition(base::ByteView input) {
  if (const base::Result<Definition> read = decode_definition(input); read.has_value()) {
    OSTRAKA_ASSERT(decode_definition(encode(*read)) == read, "a definition comes back");
    OSTRAKA_ASSERT(!read->layout.nodes(read->layout.now).empty(), "a ring has a node");
  }
}

void try_frame(base::ByteView input) {
  base::Reader frame(input);
  for (Message message; take_message(frame, message);) {
    std::string again;
    append_message(again, message);
    base::Reader in(again);
    Message same;
    OSTRAKA_ASSERT(take_message(in, same) && same == message, "a message comes back");
    static_cast<void>(parse_pairs(message.body));
    const Reports reports = parse_reports(message.body);
    OSTRAKA_ASSERT(parse_reports(encode(reports)) == reports, "reports come back");
    const StabilityReport stability_report = parse_stability_report(message.body);
    OSTRAKA_ASSERT(parse_stability_report(encode(stability_report)) == stability_report,
                   "a testimony comes back");
  }
}

void try_stored(base::ByteView input) {
  std::vector<Change> changes;
  static_cast<void>(read_changes(input, changes));
  static_cast<void>(MerkleTree().restore_partition(0, input));
}

void try_context(base::ByteView input) {
  Record record;
  std::string encoded;
  codec::ResultWriter results(encoded);
  carry_out({.code = codec::OpCode::set, .flags = codec::kSetInContext, .key = "k", .key2 = input},
            {.dot = {1, Actor(1)}}, record, results);
  OSTRAKA_ASSERT(decode_record(encode(record)).has_value(), "no context spoils a record");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  return base::testing::run_one_of(
      data, size, {try_record, try_definition, try_frame, try_stored, try_context});
}
