#include "cluster/reports/load_samples.h"

#include "codec/cluster/position.h"
#include "codec/command/operation.h"
#include "codec/txn/transaction.h"

#include <algorithm>
#include <vector>

namespace ostraka::cluster {
namespace {

// The cut at or before a sampled position that leaves the least on the larger side. None if more
// than three quarters would stay together. `held` is sorted.
std::optional<std::string> most_even_cut(const std::vector<base::ByteView>& held,
                                         const model::ShardBounds& bounds, bool keeps_tags) {
  std::optional<std::string> best;
  std::size_t least = held.size() * 3 / 4;
  for (const base::ByteView candidate : held) {
    const base::ByteView cut =
        keeps_tags ? codec::split_point_before(bounds.partition, candidate) : candidate;
    if (cut <= bounds.lower) {
      continue;
    }
    const auto below = static_cast<std::size_t>(std::ranges::lower_bound(held, cut) - held.begin());
    const std::size_t larger = std::max(below, held.size() - below);
    if (below > 0 && larger < least) {
      least = larger;
      best = std::string(cut);
    }
  }
  return best;
}

}  // namespace

// Takes one key of each interval, at a varying position. With a fixed position, a client that
// repeats a pipeline of 2, 4 or 16 keys would seem to use only one of them.
bool LoadSample::is_next_sampled() {
  constexpr std::uint64_t kGoldenRatio = 0x9e37'79b9'7f4a'7c15;  // Fibonacci hashing
  const std::uint64_t position = (seen_ / kSampleInterval * kGoldenRatio) >> 32;
  return seen_++ % kSampleInterval == position % kSampleInterval;
}

void LoadSample::take(base::ByteView command, model::Partition partition) {
  codec::CommandReader reader(command);
  codec::Operation operation;
  do {
    if (!reader.next(operation).value_or(false)) {
      return;
    }
  } while (codec::has_no_key(operation.code));
  if (operation.key.empty() || codec::is_shard_operation(operation.code)) {
    return;
  }
  keep(operation.key, partition);
}

void LoadSample::keep(base::ByteView key, model::Partition partition) {
  std::string& place = positions_[taken_++ % kSamplesMax];
  place.clear();
  codec::append_position(place, partition, key);
}

void LoadSample::note(base::ByteView command, model::Partition partition) {
  std::uint64_t keys = 0;
  if (!codec::has_one_operation(command)) {
    codec::CommandReader reader(command);
    for (codec::Operation operation; reader.next(operation).value_or(false);) {
      // Transaction steps and resharding traffic do not count as client load.
      if (operation.key.empty() || codec::is_txn_step(operation.code) ||
          codec::is_shard_operation(operation.code) ||
          operation.code == codec::OpCode::import_chunk) {
        continue;
      }
      ++keys;
      if (is_next_sampled()) {
        keep(operation.key, partition);
      }
    }
  }
  if (keys > 0) {
    extra_keys_ += keys - 1;
  } else if (is_next_sampled()) {
    take(command, partition);
  }
}

void LoadSample::note_key(base::ByteView key, model::Partition partition) {
  std::string& place = drawn_[draws_++ % kDraws];
  place.clear();
  codec::append_position(place, partition, key);
}

bool LoadSample::is_draw_due(const model::ShardBounds& bounds, std::uint64_t shard_bytes) {
  constexpr std::uint64_t kReportsPerDraw = 16;  // keys may change while the size does not
  if (!has_drawn_within(bounds)) {
    smallest_bytes_ = shard_bytes;
    return true;
  }
  smallest_bytes_ = std::min(smallest_bytes_, shard_bytes);
  if (shard_bytes > smallest_bytes_ + smallest_bytes_ / 4) {
    smallest_bytes_ = shard_bytes;
    renewed_at_draw_ = draws_;
  }
  return draws_ < renewed_at_draw_ + kDraws || ++skipped_draws_ % kReportsPerDraw == 0;
}

bool LoadSample::has_drawn_within(const model::ShardBounds& bounds) const {
  return draws_ >= kDraws && std::ranges::all_of(drawn_, [&bounds](const std::string& key) {
           return bounds.holds(key);
         });
}

std::optional<std::string> LoadSample::middle_of_keys(const model::ShardBounds& bounds) const {
  std::vector<std::string> held;
  for (std::size_t i = 0; i < std::min(draws_, kDraws); ++i) {
    if (bounds.holds(drawn_[i])) {
      held.push_back(drawn_[i]);
    }
  }
  if (held.size() < kDraws) {
    return std::nullopt;
  }
  std::ranges::sort(held);
  std::string cut(codec::split_point_before(bounds.partition, held[kDraws / 2]));
  // Below the first quarter of the keys, a cut between tags would hardly shrink the shard.
  if (bounds.splits_tags && cut <= held[kDraws / 4]) {
    cut = held[kDraws / 2];
  }
  return cut > bounds.lower ? std::optional(std::move(cut)) : std::nullopt;
}

std::vector<base::ByteView> LoadSample::sampled_keys_within(
    const model::ShardBounds& bounds) const {
  constexpr std::size_t kEnough = 64;
  std::vector<base::ByteView> held;
  for (std::size_t i = 0; i < std::min(taken_, kSamplesMax); ++i) {
    if (bounds.holds(positions_[i])) {
      held.push_back(positions_[i]);
    }
  }
  if (held.size() < kEnough) {
    return {};
  }
  std::ranges::sort(held);
  return held;
}

std::optional<std::string> LoadSample::hot_key(const model::ShardBounds& bounds) const {
  const std::vector<base::ByteView> held = sampled_keys_within(bounds);
  if (held.empty()) {
    return std::nullopt;
  }
  const base::ByteView median = held[held.size() / 2];  // a majority key is also the median
  const base::ByteView key = codec::key_at(bounds.partition, median);
  const auto half = std::ssize(held) / 2;
  if (std::ranges::count(held, median) > half) {
    return std::string(key);
  }
  const auto tag_at = [&bounds](base::ByteView position) {
    return codec::split_point_before(bounds.partition, position);
  };
  if (codec::hash_tag_of(key) != key && std::ranges::count(held, tag_at(median), tag_at) > half) {
    return "{" + std::string(codec::hash_tag_of(key)) + "}*";
  }
  return std::nullopt;
}

std::optional<std::string> LoadSample::split_key(const model::ShardBounds& bounds,
                                                 bool is_large) const {
  if (is_large) {
    const std::optional<std::string> by_keys = middle_of_keys(bounds);
    return by_keys.has_value() ? by_keys : middle(bounds);
  }
  // If the load cannot be halved, splitting by key count would repeat without any benefit.
  return sampled_keys_within(bounds).empty() ? middle_of_keys(bounds) : middle(bounds);
}

std::optional<std::string> LoadSample::middle(const model::ShardBounds& bounds) const {
  const std::vector<base::ByteView> held = sampled_keys_within(bounds);
  // A cut inside a tag turns its multi-key commands into transactions, so it is the last resort.
  std::optional<std::string> cut = most_even_cut(held, bounds, /*keeps_tags=*/true);
  return cut.has_value() || !bounds.splits_tags ? cut
                                                : most_even_cut(held, bounds, /*keeps_tags=*/false);
}

}  // namespace ostraka::cluster
