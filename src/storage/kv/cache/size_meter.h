// The logical size of one database in one shard: the bytes of its keys, values and collection rows.
//
// The size is not stored. A scan measures the existing data in bounded steps, and a write adjusts
// the size if the scan has passed the written key or row. The size is therefore a lower bound until
// the scan ends, and exact afterwards. Expired keys count until they are removed.
//
// The meter remembers the size of each row-encoded collection, because deleting a collection does
// not read its rows. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::kv {

class SizeMeter {
 public:
  SizeMeter(ShardState& state, model::KeyspaceId keyspace) : state_(state), keyspace_(keyspace) {}

  // Forgets all sizes. An empty database needs no scan.
  void restart(bool is_empty);
  // One step of the scan. A step that fails has no effect. Errors: those of the engine.
  [[nodiscard]] base::Status measure();

  // Each is called before the change is recorded, and never in a dry run. `slot` has the new value
  // and the old expiry. `expiry_ms` is the new expiry; none: the key is removed.
  void on_record(const Slot& slot, std::optional<std::int64_t> expiry_ms);
  void on_rows_created(const std::string& rows);
  void on_rows_released(const std::string& rows);
  void on_row(base::ByteView row, std::optional<std::size_t> value_bytes, bool is_new);

  [[nodiscard]] bool is_measured() const { return !next_key_.has_value() && unmeasured_.empty(); }
  [[nodiscard]] std::uint64_t bytes() const { return totals_.bytes; }
  [[nodiscard]] std::uint64_t keys() const { return totals_.keys; }
  [[nodiscard]] std::uint64_t keys_with_ttl() const { return totals_.keys_with_ttl; }
  // What deleting this key would subtract from bytes() once everything is measured.
  [[nodiscard]] std::uint64_t bytes_of(base::ByteView stored_key, const LiveRecord& record) const;

 private:
  struct Totals {
    std::uint64_t bytes = 0;
    std::uint64_t keys = 0;
    std::uint64_t keys_with_ttl = 0;
  };
  struct Rows {
    std::uint64_t bytes = 0;
    std::optional<std::string> next_row = {};  // where the scan continues; none: it has ended
    bool has_key = false;                      // only then do the bytes count
  };

  [[nodiscard]] base::Status measure_keys();
  [[nodiscard]] base::Status measure_rows(std::size_t& budget);
  // A key refers to these rows.
  void attach(const std::string& rows);
  [[nodiscard]] std::size_t key_bytes(base::ByteView stored_key) const;

  ShardState& state_;
  const model::KeyspaceId keyspace_;
  Totals totals_;
  std::optional<std::string> next_key_ = std::string();  // a position; none: the scan has ended
  std::map<std::string, Rows, std::less<>> rows_;        // by the prefix of the rows
  std::set<std::string> unmeasured_;                     // the prefixes that have a next_row
  std::vector<std::string> created_;                     // the prefixes created by created_in_
  model::LogIndex created_in_;
  std::string old_value_;
};

}  // namespace ostraka::kv
