// OSTRAKA.SCAN READ: one page of a part. The reply is described in docs/guides/parallel-scans.md.
#include "codec/cluster/position.h"
#include "codec/leaderless/backup_rows.h"
#include "codec/scan/scan_page.h"
#include "codec/txn/read_steps.h"
#include "codec/types/score.h"
#include "codec/types/stream.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/scan/parallel_scan.h"
#include "gateway/resp/types/type_names.h"
#include "gateway/resp/types/zset/score_text.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::DataType;

// Begins an entry. Its value and its attributes must follow.
void write_entry_head(const codec::ScanEntry& entry, codec::RespWriter& out) {
  out.array(7);
  out.bulk(entry.key);
  out.bulk(type_name_of(entry.type));
  entry.expiry_ms == 0 ? out.null() : out.integer(entry.expiry_ms);
  out.integer(static_cast<std::int64_t>(entry.chunk));
  out.integer(entry.has_more ? 1 : 0);
}

void write_stream_entry(const codec::ScanElement& element, codec::RespWriter& out) {
  out.array(2);
  out.bulk(codec::text_of(codec::decode_stream_id(element.name)));
  out.array(codec::count_items(element.value));
  codec::ListReader words(element.value);
  for (base::ByteView word; words.next(word);) {
    out.bulk(word);
  }
}

void write_elements(DataType type, std::span<const codec::ScanElement> elements,
                    codec::RespWriter& out) {
  const bool has_pairs = type == DataType::hash || type == DataType::sorted_set;
  out.array(elements.size() * (has_pairs ? 2 : 1));
  for (const codec::ScanElement& element : elements) {
    if (type == DataType::stream) {
      write_stream_entry(element, out);
      continue;
    }
    out.bulk(type == DataType::list ? element.value : element.name);
    if (type == DataType::hash) {
      out.bulk(element.value);
    } else if (type == DataType::sorted_set) {
      out.bulk(print_score(codec::decode_score(element.value)));
    }
  }
}

void write_field_expiries(std::vector<codec::ScanElement> elements, codec::RespWriter& out) {
  std::erase_if(elements, [](const codec::ScanElement& each) { return each.expiry_ms == 0; });
  out.array(elements.empty() ? 0 : 2);
  if (elements.empty()) {
    return;
  }
  out.bulk("field_expires_at_ms");
  out.array(2 * elements.size());
  for (const codec::ScanElement& field : elements) {
    out.bulk(field.name);
    out.integer(field.expiry_ms);
  }
}

void write_etcd_fields(const codec::ScanEtcdFields& fields, codec::RespWriter& out) {
  out.array(8);
  for (const auto& [name, number] :
       {std::pair("create_revision", fields.create_revision),
        std::pair("mod_revision", fields.mod_revision), std::pair("version", fields.version),
        std::pair("lease", fields.lease)}) {
    out.bulk(name);
    out.integer(number);
  }
}

// Returns false if the elements are malformed.
bool write_entry(const codec::ScanEntry& entry, codec::RespWriter& out) {
  write_entry_head(entry, out);
  if (entry.type == DataType::string) {
    out.bulk(entry.value);
    entry.etcd.has_value() ? write_etcd_fields(*entry.etcd, out) : out.array(0);
    return true;
  }
  auto elements = codec::read_scan_elements(entry);
  if (!elements.has_value()) {
    return false;
  }
  write_elements(entry.type, *elements, out);
  write_field_expiries(*std::move(elements), out);
  return true;
}

void write_leaderless_entry(base::ByteView key, const codec::MergedKey& merged,
                            codec::RespWriter& out) {
  write_entry_head({.key = key, .expiry_ms = merged.expiry_ms}, out);
  out.bulk(merged.values.back());
  const auto siblings = std::span(merged.values).first(merged.values.size() - 1);
  out.array(siblings.empty() ? 0 : 2);
  if (!siblings.empty()) {
    out.bulk("siblings");
    out.array(siblings.size());
    for (const std::string& sibling : siblings) {
      out.bulk(sibling);
    }
  }
}

struct WrittenPage {
  std::size_t entries = 0;
  std::optional<codec::ScanCursor> next;
};

// Both functions return false if the results are malformed.
bool take_page(base::ByteView results, codec::RespWriter& out, WrittenPage& written) {
  const std::optional<codec::ScanPage> page = codec::read_scan_page(results);
  const auto entries = page.has_value() ? codec::read_scan_entries(page->items) : std::nullopt;
  if (!entries.has_value()) {
    return false;
  }
  if (!page->is_last) {
    written.next = {.position = std::string(page->position), .resume = std::string(page->resume)};
  }
  written.entries = entries->size();
  return std::ranges::all_of(
      *entries, [&out](const codec::ScanEntry& entry) { return write_entry(entry, out); });
}

// The page is that of a backup. It ignores the count, and may extend beyond the part.
bool take_merged_rows(base::ByteView results, const codec::ScanToken& token, std::int64_t now_ms,
                      codec::RespWriter& out, WrittenPage& written) {
  const std::optional<codec::MergedKeyRows> page = codec::read_merged_key_rows(results);
  if (!page.has_value()) {
    return false;
  }
  for (base::Reader in(page->rows.rows); in.remaining() > 0;) {
    const base::ByteView position = in.bytes();
    const std::optional<codec::MergedKey> merged = codec::decode_merged_key(in.bytes());
    if (!in.ok() || !merged.has_value() || position.size() < codec::kRingHashBytes) {
      return false;
    }
    if (token.contains(position) && (merged->expiry_ms == 0 || merged->expiry_ms > now_ms)) {
      write_leaderless_entry(codec::key_at(model::Partition::ring, position), *merged, out);
      ++written.entries;
    }
  }
  if (!page->rows.cursor.empty()) {
    written.next = {.position = std::string(page->rows.position),
                    .resume = std::string(page->rows.cursor)};
  }
  return true;
}

}  // namespace

JobTask<> read_scan(JobContext* job, codec::ScanToken token, codec::ScanCursor cursor,
                    std::size_t count) {
  const bool is_leaderless = token.timestamp == 0;
  if (is_leaderless) {
    const codec::MvccRowsStep step{
        .keyspace = token.keyspace, .position = cursor.position, .cursor = cursor.resume};
    job->call.add(step.encode());
  } else {
    codec::add_scan_step({.keyspace = token.keyspace,
                          .timestamp = token.timestamp,
                          .expiry_time_ms = token.expiry_time_ms,
                          .limit = count,
                          .position = cursor.position,
                          .resume = cursor.resume,
                          .upper = token.upper},
                         job->call);
  }
  OSTRAKA_CO_ASSIGN(const base::ByteView results, co_await submit_scan_call(job, kScanExpired));
  WrittenPage written;
  std::string entries;
  codec::RespWriter out(entries, job->reply.protocol());
  const std::int64_t now_ms = job->server.router.log_time_now().as_milliseconds();
  if (!(is_leaderless ? take_merged_rows(results, token, now_ms, out, written)
                      : take_page(results, out, written))) {
    co_return reject(text::kBadResults);
  }
  job->reply.array(2);
  job->reply.bulk(written.next.has_value() && token.contains(written.next->position)
                      ? codec::encode_scan_cursor(token, *written.next)
                      : std::string(codec::kScanCursorZero));
  job->reply.array(written.entries);
  job->reply.out().append(entries);
  co_return {};
}

}  // namespace ostraka::gateway::resp
