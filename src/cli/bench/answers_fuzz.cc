// Fuzzes the load generator's reply parsers. The replies must not depend on how the input is
// chunked, and each request gets at most one reply.
#include "base/assert.h"
#include "base/testing/chunking_test.h"
#include "cli/bench/wire/codec.h"
#include "cli/bench/workload/slot_table.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace {

using namespace ostraka;

constexpr std::uint32_t kRequests = 8;
constexpr unsigned kWithWaitAndScan = 128;  // a bit of the input's first byte

std::unique_ptr<bench::internal::Codec> make(unsigned which) {
  bench::LoadOptions options;
  options.endpoints = {"host:1"};
  options.pipeline = kRequests;
  options.value_bytes = 8;
  if ((which & kWithWaitAndScan) != 0) {
    options.wait_aof = 1;
  }
  switch (which % 3) {
    case 0:
      return bench::internal::make_redis_codec(options);
    case 1:
      return bench::internal::make_etcd_codec(options);
    default:
      return bench::internal::make_zookeeper_codec(options);
  }
}

bool is_of_watch(const bench::internal::Answer& answer) {
  using bench::internal::AnswerKind;
  return answer.kind == AnswerKind::watching || answer.kind == AnswerKind::event ||
         answer.text.contains("watch");
}

std::string run(unsigned which, base::ByteView input, std::size_t step) {
  const auto codec = make(which);
  std::string out;
  codec->greet(out);
  const bool is_etcd = which % 3 == 1;
  for (std::uint32_t slot = 0; slot < kRequests; ++slot) {
    if (slot == 0 && which % 3 == 0 && (which & kWithWaitAndScan) != 0) {
      codec->encode_scan(slot, "0", 2, out);
    } else if (slot % 2 == 0) {
      codec->encode_read(slot, "key", out);
    } else if (is_etcd && slot > kRequests / 2) {
      codec->encode_compare_and_put(slot, "key", "value", 1, out);
    } else {
      codec->encode_write(slot, "key", "value", out);
    }
  }
  codec->encode_watch("key", {}, out);
  codec->end_batch(out);
  bench::internal::SlotTable slots({"host:1", "host:2"});
  std::size_t count = 0;
  const auto take = [&](base::ByteView& in, std::string& story) {
    std::vector<bench::internal::Answer> answers;
    const std::size_t used = codec->parse(in, answers, out);
    for (const bench::internal::Answer& answer : answers) {
      OSTRAKA_ASSERT(answer.slot < kRequests, "the answer to a request");
      story += std::to_string(answer.slot) + "/" +
               std::to_string(static_cast<unsigned>(answer.kind)) + "/" + answer.text + ";";
      for (const std::string& element : answer.elements) {
        story += element + ",";
      }
      OSTRAKA_ASSERT(slots.follow(answer.text).value_or(0) < 2, "a known endpoint");
      count += is_of_watch(answer) ? 0U : 1U;
    }
    OSTRAKA_ASSERT(count <= kRequests, "one answer for each request");
    if (used == SIZE_MAX) {
      story += "!";
      return false;
    }
    OSTRAKA_ASSERT(used <= in.size(), "only what has arrived is used");
    in.remove_prefix(used);
    return true;
  };
  return base::testing::story_of(input, step, input.size(), take);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) {
    return 0;
  }
  const std::string bytes(data + 1, data + size);
  const unsigned which = data[0];
  base::testing::expect_same_in_pieces(
      bytes.size(), 1U + which % 32U,
      [&bytes, which](std::size_t piece) { return run(which, bytes, piece); });
  return 0;
}
