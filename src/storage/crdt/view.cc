#include "storage/crdt/view.h"

#include "codec/resp/resp_number.h"
#include "codec/types/score.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <tuple>

namespace ostraka::crdt {
namespace {

using model::ConflictPolicy;

bool beats(const Write& a, const Write& b, ConflictPolicy policy) {
  if (policy == ConflictPolicy::site_priority && a.rank != b.rank) {
    return a.rank < b.rank;
  }
  return std::tie(a.timestamp, a.site) > std::tie(b.timestamp, b.site);
}

bool outlasts(const Write& a, const Write& b) {
  const auto end_of = [](const Write& ttl) {
    return ttl.expiry_ms == 0 ? std::numeric_limits<std::int64_t>::max() : ttl.expiry_ms;
  };
  return end_of(a) > end_of(b);
}

bool has_increments(const Cell& cell) { return std::ranges::any_of(cell.tallies, &Tally::is_live); }

std::uint64_t integer_of(const Tally& tally) {
  return tally.is_live() ? tally.total.bits - tally.discarded().bits : 0;
}

double score_of(const Tally& tally) {
  return tally.is_live() ? std::bit_cast<double>(tally.total.bits) -
                               std::bit_cast<double>(tally.discarded().bits)
                         : 0;
}

// Opposite infinities add up to NaN, which is not a valid score.
std::string valid_score(double score) {
  return codec::encode_score(std::isnan(score) || score == 0 ? 0.0 : score);
}

bool is_number(base::ByteView value, Arithmetic arithmetic) {
  return arithmetic == Arithmetic::score ? value.size() == codec::kScoreBytes
                                         : codec::parse_resp_integer(value).has_value();
}

// All sites add the tallies in the same order, so they round scores alike.
std::string sum_of(const Write* start, const Cell& cell, Arithmetic arithmetic) {
  if (arithmetic == Arithmetic::score) {
    double sum = start == nullptr ? 0 : codec::decode_score(start->value);
    for (const Tally& tally : cell.tallies) {
      sum += score_of(tally);
    }
    return valid_score(sum);
  }
  auto sum = static_cast<std::uint64_t>(
      start == nullptr ? 0 : codec::parse_resp_integer(start->value).value_or(0));
  for (const Tally& tally : cell.tallies) {
    sum += integer_of(tally);
  }
  return std::to_string(static_cast<std::int64_t>(sum));
}

template <typename Applies>
const Write* expiry_among(const Cell& head, ConflictPolicy policy, Applies applies) {
  const Write* best = nullptr;
  for (const Write& ttl : head.expiries) {
    if (ttl.is_live() && applies(ttl) &&
        (best == nullptr ||
         (keeps_additions(policy) ? outlasts(ttl, *best) : beats(ttl, *best, policy)))) {
      best = &ttl;
    }
  }
  return best;
}

}  // namespace

const Write* winner_of(const std::vector<Write>& writes, ConflictPolicy policy) {
  const Write* winner = nullptr;
  for (const Write& write : writes) {
    if (write.is_live() && (winner == nullptr || beats(write, *winner, policy))) {
      winner = &write;
    }
  }
  return winner;
}

bool has_value(const Cell& cell, ConflictPolicy policy) {
  const Write* const winner = winner_of(cell.values, policy);
  return winner != nullptr ? !winner->is_removal : has_increments(cell);
}

std::optional<std::string> value_of(const Cell& cell, ConflictPolicy policy,
                                    Arithmetic arithmetic) {
  if (!has_value(cell, policy)) {
    return std::nullopt;
  }
  const Write* const winner = winner_of(cell.values, policy);
  if (winner != nullptr && (!has_increments(cell) || !is_number(winner->value, arithmetic))) {
    return winner->value;
  }
  return sum_of(winner, cell, arithmetic);
}

bool has_conflict(const Cell& cell, ConflictPolicy policy, Arithmetic arithmetic) {
  const Write* const winner = winner_of(cell.values, policy);
  if (winner == nullptr) {
    return false;
  }
  const auto differs = [winner](const Write& other) {
    return other.is_live() &&
           (other.is_removal != winner->is_removal || other.value != winner->value);
  };
  return std::ranges::any_of(cell.values, differs) ||
         (has_increments(cell) && !is_number(winner->value, arithmetic));
}

std::string value_of(const Tally& tally, Arithmetic arithmetic) {
  return arithmetic == Arithmetic::score
             ? valid_score(score_of(tally))
             : std::to_string(static_cast<std::int64_t>(integer_of(tally)));
}

// A cache entry must not become permanent because it has beaten a value without a TTL. Siblings all
// stay until the last of their TTLs.
const Write* string_expiry_of(const Cell& head, ConflictPolicy policy) {
  const Write* const winner = winner_of(head.values, policy);
  const auto applies = [&](const Write& ttl) {
    const auto is_its_loser = [&](const Write& value) {
      return &value != winner && value.is_live() && value.site == ttl.site;
    };
    return ttl.is_extension || policy == ConflictPolicy::siblings ||
           std::ranges::none_of(head.values, is_its_loser);
  };
  return expiry_among(head, policy, applies);
}

const Write* collection_expiry_of(const Cell& head, ConflictPolicy policy) {
  return expiry_among(head, policy, [](const Write& ttl) { return ttl.is_extension; });
}

}  // namespace ostraka::crdt
