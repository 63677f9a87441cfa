#include "base/wire.h"

#include "base/strong_id.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

namespace ostraka::wire {
namespace {

using base::ErrorCode;

enum class Colour : std::uint8_t { red, green };

struct Sample {
  base::StrongId<struct SampleTag, std::uint8_t> id = {};
  Colour colour = Colour::red;
  bool is_low = false;
  bool is_high = false;
  std::optional<std::string> note = {};
  std::map<std::string, std::uint64_t> counts = {};
  std::vector<std::uint32_t> tail = {};
  friend bool operator==(const Sample&, const Sample&) = default;
};

void sample_layout(Io& io, Sample& m) {
  io.format(1);
  io.varint(m.id);
  io.choice(m.colour, Colour::green);
  io.flags({&m.is_low, &m.is_high});
  io.optional(m.note, kBytes);
  io.list(m.counts, kBytes, kVarint);
  io.rest(m.tail, kU32);
}

// Without a tail.
constexpr base::ByteView kSampleBytes = "\1\7\1\2\1\2hi\1\1k\5";

base::Error error_with(std::size_t at, base::ByteView replacement) {
  return decode(std::string(kSampleBytes).replace(at, 1, replacement), sample_layout, "sample")
      .error();
}

TEST(Wire, OneLayoutEncodesAndDecodes) {
  const Sample sample{.id = decltype(Sample::id)(7),
                      .colour = Colour::green,
                      .is_high = true,
                      .note = "hi",
                      .counts = {{"k", 5}},
                      .tail = {0x04030201}};
  const std::string bytes = std::string(kSampleBytes) + "\1\2\3\4";
  EXPECT_EQ(encode(sample, sample_layout), bytes);
  EXPECT_EQ(decode(bytes, sample_layout, "sample"), sample);
}

TEST(Wire, TruncatedInputIsMalformed) {
  for (std::size_t size = 0; size < kSampleBytes.size(); ++size) {
    EXPECT_EQ(decode(kSampleBytes.substr(0, size), sample_layout, "sample"),
              base::fail(ErrorCode::malformed, "sample"));
  }
  EXPECT_EQ(error_with(11, "\5\1").code, ErrorCode::malformed);
}

TEST(Wire, ValuesOutOfRangeAreMalformed) {
  EXPECT_EQ(error_with(1, "\x80\2").code, ErrorCode::malformed);
  EXPECT_EQ(error_with(2, "\2").code, ErrorCode::malformed);
  EXPECT_EQ(error_with(3, "\4").code, ErrorCode::malformed);
}

TEST(Wire, AHugeCountEndsWithTheInput) {
  EXPECT_EQ(error_with(8, "\xff\xff\xff\xff\xff\xff\xff\xff\x7f").code, ErrorCode::malformed);
}

TEST(Wire, ALaterFormatIsReportedWhateverFollows) {
  EXPECT_EQ(error_with(0, "\2\xff\xff"), (base::Error{ErrorCode::format_unknown, "sample"}));
}

}  // namespace
}  // namespace ostraka::wire
