// The messages of command.h that etcd's protocol lacks. They travel only between a front end and
// the store, as protobuf; docs/formats/etcd.md has the field numbers. Threads: values.
//
// A `key` and a `range_end` mean what they mean in a RangeRequest. In every `header`, the store
// sets `revision` to its current revision and `raft_term` to its generation.
#pragma once

#include "codec/etcd/messages.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::etcd {

// Reads the next part of a range, in ascending key order. A step examines a bounded number of rows
// and bytes, so it may return few keys or none although the range continues.
//
// Errors: the key is empty; the revision is compacted (also between two steps) or in the future.
struct RangeStepRequest {
  // The whole range, in every step. The store ignores `sort_order`, `sort_target` and
  // `serializable`, and applies the revision filters, `keys_only` and `count_only`. `limit` is the
  // most keys that this step returns. After the first step, set `revision` to the response's.
  RangeRequest range = {};
  // Empty in the first step, and then the previous response's `next_key`.
  std::string resume_key = {};
  // Ends the step once it has `limit` keys. Otherwise the step goes on counting.
  bool stop_at_limit = false;
  static const Schema kSchema;
};

struct RangeStepResponse {
  ResponseHeader header = {};
  std::int64_t revision = 0;  // at which the step read
  std::vector<KeyValue> kvs = {};
  // The keys that the step passed, whether or not the filters and the limit let it return them. The
  // sum over all steps is RangeResponse::count.
  std::int64_t count = 0;
  // One of those keys passed the filters and was left out because of `limit`. Never set with
  // `count_only` or `stop_at_limit`.
  bool more = false;
  // Where the next step resumes, which need not be an existing key. Empty: the range is finished.
  std::string next_key = {};
  static const Schema kSchema;
};

// Reads the events of a key range from the change log, in the order of their revisions and, within
// a revision, of their operations. The cursor (`revision`, `sequence`) is the first change to
// examine. A step examines a bounded number of changes and bytes, inside the range or not.
struct ChangesRequest {
  std::string key = {};  // "\0" with the `range_end` "\0" selects all keys
  std::string range_end = {};
  // May be in the future. 0: the revision after the current revision.
  std::int64_t revision = 0;
  std::uint64_t sequence = 0;      // 0, or the previous response's `next_sequence`
  bool prev_kv = false;            // as in etcd, the events of the compacted revision never have it
  std::int64_t last_revision = 0;  // the step ends after this revision; 0: no such limit
  std::uint64_t max_bytes = 0;     // lowers the store's limit on the bytes examined; 0: does not
  static const Schema kSchema;
};

// The events are complete up to and including the revision `next_revision - 1`. The reader has
// caught up if `next_revision > header.revision`. For a cursor in the future, the response repeats
// the cursor, so progress is min(next_revision - 1, header.revision).
//
// If `next_sequence` is 0, the step ended between two revisions. Otherwise one revision is too
// large for a step: all `events` belong to `next_revision`, and further steps return its rest. An
// event's revision is `kv.mod_revision`.
struct ChangesResponse {
  ResponseHeader header = {};
  std::vector<Event> events = {};
  std::int64_t next_revision = 0;
  std::uint64_t next_sequence = 0;
  std::int64_t compact_revision = 0;  // always set; 0 if nothing has been compacted
  // The cursor is below `compact_revision`. There are no events, and the cursor is repeated.
  bool is_compacted = false;
  // 0 while authentication is disabled. If it has changed, watches must be checked again.
  std::uint64_t auth_revision = 0;
  static const Schema kSchema;
};

struct LeaseRecord {
  std::int64_t id = 0;
  std::int64_t granted_ttl = 0;  // seconds
  std::int64_t remaining_ms = 0;
  static const Schema kSchema;
};

// Lists a bounded number of leases, in the order of their IDs as unsigned numbers.
struct LeaseStepRequest {
  std::int64_t first_id = 0;  // 0 in the first step, and then the previous response's `next_id`
  static const Schema kSchema;
};

struct LeaseStepResponse {
  ResponseHeader header = {};
  std::vector<LeaseRecord> leases = {};
  std::int64_t next_id = 0;  // 0: the list is finished
  static const Schema kSchema;
};

// Applies until the first `configure` command.
inline constexpr std::uint64_t kCompactAfterMsDefault = 3'600'000;

// `configure` replaces all settings. Only an internal caller may send it.
struct StoreSettings {
  std::uint64_t compact_after_ms = 0;  // the age at which history is compacted; 0: never
  static const Schema kSchema;
};

// `status` needs no permission, and also works during a load.
struct StoreStatus {
  ResponseHeader header = {};
  std::int64_t compact_revision = 0;  // 0 if nothing has been compacted
  std::uint64_t key_count = 0;
  std::uint64_t lease_count = 0;
  std::uint64_t live_bytes = 0;     // of the current keys and values
  std::uint64_t history_bytes = 0;  // of the change log, including compacted rows not yet deleted
  StoreSettings settings = {};
  bool is_loading = false;
  std::uint64_t load_id = 0;     // of the unfinished or the last load
  bool accepts_updates = false;  // see LoadRequest::is_update
  static const Schema kSchema;
};

// A row of the users and roles, as storage/etcd/backup_rows.h finds it in a backup.
struct AuthRow {
  std::string key = {};
  std::string value = {};
  static const Schema kSchema;
};

// One batch of a restore or an import. Only an internal caller may send it.
//
// The first batch requires a store without keys and leases. From then until a batch has `finish`,
// no lease expires, and every command except `status`, `configure`, `tick` and `load` fails with
// Error::loading. A batch may be repeated before `finish`. It produces no events. Its parts take
// effect in the order of the fields.
struct LoadRequest {
  // Removes a bounded part of what an abandoned load has written, and ignores the other fields.
  // Repeat it until `key_count` and `lease_count` are 0.
  bool discard = false;
  std::vector<LeaseRecord> leases = {};
  // Stored with their revisions, version and lease. The lease must have been loaded.
  std::vector<KeyValue> kvs = {};
  std::vector<AuthRow> auth_rows = {};
  // The source's revision and generation (raft_term). The store keeps the highest of all batches.
  std::int64_t revision = 0;
  std::uint64_t generation = 0;
  // Ends the load. The revision becomes the highest of `revision`, the loaded keys' revisions and
  // the store's own revision + 1. All before it is compacted, and the generation rises.
  bool finish = false;
  // With `finish`, for a restore: the source may have gone on after the backup, so the revision
  // then rises to max(revision + 10^9, log time in microseconds).
  bool skip_revisions = false;
  // Keeps two loads from mixing their data. A load with an ID sets `begin` in its first batch, may
  // repeat any batch, and fails with Error::not_empty once another load has discarded its data.
  std::uint64_t load_id = 0;
  bool begin = false;
  // Auth rows will follow. A store with its own users or roles refuses now, before it closes.
  bool has_auth = false;
  // From cluster version 6, for a source that changes during the load. The batch brings its keys to
  // `revision`, and is ignored once a batch of a later revision has arrived: a delayed duplicate
  // would otherwise undo that batch. The batches of one revision must have distinct keys.
  bool is_update = false;
  std::vector<std::string> deleted_keys = {};  // only with `is_update`
  static const Schema kSchema;
};

}  // namespace ostraka::etcd
