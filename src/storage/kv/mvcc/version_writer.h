// Writes the old version of a record or collection row when a write changes it, once per entry and
// timestamp.
//
// The writer is off if the shard retains no history, and during dry runs. It then costs one
// comparison per write. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "port/engine.h"
#include "storage/kv/mvcc/version_key.h"
#include "storage/kv/state/pending.h"

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace ostraka::kv {

class OldVersionWriter {
 public:
  // `batch` outlives the writer.
  explicit OldVersionWriter(const std::unique_ptr<port::WriteBatch>& batch) : batch_(batch) {}

  [[nodiscard]] bool is_on() const { return is_on_; }
  bool exchange_on(bool is_on) { return std::exchange(is_on_, is_on); }
  // Sets the timestamp of subsequent writes; 0: they leave no old versions. `version` is the
  // version of their entry.
  void write_at(codec::Timestamp timestamp, std::uint64_t version);

  // Operations modify a slot in place and report the change afterwards, so may_change() saves the
  // old content first.
  void may_change(const Slot& slot);
  void has_changed(const Slot& slot);
  // Whether the caller must pass the row's old content to note_element().
  [[nodiscard]] bool wants_element(base::ByteView row);
  void note_element(base::ByteView row, std::optional<base::ByteView> value);
  // Rows with this prefix belong to a new collection, which no old version refers to.
  void note_new_collection(const std::string& rows) { new_collection_ = rows; }
  void note_keyspaces(const std::string& version_prefix, base::ByteView table);
  // All keys are removed without being read.
  void note_flush() {
    records_.clear();
    unwritten_ = 0;
  }

  // Records an error that the write cannot return itself. The entry then fails with it.
  void fail(const base::Error& error) { failure_ = failure_.value_or(error); }
  [[nodiscard]] base::Status status() const {
    return failure_.has_value() ? std::unexpected(*failure_) : base::Status();
  }

  // Whether the engine may lack writes up to `timestamp`, or data that a read at `timestamp` needs.
  [[nodiscard]] bool is_unwritten(codec::Timestamp timestamp) const {
    return unwritten_ <= timestamp;
  }
  void note_written() { unwritten_ = std::numeric_limits<codec::Timestamp>::max(); }
  // Whether old versions may have been added since the last call.
  [[nodiscard]] bool take_changed() { return std::exchange(has_changes_, false); }
  void note_update() { has_changes_ = true; }
  void reset();

 private:
  void put(base::ByteView version_prefix, base::ByteView encoded);

  const std::unique_ptr<port::WriteBatch>& batch_;
  bool is_on_ = false;
  codec::Timestamp timestamp_ = 0;
  std::uint64_t version_ = 0;
  std::uint32_t count_ = 0;
  // Saved content by stored key, for this entry and timestamp; none: already written.
  std::map<std::string, std::optional<std::string>, std::less<>> records_;
  std::set<std::string, std::less<>> elements_;
  std::string new_collection_;
  std::optional<base::Error> failure_;
  codec::Timestamp unwritten_ = std::numeric_limits<codec::Timestamp>::max();
  bool has_changes_ = true;
};

}  // namespace ostraka::kv
