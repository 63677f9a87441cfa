#include "storage/tables/manifest.h"

#include "base/assert.h"
#include "base/wire.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace ostraka::tables {
namespace {

// Keys are rarely spread evenly. With part of the weight on the middle, every cut takes at least an
// eighth of a reference, so a shard does not keep its whole estimated size through several splits.
std::uint64_t cautious_share_before(const KeyRange& range, base::ByteView key) {
  const std::uint64_t share = share_before(range, key);
  return key > range.lower && key < range.upper ? ((3 * share) + (kWholeShare / 2)) / 4 : share;
}

// Appends the part of `ref` within `range`, if there is any.
void append_part(const TableRef& ref, const KeyRange& range, Run& out) {
  if (range.is_empty() || !range.overlaps(ref.keys)) {
    return;
  }
  const std::uint64_t share =
      cautious_share_before(ref.keys, range.upper) - cautious_share_before(ref.keys, range.lower);
  out.push_back({.table = ref.table,
                 .index = ref.index,
                 .keys = {.lower = std::max(ref.keys.lower, range.lower),
                          .upper = std::min(ref.keys.upper, range.upper)},
                 .bytes = std::max<std::uint64_t>(ref.bytes * share / kWholeShare, 1),
                 .rows = ref.rows * share / kWholeShare,
                 .tombstones = ref.tombstones * share / kWholeShare});
}

bool is_sorted(const Run& run) {
  return std::ranges::none_of(run, [](const TableRef& ref) { return ref.keys.is_empty(); }) &&
         std::ranges::adjacent_find(run, [](const TableRef& a, const TableRef& b) {
           return a.keys.upper > b.keys.lower;
         }) == run.end();
}

void table_ref_layout(wire::Io& io, TableRef& m) {
  table_id_layout(io, m.table);
  io.varint(m.index.offset);
  io.varint(m.index.bytes);
  io.check(m.index.bytes != 0);
  key_range_layout(io, m.keys);
  io.varint(m.bytes);
  io.varint(m.rows);
  io.varint(m.tombstones);
}

void run_layout(wire::Io& io, Run& m) {
  io.list(m, table_ref_layout);
  io.check(is_sorted(m));
}

}  // namespace

std::string name_of(const TableId& table) {
  return fmt::format("{}-{}-{:016x}.table", table.shard.value(), table.sequence, table.random);
}

std::optional<TableId> parse_table_name(base::ByteView name) {
  base::ByteView rest = name;
  const auto take = [&rest](int radix) {
    std::uint64_t number = 0;
    const char* const end = std::from_chars(rest.begin(), rest.end(), number, radix).ptr;
    rest.remove_prefix(std::min(rest.size(), static_cast<std::size_t>(end - rest.begin()) + 1));
    return number;
  };
  const TableId table{.shard = model::ShardId(take(10)), .sequence = take(10), .random = take(16)};
  return name_of(table) == name ? std::optional(table) : std::nullopt;
}

Run::const_iterator first_ending_after(const Run& run, base::ByteView key) {
  return std::ranges::upper_bound(
      run, key, {}, [](const TableRef& ref) -> base::ByteView { return ref.keys.upper; });
}

std::uint64_t bytes_of(const Run& run) {
  std::uint64_t bytes = 0;
  for (const TableRef& ref : run) {
    bytes += ref.bytes;
  }
  return bytes;
}

std::uint64_t approximate_bytes(const Manifest& manifest, const KeyRange& range) {
  std::uint64_t bytes = 0;
  for (const Run& run : manifest.runs) {
    for (auto ref = first_ending_after(run, range.lower);
         !range.is_empty() && ref != run.end() && ref->keys.lower < range.upper; ++ref) {
      bytes += ref->bytes *
               (share_before(ref->keys, range.upper) - share_before(ref->keys, range.lower)) /
               kWholeShare;
    }
  }
  return bytes;
}

void remove_range(Run& run, const KeyRange& range) {
  Run rest;
  for (TableRef& ref : run) {
    if (range.is_empty() || !range.overlaps(ref.keys)) {
      rest.push_back(std::move(ref));
    } else {
      append_part(ref, {.lower = ref.keys.lower, .upper = range.lower}, rest);
      append_part(ref, {.lower = range.upper, .upper = ref.keys.upper}, rest);
    }
  }
  run = std::move(rest);
}

void remove_range(Manifest& manifest, const KeyRange& range) {
  for (Run& run : manifest.runs) {
    remove_range(run, range);
  }
}

void keep_ranges(Manifest& manifest, const std::vector<KeyRange>& ranges) {
  for (Run& run : manifest.runs) {
    Run kept;
    for (const TableRef& ref : run) {
      for (const KeyRange& range : ranges) {
        append_part(ref, range, kept);
      }
    }
    run = std::move(kept);
  }
}

void insert(Run& run, const Run& added) {
  run.insert(run.end(), added.begin(), added.end());
  std::ranges::sort(run, {}, [](const TableRef& ref) -> base::ByteView { return ref.keys.lower; });
  OSTRAKA_ASSERT(is_sorted(run), "the tables of a run do not overlap");
}

// The oldest runs are the largest, so the runs are paired from that end.
void absorb(Manifest& manifest, const Manifest& other) {
  if (manifest.location.url.empty()) {
    manifest.location = other.location;
  }
  manifest.sequence = std::max(manifest.sequence, other.sequence);
  manifest.flushed_version = std::min(manifest.flushed_version, other.flushed_version);
  std::vector<Run>& runs = manifest.runs;
  runs.insert(runs.begin(), std::max(runs.size(), other.runs.size()) - runs.size(), Run());
  for (std::size_t i = 0; i < other.runs.size(); ++i) {
    insert(runs[runs.size() - other.runs.size() + i], other.runs[i]);
  }
}

void table_id_layout(wire::Io& io, TableId& m) {
  io.varint(m.shard);
  io.varint(m.sequence);
  io.u64(m.random);
}

void key_range_layout(wire::Io& io, KeyRange& m) {
  io.bytes(m.lower);
  io.bytes(m.upper);
}

void manifest_layout(wire::Io& io, Manifest& m) {
  io.bytes(m.location.url);
  io.bytes(m.location.folder);
  io.varint(m.sequence);
  io.varint(m.flushed_version);
  io.list(m.runs, run_layout);
}

}  // namespace ostraka::tables
