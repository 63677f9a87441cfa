#include "codec/scan/scan_page.h"

#include "codec/command/result_array.h"
#include "codec/types/score.h"
#include "codec/types/stream.h"

#include <utility>

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kScanEntryHasMore = 1;
constexpr std::uint8_t kScanEntryIsEtcd = 2;

std::int64_t read_scan_time(base::Reader& in) { return static_cast<std::int64_t>(in.varint()); }

// `read` consumes at least one byte, or marks the reader as bad.
template <typename Item, typename Read>
std::optional<std::vector<Item>> read_scan_items(base::ByteView bytes, Read read) {
  std::vector<Item> items;
  base::Reader in(bytes);
  while (in.ok() && in.remaining() > 0) {
    items.push_back(read(in));
  }
  return in.ok() ? std::optional(std::move(items)) : std::nullopt;
}

}  // namespace

void add_scan_step(const ScanStep& step, CommandBuilder& command) {
  std::string request;
  base::Writer out(request);
  out.u8(std::to_underlying(step.mode));
  out.varint(step.limit);
  out.bytes(step.upper);
  command.add({.code = OpCode::mvcc_rows,
               .keyspace = step.keyspace,
               .flags = kForParallelScan,
               .number = step.timestamp,
               .expiry_ms = step.expiry_time_ms,
               .key = step.position,
               .key2 = step.resume,
               .value = request});
}

std::optional<ScanStep> decode_scan_step(const Operation& operation) {
  base::Reader in(operation.value);
  const ScanStep step{.keyspace = operation.keyspace,
                      .timestamp = operation.number,
                      .expiry_time_ms = operation.expiry_ms,
                      .mode = static_cast<ScanMode>(in.u8()),
                      .limit = in.varint(),
                      .position = operation.key,
                      .resume = operation.key2,
                      .upper = in.bytes()};
  const bool is_valid = in.finished() && step.mode <= ScanMode::estimated && step.limit > 0;
  return is_valid ? std::optional(step) : std::nullopt;
}

void write_scan_page(const ScanPage& page, ResultWriter& out) {
  out.array(5);
  out.integer(page.is_last ? 1 : 0);
  out.bytes(page.position);
  out.bytes(page.resume);
  out.integer(page.revision);
  out.bytes(page.items);
}

std::optional<ScanPage> read_scan_page(base::ByteView result) {
  const auto parts = read_array<5>(result);
  if (!parts.has_value()) {
    return std::nullopt;
  }
  const auto& [is_last, position, resume, revision, items] = *parts;
  return ScanPage{.is_last = is_last.integer != 0,
                  .position = position.bytes,
                  .resume = resume.bytes,
                  .revision = revision.integer,
                  .items = items.bytes};
}

void append_scan_entry(std::string& items, const ScanEntry& entry) {
  base::Writer out(items);
  out.u8(static_cast<std::uint8_t>((entry.has_more ? kScanEntryHasMore : 0) |
                                   (entry.etcd.has_value() ? kScanEntryIsEtcd : 0)));
  out.bytes(entry.key);
  out.u8(std::to_underlying(entry.type));
  out.varint(static_cast<std::uint64_t>(entry.expiry_ms));
  out.varint(entry.chunk);
  out.bytes(entry.value);
  if (entry.etcd.has_value()) {
    out.i64(entry.etcd->create_revision);
    out.i64(entry.etcd->mod_revision);
    out.i64(entry.etcd->version);
    out.i64(entry.etcd->lease);
  }
}

std::optional<std::vector<ScanEntry>> read_scan_entries(base::ByteView items) {
  return read_scan_items<ScanEntry>(items, [](base::Reader& in) {
    const std::uint8_t flags = in.u8();
    ScanEntry entry{.key = in.bytes(),
                    .type = static_cast<DataType>(in.u8()),
                    .expiry_ms = read_scan_time(in),
                    .chunk = in.varint(),
                    .has_more = (flags & kScanEntryHasMore) != 0,
                    .value = in.bytes()};
    if ((flags & kScanEntryIsEtcd) != 0) {
      entry.etcd = ScanEtcdFields{.create_revision = in.i64(),
                                  .mod_revision = in.i64(),
                                  .version = in.i64(),
                                  .lease = in.i64()};
    }
    if (flags > (kScanEntryHasMore | kScanEntryIsEtcd) || entry.type > DataType::stream) {
      in.mark_bad();
    }
    return entry;
  });
}

void append_scan_element(std::string& value, const ScanElement& element) {
  base::Writer out(value);
  out.bytes(element.name);
  out.bytes(element.value);
  out.varint(static_cast<std::uint64_t>(element.expiry_ms));
}

std::optional<std::vector<ScanElement>> read_scan_elements(const ScanEntry& entry) {
  return read_scan_items<ScanElement>(entry.value, [type = entry.type](base::Reader& in) {
    const ScanElement element{
        .name = in.bytes(), .value = in.bytes(), .expiry_ms = read_scan_time(in)};
    if ((type == DataType::sorted_set && element.value.size() != kScoreBytes) ||
        (type == DataType::stream &&
         (element.name.size() != kStreamIdBytes || !is_list(element.value)))) {
      in.mark_bad();
    }
    return element;
  });
}

void append_scan_sample(std::string& items, const ScanSample& sample) {
  base::Writer out(items);
  out.bytes(sample.end);
  out.varint(sample.bytes);
}

std::optional<std::vector<ScanSample>> read_scan_samples(base::ByteView items) {
  return read_scan_items<ScanSample>(
      items, [](base::Reader& in) { return ScanSample{.end = in.bytes(), .bytes = in.varint()}; });
}

}  // namespace ostraka::codec
