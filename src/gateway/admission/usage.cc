#include "gateway/admission/usage.h"

#include <numeric>

namespace ostraka::gateway {

double LatencyBuckets::quantile_ms(double fraction) const {
  double rank = fraction * static_cast<double>(
                               std::accumulate(counts.begin(), counts.end(), std::uint64_t{0}));
  for (std::size_t i = 0; i < kCount; ++i) {
    const auto count = static_cast<double>(counts[i]);
    if (count > 0 && rank <= count) {
      const auto lower = static_cast<double>(i == 0 ? 0 : upper_ns(i - 1));
      return (lower + ((static_cast<double>(upper_ns(i)) - lower) * rank / count)) / 1e6;
    }
    rank -= count;
  }
  return 0;
}

void Usage::count_error(std::string_view code, std::uint64_t count) {
  constexpr std::size_t kCodeBytesMax = 32;
  if (const auto known = errors.find(code); known != errors.end()) {
    known->second += count;
    return;
  }
  const bool is_word = !code.empty() && code.size() <= kCodeBytesMax &&
                       std::ranges::all_of(code, [](char c) { return c > ' ' && c <= '~'; });
  errors[is_word && errors.size() < kErrorCodesMax ? std::string(code) : "other"] += count;
}

std::uint64_t Usage::error_total() const {
  std::uint64_t total = 0;
  for (const auto& [code, count] : errors) {
    total += count;
  }
  return total;
}

void Usage::add(const Usage& more) {
  commands += more.commands;
  received_bytes += more.received_bytes;
  sent_bytes += more.sent_bytes;
  hits += more.hits;
  misses += more.misses;
  throttled += more.throttled;
  cpu_ns += more.cpu_ns;
  latency_ns += more.latency_ns;
  for (std::size_t i = 0; i < LatencyBuckets::kCount; ++i) {
    latency.counts[i] += more.latency.counts[i];
  }
  for (const auto& [code, count] : more.errors) {
    count_error(code, count);
  }
}

}  // namespace ostraka::gateway
