// What a gateway asks a shard during a parallel scan, and the shard's replies.
//
// The request is a variant of mvcc_rows, so it is routed and admitted like a backup's request. It
// requires kClusterVersionParallelScans. Format: docs/formats/scan.md. Views point into the decoded
// bytes or into the caller's memory. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/txn/mvcc.h"
#include "codec/types/collection.h"
#include "model/cluster_version.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {

inline constexpr model::ClusterVersion kClusterVersionParallelScans{4};

// A flag of mvcc_rows, which then holds a ScanStep. Also a flag of choose_snapshot_timestamp for a
// sharded keyspace, which then locks no shard (routing/txn/snapshot/scan_timestamp.h).
inline constexpr std::uint32_t kForParallelScan = 16;

// The most keys in a page, and the most elements in a chunk of a collection.
inline constexpr std::int64_t kScanCountMax = 1000;

// The numbers are part of the wire format.
enum class ScanMode : std::uint8_t {
  entries = 0,    // keys and values; `limit` is a count
  measured = 1,   // sizes, by reading the keys; `limit` is the wanted bytes per sample
  estimated = 2,  // sizes according to the storage engine; `limit` likewise
};

// Reads one page of the positions [position, upper) from the shard that has `position`.
struct ScanStep {
  model::KeyspaceId keyspace = {};
  Timestamp timestamp = 0;
  std::int64_t expiry_time_ms = 0;  // at which expiry is evaluated
  ScanMode mode = ScanMode::entries;
  std::uint64_t limit = 1;  // at least 1
  base::ByteView position = {};
  base::ByteView resume = {};  // from the previous page
  base::ByteView upper = {};   // empty: the end of the keyspace
};
void add_scan_step(const ScanStep& step, CommandBuilder& command);
[[nodiscard]] inline bool is_for_parallel_scan(const Operation& operation) {
  return (operation.flags & kForParallelScan) != 0;
}
// nullopt if the operation is malformed.
[[nodiscard]] std::optional<ScanStep> decode_scan_step(const Operation& operation);

struct ScanPage {
  bool is_last = false;
  base::ByteView position = {};  // this and `resume` go into the next step
  base::ByteView resume = {};
  std::int64_t revision = 0;  // of an etcd keyspace at the timestamp; otherwise 0
  base::ByteView items = {};  // entries or samples, depending on the mode
};
void write_scan_page(const ScanPage& page, ResultWriter& out);
// nullopt here and below if the bytes have another shape.
[[nodiscard]] std::optional<ScanPage> read_scan_page(base::ByteView result);

struct ScanEtcdFields {
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;
  std::int64_t lease = 0;
};

// A key with its value, or with one chunk of a large collection.
struct ScanEntry {
  base::ByteView key = {};
  DataType type = DataType::string;
  std::int64_t expiry_ms = 0;  // 0: no TTL
  std::uint64_t chunk = 0;     // counts the entries of this key
  bool has_more = false;       // another chunk follows
  base::ByteView value = {};   // the string, or the elements
  std::optional<ScanEtcdFields> etcd = {};
};
void append_scan_entry(std::string& items, const ScanEntry& entry);
[[nodiscard]] std::optional<std::vector<ScanEntry>> read_scan_entries(base::ByteView items);

// Hash: field and value. Set: member. Sorted set: member and encoded score. List: position and
// item. Stream: encoded ID, and the list of fields and values.
struct ScanElement {
  base::ByteView name = {};
  base::ByteView value = {};
  std::int64_t expiry_ms = 0;  // of a hash field; 0: no TTL
};
void append_scan_element(std::string& value, const ScanElement& element);
// Also checks the sizes of scores and IDs, and the fields of stream entries.
[[nodiscard]] std::optional<std::vector<ScanElement>> read_scan_elements(const ScanEntry& entry);

// The size of the positions from the previous sample's end, or from the step's position, to `end`.
struct ScanSample {
  base::ByteView end = {};  // empty: the end of the keyspace
  std::uint64_t bytes = 0;
};
void append_scan_sample(std::string& items, const ScanSample& sample);
[[nodiscard]] std::optional<std::vector<ScanSample>> read_scan_samples(base::ByteView items);

}  // namespace ostraka::codec
