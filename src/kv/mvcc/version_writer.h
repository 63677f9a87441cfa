// Writes what a key or a row of a collection held, in front of the write that changes it: once for
// each entry and moment.
//
// Off, which it is where no past is kept and while writes are only tried, it costs a write one
// comparison. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/txn/mvcc.h"
#include "kv/mvcc/version_key.h"
#include "kv/state/pending.h"
#include "port/engine.h"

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
  // `batch` outlives it.
  explicit OldVersionWriter(const std::unique_ptr<port::WriteBatch>& batch) : batch_(batch) {}

  [[nodiscard]] bool is_on() const { return is_on_; }
  bool exchange_on(bool is_on) { return std::exchange(is_on_, is_on); }
  // Of the writes from here on; 0: they leave nothing. `version` is that of their entry.
  void write_at(codec::Timestamp timestamp, std::uint64_t version);

  // Operations change a slot where it is, and say only afterwards that they have.
  void may_change(const Slot& slot);
  void has_changed(const Slot& slot);
  // Whether what the row holds has to be told.
  [[nodiscard]] bool wants_element(base::ByteView row);
  void note_element(base::ByteView row, std::optional<base::ByteView> value);
  // The rows that begin so are those of a collection that no former record names.
  void note_new_collection(const std::string& rows) { new_collection_ = rows; }
  void note_keyspaces(const std::string& version_prefix, base::ByteView table);
  // All keys are removed unseen.
  void note_flush() {
    records_.clear();
    unwritten_ = 0;
  }

  // What a write cannot say itself: the entry fails by it.
  void fail(const base::Error& error) { failure_ = failure_.value_or(error); }
  [[nodiscard]] base::Status status() const {
    return failure_.has_value() ? std::unexpected(*failure_) : base::Status();
  }

  // Whether the engine may lack writes up to the moment, or something that readers of it need.
  [[nodiscard]] bool is_unwritten(codec::Timestamp timestamp) const {
    return unwritten_ <= timestamp;
  }
  void note_written() { unwritten_ = std::numeric_limits<codec::Timestamp>::max(); }
  // Whether there may be former rows that the last call did not say so of.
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
  // By stored key, of this entry and moment; none: it is written.
  std::map<std::string, std::optional<std::string>, std::less<>> records_;
  std::set<std::string, std::less<>> elements_;
  std::string new_collection_;
  std::optional<base::Error> failure_;
  codec::Timestamp unwritten_ = std::numeric_limits<codec::Timestamp>::max();
  bool has_changes_ = true;
};

}  // namespace ostraka::kv
