#include "codec/etcd/snapshot/bolt_writer.h"

#include "base/assert.h"
#include "codec/etcd/snapshot/bolt_layout.h"

#include <algorithm>
#include <limits>

namespace ostraka::etcd::bolt {
namespace {

constexpr std::uint64_t kPageBytes = 4096;
constexpr std::uint64_t kMetaPages = 2;
// A leaf leaves up to one page unused, so large leaves keep the reserved size close to the data's.
// bbolt splits a leaf when it first changes it.
constexpr std::uint64_t kLeafBytes = 16 * kPageBytes;
constexpr std::size_t kBranchChildren = 120;
// bbolt panics if it rebalances the only child of a branch.
constexpr std::size_t kBranchChildrenMin = 2;
constexpr std::uint64_t kPaddingPagesPerStep = 64;

constexpr std::uint64_t pages_for(std::uint64_t bytes) {
  return (bytes + kPageBytes - 1) / kPageBytes;
}

std::uint64_t pages_max(const BucketSize& bucket) {
  const std::uint64_t bytes = bucket.bytes + (bucket.entries * kElementBytes);
  std::uint64_t nodes = std::min(bucket.entries, bytes / kLeafBytes) + 1;
  std::uint64_t pages = ((bytes + (nodes * kHeaderBytes)) / kPageBytes) + nodes;
  while (nodes > 1) {
    const std::uint64_t children = std::min<std::uint64_t>(nodes, kBranchChildren + 1);
    nodes = (nodes + kBranchChildren - 1) / kBranchChildren;
    pages += nodes * pages_for(kHeaderBytes + (children * (kElementBytes + bucket.longest_key)));
  }
  return pages;
}

}  // namespace

Writer::Writer(const std::vector<BucketSize>& buckets) : page_count_(kMetaPages + 1) {
  for (const BucketSize& bucket : buckets) {
    page_count_ += pages_max(bucket);
  }
  while (next_page_ < kMetaPages) {
    base::Writer out(out_);
    out.u64(next_page_);
    out.u64(kMetaPage);
    out.u32(kMagic);
    out.u32(kFormatVersion);
    out.u32(kPageBytes);
    out.u32(0);
    out.u64(page_count_ - 1);
    out.u64(0);
    out.u64(std::numeric_limits<std::uint64_t>::max());  // no free list
    out.u64(page_count_);
    out.u64(next_page_);  // the transaction ID, whose parity selects the meta page
    out.u64(meta_checksum(base::ByteView(out_).substr(out_.size() - kMetaBytes)));
    end_page(1);
  }
}

std::uint64_t Writer::remaining() const {
  return (page_count_ - std::min(page_count_, next_page_)) * kPageBytes;
}

// The buffer always starts at a page boundary.
void Writer::end_page(std::uint64_t count) {
  out_.resize(pages_for(out_.size()) * kPageBytes);
  next_page_ += count;
}

Writer::Element Writer::write_node(const Node& node, std::uint16_t kind, std::uint32_t flags) {
  std::size_t offset = node.size() * kElementBytes;  // of the next key, from its element
  std::size_t bytes = kHeaderBytes + offset;
  for (const Element& element : node) {
    bytes += element.key.size() + element.value.size();
  }
  const std::uint64_t page = next_page_;
  base::Writer out(out_);
  out.u64(page);
  out.u16(kind);
  out.u16(static_cast<std::uint16_t>(node.size()));
  out.u32(static_cast<std::uint32_t>(pages_for(bytes) - 1));
  for (const Element& element : node) {
    if (kind == kLeafPage) {
      out.u32(flags);
    }
    out.u32(static_cast<std::uint32_t>(offset));
    out.u32(static_cast<std::uint32_t>(element.key.size()));
    kind == kLeafPage ? out.u32(static_cast<std::uint32_t>(element.value.size()))
                      : out.u64(element.child);
    offset = offset + element.key.size() + element.value.size() - kElementBytes;
  }
  for (const Element& element : node) {
    out.raw(element.key);
    out.raw(element.value);
  }
  end_page(pages_for(bytes));
  return {.key = node.empty() ? "" : node.front().key, .child = page};
}

void Writer::add_child(std::size_t level, Element child) {
  for (;; ++level) {
    branches_.resize(std::max(branches_.size(), level + 1));
    Node& node = branches_[level];
    node.push_back(std::move(child));
    if (node.size() < kBranchChildren + kBranchChildrenMin) {
      return;
    }
    Node rest(node.begin() + kBranchChildren, node.end());
    node.resize(kBranchChildren);
    child = write_node(std::exchange(node, std::move(rest)), kBranchPage);
  }
}

void Writer::end_leaf() {
  add_child(0, write_node(std::exchange(leaf_, {}), kLeafPage));
  leaf_bytes_ = 0;
}

void Writer::add(base::ByteView key, base::ByteView value) {
  OSTRAKA_ASSERT(leaf_.empty() ? !key.empty() : leaf_.back().key < key, "bbolt's keys ascend");
  if (leaf_bytes_ >= kLeafBytes) {
    end_leaf();
  }
  leaf_.push_back({.key = std::string(key), .value = std::string(value)});
  leaf_bytes_ += kElementBytes + key.size() + value.size();
}

void Writer::end_bucket(base::ByteView name) {
  end_leaf();
  for (std::size_t level = 0; branches_[level].size() > 1; ++level) {
    add_child(level + 1, write_node(branches_[level], kBranchPage));
  }
  Element bucket{.key = std::string(name)};
  base::Writer out(bucket.value);
  out.u64(branches_.back().front().child);
  out.u64(0);
  buckets_.insert(std::ranges::upper_bound(buckets_, name, {}, &Element::key), std::move(bucket));
  branches_.clear();
}

base::Status Writer::finish() {
  if (next_page_ >= page_count_) {
    return base::fail(base::ErrorCode::too_large, "the data exceeds its announced size");
  }
  const std::uint64_t padding = std::min(page_count_ - 1 - next_page_, kPaddingPagesPerStep);
  out_.append(padding * kPageBytes, '\0');
  next_page_ += padding;
  if (next_page_ == page_count_ - 1) {
    write_node(buckets_, kLeafPage, kBucketElement);
    OSTRAKA_ASSERT(next_page_ == page_count_, "the buckets' names fit one page");
  }
  return {};
}

}  // namespace ostraka::etcd::bolt
