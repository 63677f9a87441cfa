// Writes a bbolt database front to back, with one node of each tree level in memory.
//
// The meta pages come first and state the size of the file, so the caller reserves an upper bound.
// The root is the last page. The file has no free list, so bbolt treats the unused pages as free.
// Threads: one.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::etcd::bolt {

// Upper bounds on the contents of a bucket.
struct BucketSize {
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;  // of all keys and values
  std::uint64_t longest_key = 0;
};

class Writer {
 public:
  explicit Writer(const std::vector<BucketSize>& buckets);

  // Adds to the current bucket. Keys ascend, and are not empty.
  void add(base::ByteView key, base::ByteView value);
  // Names the current bucket and starts the next. The names are distinct, and fit one page.
  void end_bucket(base::ByteView name);
  // Writes a bounded part of the file's end. Call it after the last bucket until remaining() is 0.
  // Errors: too_large, if the buckets exceeded their bounds.
  [[nodiscard]] base::Status finish();

  [[nodiscard]] std::size_t buffered() const { return out_.size(); }
  // Removes the buffered output.
  [[nodiscard]] std::string take() { return std::exchange(out_, {}); }
  // The bytes of the file that are not written yet.
  [[nodiscard]] std::uint64_t remaining() const;

 private:
  struct Element {
    std::string key;
    std::string value = {};
    std::uint64_t child = 0;  // in a branch
  };
  using Node = std::vector<Element>;

  // Returns the element that the parent needs.
  Element write_node(const Node& node, std::uint16_t kind, std::uint32_t flags = 0);
  void end_leaf();
  void add_child(std::size_t level, Element child);
  void end_page(std::uint64_t count);

  std::uint64_t page_count_;
  std::uint64_t next_page_ = 0;
  Node leaf_;
  std::size_t leaf_bytes_ = 0;
  std::vector<Node> branches_;  // the open node of each level, lowest first
  Node buckets_;
  std::string out_;
};

}  // namespace ostraka::etcd::bolt
