#include "storage/kv/types/hyperloglog/hyperloglog.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

using codec::kHllRegisters;

constexpr std::size_t kHeaderBytes = 16;
constexpr base::ByteView kMagic = "HYLL";
constexpr std::size_t kFormAt = 4;
constexpr char kDense = 0;
constexpr char kSparse = 1;
constexpr std::size_t kEstimateEnd = 15;
constexpr unsigned kOutOfDate = 0x80;

constexpr std::size_t kSparseBytesMax = 3000;
constexpr unsigned kSparseRankMax = 32;
// Runs: 00llllll and 01llllll llllllll for zeros, 1rrrrrll for one rank. Lengths and ranks are
// stored minus one.
constexpr unsigned kRanked = 0x80;
constexpr unsigned kLong = 0x40;
constexpr std::size_t kZerosMax = 64;
constexpr std::size_t kRankedMax = 4;

constexpr unsigned kRankBits = 6;
constexpr unsigned kRankMask = 63;

unsigned byte_at(base::ByteView bytes, std::size_t at) {
  return static_cast<unsigned char>(bytes[at]);
}

// The location of a register in a dense value, least significant bits first.
struct Place {
  explicit Place(std::size_t index)
      : byte(kHeaderBytes + index * kRankBits / 8),
        shift(static_cast<unsigned>(index * kRankBits % 8)) {}
  [[nodiscard]] bool is_split() const { return shift > 8 - kRankBits; }

  std::size_t byte;
  unsigned shift;
};

unsigned dense_rank(base::ByteView value, std::size_t index) {
  const Place place(index);
  unsigned bits = byte_at(value, place.byte);
  if (place.is_split()) {
    bits |= byte_at(value, place.byte + 1) << 8U;
  }
  return bits >> place.shift & kRankMask;
}

void set_dense_rank(std::string& value, std::size_t index, unsigned rank) {
  const Place place(index);
  const unsigned mask = kRankMask << place.shift;
  const unsigned bits = rank << place.shift;
  value[place.byte] = static_cast<char>((byte_at(value, place.byte) & ~mask) | bits);
  if (place.is_split()) {
    const unsigned next = byte_at(value, place.byte + 1);
    value[place.byte + 1] = static_cast<char>((next & ~(mask >> 8U)) | bits >> 8U);
  }
}

// Returns false unless the runs cover exactly all registers.
bool add_runs(base::ByteView runs, HllRegisters& ranks) {
  std::size_t first = 0;
  for (std::size_t i = 0; i < runs.size(); ++i) {
    const unsigned byte = byte_at(runs, i);
    std::size_t length = 0;
    unsigned rank = 0;
    if ((byte & kRanked) != 0) {
      rank = (byte >> 2U & 31U) + 1;
      length = (byte & 3U) + 1;
    } else if ((byte & kLong) == 0) {
      length = byte + 1;
    } else if (++i < runs.size()) {
      length = ((byte & ~kLong) << 8U | byte_at(runs, i)) + 1;
    }
    if (length == 0 || length > kHllRegisters - first) {
      return false;
    }
    for (const std::size_t end = first + length; first < end; ++first) {
      ranks[first] = std::max(ranks[first], static_cast<std::uint8_t>(rank));
    }
  }
  return first == kHllRegisters;
}

void append_run(std::size_t length, unsigned rank, std::string& value) {
  if (rank == 0) {
    const auto bits = static_cast<unsigned>(length - 1);
    if (length > kZerosMax) {
      value.push_back(static_cast<char>(kLong | bits >> 8U));
    }
    value.push_back(static_cast<char>(bits));
    return;
  }
  while (length > 0) {
    const std::size_t piece = std::min(length, kRankedMax);
    value.push_back(
        static_cast<char>(kRanked | (rank - 1) << 2U | static_cast<unsigned>(piece - 1)));
    length -= piece;
  }
}

// Returns false if the value must be dense.
bool append_runs(const HllRegisters& ranks, std::string& value) {
  for (auto first = ranks.begin(); first != ranks.end();) {
    const auto end = std::find_if(first, ranks.end(), [&](auto rank) { return rank != *first; });
    if (*first > kSparseRankMax) {
      return false;
    }
    append_run(static_cast<std::size_t>(end - first), *first, value);
    if (value.size() > kSparseBytesMax) {
      return false;
    }
    first = end;
  }
  return true;
}

void invalidate_estimate(std::string& value) {
  value[kEstimateEnd] = static_cast<char>(byte_at(value, kEstimateEnd) | kOutOfDate);
}

}  // namespace

bool is_hyperloglog(base::ByteView value) {
  return value.size() >= kHeaderBytes && value.starts_with(kMagic) &&
         (value[kFormAt] == kSparse || (value[kFormAt] == kDense && value.size() == kHllBytesMax));
}

bool is_dense(base::ByteView value) { return value[kFormAt] == kDense; }

bool merge_hll_registers(base::ByteView value, HllRegisters& ranks) {
  if (!is_dense(value)) {
    return add_runs(value.substr(kHeaderBytes), ranks);
  }
  for (std::size_t i = 0; i < kHllRegisters; ++i) {
    ranks[i] = std::max(ranks[i], static_cast<std::uint8_t>(dense_rank(value, i)));
  }
  return true;
}

void write_hll_registers(const HllRegisters& ranks, bool dense, std::string& value) {
  if (value.empty()) {
    value = kMagic;
  }
  value.resize(kHeaderBytes, '\0');
  invalidate_estimate(value);
  value[kFormAt] = kSparse;
  if (!dense && append_runs(ranks, value)) {
    return;
  }
  value.resize(kHeaderBytes);
  value.resize(kHllBytesMax, '\0');
  value[kFormAt] = kDense;
  for (std::size_t i = 0; i < kHllRegisters; ++i) {
    if (ranks[i] != 0) {
      set_dense_rank(value, i, ranks[i]);
    }
  }
}

std::optional<bool> apply_hll_updates(std::string& value, base::ByteView marks) {
  codec::HllUpdateReader reader(marks);
  bool raised = false;
  if (is_dense(value)) {
    for (codec::HllUpdate mark; reader.next(mark);) {
      if (dense_rank(value, mark.index) < mark.rank) {
        set_dense_rank(value, mark.index, mark.rank);
        raised = true;
      }
    }
    if (raised) {
      invalidate_estimate(value);
    }
    return raised;
  }
  HllRegisters ranks{};
  if (!merge_hll_registers(value, ranks)) {
    return std::nullopt;
  }
  for (codec::HllUpdate mark; reader.next(mark);) {
    if (ranks[mark.index] < mark.rank) {
      ranks[mark.index] = mark.rank;
      raised = true;
    }
  }
  if (raised) {
    write_hll_registers(ranks, false, value);
  }
  return raised;
}

}  // namespace ostraka::kv
