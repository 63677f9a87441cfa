#include "codec/etcd/snapshot/bolt_reader.h"

#include "codec/etcd/snapshot/bolt_layout.h"

#include <algorithm>
#include <optional>
#include <string>

namespace ostraka::etcd::bolt {
namespace {

constexpr std::uint64_t kPageBytesMin = 512;
constexpr std::uint64_t kPageBytesMax = std::uint64_t{64} << 10;
constexpr int kTreeDepthMax = 32;

struct Meta {
  std::uint64_t page_bytes = 0;
  std::uint64_t root = 0;
  std::uint64_t page_count = 0;
  std::uint64_t transaction = 0;
};

std::optional<Meta> read_meta(base::ByteView file, std::uint64_t offset) {
  base::Reader page(file);
  page.raw(offset + kHeaderBytes);
  const base::ByteView bytes = page.raw(kMetaBytes);
  base::Reader in(bytes);
  if (page.u64() != meta_checksum(bytes) || in.u32() != kMagic || in.u32() != kFormatVersion) {
    return std::nullopt;
  }
  Meta meta{.page_bytes = in.u32()};
  in.u32();
  meta.root = in.u64();
  in.raw(2 * sizeof(std::uint64_t));
  meta.page_count = in.u64();
  meta.transaction = in.u64();
  if (meta.page_bytes < kPageBytesMin || meta.page_bytes > kPageBytesMax) {
    return std::nullopt;
  }
  return meta;
}

std::unexpected<base::Error> damaged_page(std::uint64_t page, const char* what) {
  return base::fail(base::ErrorCode::malformed, "page " + std::to_string(page) + " " + what);
}

}  // namespace

// One pass over a tree.
class Reader::Walk {
 public:
  // Each leaf element must have the `flags`.
  Walk(const Reader& file, std::uint32_t flags, const Visit& visit)
      : file_(file), flags_(flags), visit_(visit), bytes_left_(file.pages_.size()) {}

  base::Status page(std::uint64_t number, int depth = 0) {
    const std::uint64_t count = file_.pages_.size() / file_.page_bytes_;
    if (number >= count) {
      return damaged_page(number, "lies outside the file");
    }
    const base::ByteView rest = file_.pages_.substr(number * file_.page_bytes_);
    base::Reader header(rest);
    const std::uint64_t own_number = header.u64();
    header.u32();
    const std::uint64_t pages = std::uint64_t{header.u32()} + 1;
    if (own_number != number || pages > count - number || depth > kTreeDepthMax) {
      return damaged_page(number, "has a wrong header");
    }
    return node(rest.substr(0, pages * file_.page_bytes_), number, depth);
  }

  base::Status node(base::ByteView bytes, std::uint64_t number, int depth = 0) {
    base::Reader in(bytes);
    in.u64();
    const std::uint16_t kind = in.u16();
    const std::uint16_t elements = in.u16();
    in.u32();
    if (kind != kLeafPage && kind != kBranchPage) {
      return damaged_page(number, "is no part of a tree");
    }
    for (std::uint16_t i = 0; i < elements; ++i) {
      base::Reader data(in.rest());
      const std::uint32_t flags = kind == kLeafPage ? in.u32() : flags_;
      data.raw(in.u32());
      const base::ByteView key = data.raw(in.u32());
      const base::ByteView value = data.raw(kind == kLeafPage ? in.u32() : 0);
      const std::uint64_t child = kind == kLeafPage ? 0 : in.u64();
      // In a sound tree no byte belongs to two elements, so this also ends a cycle.
      const std::size_t size = kElementBytes + key.size() + value.size();
      if (!in.ok() || !data.ok() || flags != flags_ || size > bytes_left_) {
        return damaged_page(number, "has a wrong element");
      }
      bytes_left_ -= size;
      if (kind == kBranchPage) {
        OSTRAKA_TRY(page(child, depth + 1));
        continue;
      }
      if (key <= last_key_) {
        return damaged_page(number, "has keys out of order");
      }
      last_key_ = key;
      OSTRAKA_TRY(visit_(key, value));
    }
    return {};
  }

 private:
  const Reader& file_;
  std::uint32_t flags_;
  const Visit& visit_;
  std::size_t bytes_left_;
  base::ByteView last_key_;
};

bool has_magic(base::ByteView file) {
  base::Reader in(file);
  in.raw(kHeaderBytes);
  return in.u32() == kMagic;
}

base::Result<Reader> Reader::open(base::ByteView file) {
  const std::optional<Meta> first = read_meta(file, 0);
  const std::optional<Meta> second = first ? read_meta(file, first->page_bytes) : std::nullopt;
  // bbolt falls back on the other meta page, which would silently be an older state.
  if (!first || !second) {
    return base::fail(base::ErrorCode::malformed, "a meta page is damaged or missing");
  }
  const Meta& meta = second->transaction > first->transaction ? *second : *first;
  if (meta.page_count > file.size() / meta.page_bytes) {
    return base::fail(base::ErrorCode::malformed,
                      "it is truncated: it has " + std::to_string(file.size() / meta.page_bytes) +
                          " of " + std::to_string(meta.page_count) + " pages");
  }
  Reader reader;
  reader.pages_ = file.substr(0, meta.page_count * meta.page_bytes);
  reader.page_bytes_ = meta.page_bytes;
  reader.root_ = meta.root;
  return reader;
}

base::Result<bool> Reader::for_each(base::ByteView bucket, const Visit& visit) const {
  std::optional<base::ByteView> found;
  const Visit find = [&](base::ByteView name, base::ByteView value) {
    found = name == bucket ? value : found;
    return base::Status();
  };
  OSTRAKA_TRY(Walk(*this, kBucketElement, find).page(root_));
  if (!found.has_value()) {
    return false;
  }
  base::Reader in(*found);
  const std::uint64_t root = in.u64();
  in.u64();
  Walk walk(*this, 0, visit);
  OSTRAKA_TRY(root == 0 ? walk.node(in.rest(), root_) : walk.page(root));
  return true;
}

}  // namespace ostraka::etcd::bolt
