// An ordered map under a key: what hashes, sets, sorted sets, lists and streams are made of.
//
// A small one lies in the key's record (packed.h). A larger one is *spread*: the record keeps its
// length and its identity, and each element is a row of its own (elements.h), so that an element
// costs what it is worth however many there are. That happens by itself, once, and stays so until
// the key is removed. Removing, replacing or expiring a key touches its record only: rows whose
// identity no record has are garbage, which every replica collects when it likes
// (element_garbage.h). docs/design/0012-collections.md.
//
// Threads: the shard's reactor. One that is edited ends with commit(); two of the same key must not
// be edited at once.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/types/collection.h"
#include "kv/state/live_keys.h"
#include "kv/state/pending.h"
#include "kv/types/collection/elements.h"
#include "kv/types/collection/packed.h"
#include "model/ids.h"
#include "versioned/version.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

// Which elements. Parts lie one behind the other; those of `members` and `items` are what the
// collection's size counts.
enum class Part : std::uint8_t {
  owner = 0,    // of this layer: the key that a spread collection was renamed to
  members = 1,  // found by name; their order, that of hashes, means nothing and spreads them evenly
  items = 2,    // in the order of their keys
  order = 3,    // the same, not counted: another order of the members
  counts = 4,   // not counted: how many elements lie between some of them, for ranks
  others = 5,   // not counted: what else a type keeps
  beside = 6,   // not counted: more about some members, by their names and in their order
};

// The record of a spread collection.
struct CollectionHeader {
  base::ByteView attributes;
  std::uint64_t size = 0;
  versioned::Version serial;  // the collection's identity
  base::ByteView
      origin_position;  // the position that its rows carry: that of the key under which it grew
};
// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<CollectionHeader> decode_collection_header(base::ByteView record);
void encode_collection_header(const CollectionHeader& root, std::string& record);
[[nodiscard]] inline bool is_row_encoded(base::ByteView record) {
  return record.starts_with(static_cast<char>(Form::spread));
}
[[nodiscard]] inline bool has_attributes(base::ByteView record) {
  const std::size_t length_at = is_row_encoded(record) ? 1 : packed::kHeaderBytes;
  return record.size() > length_at && record[length_at] != 0;
}
// What the rows of a collection begin with. `stored_key` is any key of its generation, as stored.
void append_rows_of(std::string& out, base::ByteView stored_key, const CollectionHeader& root);

class Collection {
 public:
  enum class Found : std::uint8_t { absent, other_type, present };

  Collection(LiveKeys& keys, codec::DataType type) : keys_(keys), type_(type) {}
  Collection(const Collection&) = delete;
  Collection& operator=(const Collection&) = delete;
  ~Collection() = default;

  // To read. Errors here and below: io_error, corruption.
  [[nodiscard]] base::Result<Found> open(model::KeyspaceId keyspace, base::ByteView key);
  // To change. What is absent begins with the first put().
  [[nodiscard]] base::Result<Found> edit(model::KeyspaceId keyspace, base::ByteView key);
  // To write anew, whatever the key holds; its deadline goes with it.
  [[nodiscard]] base::Status replace(model::KeyspaceId keyspace, base::ByteView key);
  // Between edit() and the first change: all elements go, the deadline stays.
  void clear();
  // Ends a change. Without elements the key is gone, unless it is a stream.
  void commit(model::LogIndex index);

  [[nodiscard]] codec::DataType type() const { return type_; }
  // Whether commit() has something to write.
  [[nodiscard]] bool is_changed() const { return changed_; }
  [[nodiscard]] std::uint64_t size() const;
  // Whether its elements are rows of their own.
  [[nodiscard]] bool is_row_encoded() const { return spread_; }
  // Few bytes that a type keeps in the record itself; empty at first.
  [[nodiscard]] base::ByteView attributes() const;
  void set_attributes(base::ByteView attributes);
  // Whether open() or edit() found any.
  [[nodiscard]] bool had_attributes() const { return had_attributes_; }

  // The value is valid until the next call.
  [[nodiscard]] base::Result<std::optional<base::ByteView>> find(Part part, base::ByteView key);
  // Whether it is new. Of parts that are not counted nothing is read, and the answer means nothing.
  [[nodiscard]] base::Result<bool> put(Part part, base::ByteView key, base::ByteView value);
  // The same of a counted part, for who has just looked: nothing is read.
  void put_known(Part part, base::ByteView key, base::ByteView value, bool is_new);
  // The same of a counted part, only if it is new; else nothing changes.
  [[nodiscard]] base::Result<bool> add(Part part, base::ByteView key, base::ByteView value);
  // Whether it was there; as put().
  [[nodiscard]] base::Result<bool> remove(Part part, base::ByteView key);
  // Of a counted part, one that is there: its value, which may be large, is not read.
  void remove_known(Part part, base::ByteView key);

 private:
  friend class ElementIterator;

  [[nodiscard]] const std::string& body() const { return slot_ != nullptr ? slot_->value : own_; }
  [[nodiscard]] std::string& body() { return slot_ != nullptr ? slot_->value : own_; }
  [[nodiscard]] base::Result<Found> take(base::ByteView record);
  void begin();
  bool put_packed(Part part, base::ByteView key, base::ByteView value);
  void spread();
  // The key of an element's row, in row_.
  void make_row(Part part, base::ByteView key);

  LiveKeys& keys_;
  codec::DataType type_;
  Slot* edited_ = nullptr;
  // Of a packed collection that is edited: it is changed where it lies. Else null.
  Slot* slot_ = nullptr;
  std::string own_;  // packed, else
  bool spread_ = false;
  bool changed_ = false;
  bool had_attributes_ = false;
  bool is_replaced_ = false;  // what the key held before is not what is written
  std::int64_t expiry_ms_ = 0;
  // Of a spread one:
  std::uint64_t size_ = 0;
  versioned::Version serial_;
  std::string attributes_;
  std::string origin_position_;
  std::string rows_;  // what its rows begin with

  std::string key_;  // scratch
  std::string row_;
  std::string value_;
};

// Elements of one part, in order, in either direction. Writing to the collection ends the walk.
class ElementIterator {
 public:
  enum class Direction : bool { forward, reverse };

  // Of [lower, upper); an empty upper is the end. Of `members` only all of them, or with scan_from.
  ElementIterator(const Collection& collection, Part part, Direction direction = Direction::forward,
                  base::ByteView lower = {}, base::ByteView upper = {});
  // Members from a place on; of a packed collection all of them.
  [[nodiscard]] static ElementIterator members_from(const Collection& collection,
                                                    std::uint64_t place, Part part = Part::members);

  [[nodiscard]] bool valid() const;
  void next();
  // Valid until next().
  [[nodiscard]] base::ByteView key() const;
  [[nodiscard]] base::ByteView value() const;
  // Where a member stands: never 0, rising, seldom that of another one. 0 in a packed collection.
  [[nodiscard]] std::uint64_t place() const;
  [[nodiscard]] base::Status status() const;

 private:
  std::vector<Element> packed_;        // those to come, the next one last
  std::unique_ptr<RowIterator> rows_;  // null: it is packed
  std::size_t skipped_ = 0;            // bytes of a row in front of the key
};

}  // namespace ostraka::kv
