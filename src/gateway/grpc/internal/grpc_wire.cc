#include "gateway/grpc/internal/grpc_wire.h"

#include "base/assert.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

constexpr std::array<std::string_view, 17> kCodeTexts = {
    "0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12", "13", "14", "15", "16"};
constexpr std::size_t kStatusMessageBytesMax = 2000;  // an escape triples a byte

constexpr std::size_t kTimeoutDigitsMax = 8;
constexpr std::int64_t kTimeoutValueMax = 99'999'999;
constexpr std::int64_t kSecond = base::Duration::seconds(1).as_nanoseconds();
constexpr std::int64_t kTimeoutMax = kTimeoutValueMax * kSecond;

struct TimeoutUnit {
  char letter;
  std::int64_t nanoseconds;
};
constexpr std::array<TimeoutUnit, 6> kTimeoutUnits = {{{'n', 1},
                                                       {'u', 1'000},
                                                       {'m', 1'000'000},
                                                       {'S', kSecond},
                                                       {'M', 60 * kSecond},
                                                       {'H', 3'600 * kSecond}}};

std::optional<std::uint32_t> whole_number(std::string_view text, int base) {
  std::uint32_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc{} || end != text.data() + text.size()) {
    return std::nullopt;
  }
  return number;
}

}  // namespace

std::array<char, kPrefixBytes> message_prefix(std::size_t message_bytes) {
  OSTRAKA_ASSERT(message_bytes <= kMessageBytesMax, "the length fits in the prefix");
  return {0, static_cast<char>(message_bytes >> 24U), static_cast<char>(message_bytes >> 16U),
          static_cast<char>(message_bytes >> 8U), static_cast<char>(message_bytes)};
}

NextMessage take_message(base::ByteView& in, std::size_t bytes_max) {
  if (in.size() < kPrefixBytes) {
    return std::nullopt;
  }
  if (in[0] == 1) {
    return std::unexpected(Status{Code::unimplemented, "grpc: compression is not supported"});
  }
  if (in[0] != 0) {
    return std::unexpected(Status{Code::internal, "grpc: a message has an invalid flag"});
  }
  std::size_t bytes = 0;
  for (const char byte : in.substr(1, kPrefixBytes - 1)) {
    bytes = bytes << 8U | static_cast<unsigned char>(byte);
  }
  if (bytes > bytes_max) {
    return std::unexpected(message_too_large(bytes, bytes_max));
  }
  if (in.size() - kPrefixBytes < bytes) {
    return std::nullopt;
  }
  const base::ByteView message = in.substr(kPrefixBytes, bytes);
  in.remove_prefix(kPrefixBytes + bytes);
  return message;
}

// Kubernetes recognises the error by this text.
Status message_too_large(std::size_t bytes, std::size_t bytes_max) {
  return {Code::resource_exhausted, "grpc: received message larger than max (" +
                                        std::to_string(bytes) + " vs. " +
                                        std::to_string(bytes_max) + ")"};
}

std::string_view encode_code(Code code) { return kCodeTexts.at(std::to_underlying(code)); }

Code decode_code(std::string_view text) {
  const std::optional<std::uint32_t> number = whole_number(text, 10);
  return number.has_value() && *number < kCodeTexts.size() ? static_cast<Code>(*number)
                                                           : Code::unknown;
}

std::string encode_status_message(std::string_view text) {
  constexpr std::string_view kHex = "0123456789ABCDEF";
  text = text.substr(0, kStatusMessageBytesMax);
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    // HTTP/2 forbids a space at either end of a value.
    const bool is_inner_space = byte == ' ' && i != 0 && i + 1 != text.size();
    if (is_inner_space || (byte > ' ' && byte <= '~' && byte != '%')) {
      out += text[i];
    } else {
      out += {'%', kHex[byte >> 4U], kHex[byte & 0xfU]};
    }
  }
  return out;
}

std::string decode_status_message(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::optional<std::uint32_t> byte =
        text[0] == '%' && text.size() >= 3 ? whole_number(text.substr(1, 2), 16) : std::nullopt;
    out += byte.has_value() ? static_cast<char>(*byte) : text[0];
    text.remove_prefix(byte.has_value() ? 3 : 1);
  }
  return out;
}

std::string encode_timeout(base::Duration timeout) {
  const std::int64_t nanoseconds =
      std::clamp<std::int64_t>(timeout.as_nanoseconds(), 0, kTimeoutMax);
  for (const TimeoutUnit& unit : kTimeoutUnits) {
    const std::int64_t value = (nanoseconds + unit.nanoseconds - 1) / unit.nanoseconds;
    if (value <= kTimeoutValueMax) {
      return std::to_string(value) + unit.letter;
    }
  }
  OSTRAKA_UNREACHABLE("the longest timeout fits in seconds");
}

std::optional<base::Duration> decode_timeout(std::string_view text) {
  if (text.size() < 2 || text.size() > kTimeoutDigitsMax + 1) {
    return std::nullopt;
  }
  const std::optional<std::uint32_t> value = whole_number(text.substr(0, text.size() - 1), 10);
  const auto* const unit = std::ranges::find(kTimeoutUnits, text.back(), &TimeoutUnit::letter);
  if (!value.has_value() || unit == kTimeoutUnits.end()) {
    return std::nullopt;
  }
  return base::Duration::nanoseconds(
      std::min<std::int64_t>(*value, kTimeoutMax / unit->nanoseconds) * unit->nanoseconds);
}

}  // namespace ostraka::gateway::grpc
