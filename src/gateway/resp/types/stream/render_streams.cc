// Replies of commands on streams.
#include "codec/types/collection.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/plan.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

using codec::Failure;
using codec::RespWriter;
using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

// The entries in one node of Redis' radix tree.
constexpr std::int64_t kEntriesPerNode = 100;
// The deepest nesting is a consumer's pending entries in XINFO STREAM FULL.
constexpr int kDepthMax = 8;

// Truncates at the first zero byte, as Redis' printf does.
std::string printed(base::ByteView name) { return std::string(name.substr(0, name.find('\0'))); }

// Redis words the error for a missing key or group differently for each command.
std::string text_of(Render render, const ResultValue& failed) {
  const auto failure = static_cast<Failure>(failed.integer);
  if (failure == Failure::refused) {
    return std::string(failed.bytes);
  }
  const bool lacks_group = failure == Failure::no_such_group;
  if (!lacks_group && failure != Failure::no_such_key) {
    return std::string(failure_reply(failure));
  }
  base::ByteView key;
  base::ByteView group;
  codec::ListReader names(failed.bytes);
  static_cast<void>(names.next(key) && names.next(group));
  if (render == Render::stream || render == Render::stream_read) {
    return "NOGROUP No such key '" + printed(key) + "' or consumer group '" + printed(group) + "'" +
           (render == Render::stream_read ? " in XREADGROUP with GROUP option" : "");
  }
  if (lacks_group) {
    return "NOGROUP No such consumer group '" + printed(group) + "' for key name '" + printed(key) +
           "'";
  }
  return std::string(render == Render::stream_group
                         ? "ERR The XGROUP subcommand requires the key to exist. Note that for "
                           "CREATE you may want to use the MKSTREAM option to create an empty "
                           "stream automatically."
                         : text::kNoSuchKey);
}

// Writes a value with its nested values. At the top level and in the last position of an array,
// Redis has an array, so nil becomes a null array there.
bool write_tree(const ResultValue& value, bool is_last, int depth, ResultReader& results,
                RespWriter& reply) {
  switch (value.kind) {
    case ValueKind::nil:
      is_last ? reply.null_array() : reply.null();
      return true;
    case ValueKind::ok:
      reply.simple("OK");
      return true;
    case ValueKind::integer:
      reply.integer(value.integer);
      return true;
    case ValueKind::bytes:
      reply.bulk(value.bytes);
      return true;
    case ValueKind::array:
      break;
    case ValueKind::failure:
    case ValueKind::aborted:
      return false;
  }
  reply.array(static_cast<std::size_t>(value.integer));
  ResultValue child;
  for (std::int64_t i = 0; i < value.integer; ++i) {
    if (depth == kDepthMax || !results.take(child) ||
        !write_tree(child, i + 1 == value.integer, depth + 1, results, reply)) {
      return false;
    }
  }
  return true;
}

// The next value, which may be a whole tree.
bool write_next(ResultReader& results, RespWriter& reply) {
  ResultValue value;
  return results.take(value) && write_tree(value, false, 0, results, reply);
}

bool write_read(const ResultValue& value, ResultReader& results, RespWriter& reply) {
  if (value.kind != ValueKind::array) {
    return write_tree(value, true, 0, results, reply);
  }
  const std::int64_t streams = value.integer / 2;
  reply.is_resp3() ? reply.map(static_cast<std::size_t>(streams))
                   : reply.array(static_cast<std::size_t>(streams));
  for (std::int64_t i = 0; i < streams; ++i) {
    if (!reply.is_resp3()) {
      reply.array(2);
    }
    if (!write_next(results, reply) || !write_next(results, reply)) {
      return false;
    }
  }
  return true;
}

// Writes the following values, each after its name.
bool write_named(std::span<const std::string_view> names, ResultReader& results,
                 RespWriter& reply) {
  return std::ranges::all_of(names, [&](std::string_view name) {
    reply.bulk(name);
    return write_next(results, reply);
  });
}

// An array of maps.
bool write_table(const ResultValue& rows, std::span<const std::string_view> names,
                 ResultReader& results, RespWriter& reply) {
  reply.array(static_cast<std::size_t>(rows.integer));
  ResultValue row;
  for (std::int64_t i = 0; i < rows.integer; ++i) {
    reply.map(names.size());
    if (!results.take(row) || row.kind != ValueKind::array ||
        static_cast<std::size_t>(row.integer) != names.size() ||
        !write_named(names, results, reply)) {
      return false;
    }
  }
  return true;
}

// XINFO STREAM FULL: the last value of each group is the table of its consumers.
bool write_full_groups(ResultReader& results, RespWriter& reply) {
  constexpr std::string_view kNames[] = {"name", "last-delivered-id", "entries-read",
                                         "lag",  "pel-count",         "pending"};
  constexpr std::string_view kConsumer[] = {"name", "seen-time", "pel-count", "pending"};
  ResultValue groups;
  ResultValue group;
  ResultValue consumers;
  if (!results.take(groups) || groups.kind != ValueKind::array) {
    return false;
  }
  reply.array(static_cast<std::size_t>(groups.integer));
  for (std::int64_t i = 0; i < groups.integer; ++i) {
    reply.map(std::size(kNames) + 1);
    if (!results.take(group) || !write_named(kNames, results, reply) || !results.take(consumers) ||
        consumers.kind != ValueKind::array) {
      return false;
    }
    reply.bulk("consumers");
    if (!write_table(consumers, kConsumer, results, reply)) {
      return false;
    }
  }
  return true;
}

// The radix tree figures are those that Redis would report for small entries.
bool write_info(const ResultValue& info, ResultReader& results, RespWriter& reply) {
  constexpr std::string_view kHead[] = {"last-generated-id", "max-deleted-entry-id",
                                        "entries-added", "recorded-first-entry-id"};
  constexpr std::string_view kRest[] = {"groups", "first-entry", "last-entry"};
  constexpr std::int64_t kFullValues = 7;
  ResultValue length;
  if (!results.take(length) || length.kind != ValueKind::integer) {
    return false;
  }
  const bool is_full = info.integer == kFullValues;
  const std::int64_t pieces = (length.integer + kEntriesPerNode - 1) / kEntriesPerNode;
  reply.map(is_full ? 9 : 10);
  reply.bulk("length");
  reply.integer(length.integer);
  reply.bulk("radix-tree-keys");
  reply.integer(pieces);
  reply.bulk("radix-tree-nodes");
  reply.integer(pieces + 1);
  if (!write_named(kHead, results, reply)) {
    return false;
  }
  if (!is_full) {
    return write_named(kRest, results, reply);
  }
  reply.bulk("entries");
  if (!write_next(results, reply)) {
    return false;
  }
  reply.bulk("groups");
  return write_full_groups(results, reply);
}

}  // namespace

bool render_streams(Render render, ResultReader& results, RespWriter& reply) {
  constexpr std::string_view kGroup[] = {
      "name", "consumers", "pending", "last-delivered-id", "entries-read", "lag"};
  constexpr std::string_view kConsumer[] = {"name", "pending", "idle"};
  ResultValue value;
  if (!results.take(value)) {
    return false;
  }
  if (value.kind == ValueKind::failure) {
    reply.error(text_of(render, value));
    return true;
  }
  if (render == Render::stream_read) {
    return write_read(value, results, reply);
  }
  if (render == Render::stream || render == Render::stream_group) {
    return write_tree(value, true, 0, results, reply);
  }
  if (value.kind != ValueKind::array) {
    return false;
  }
  if (render == Render::stream_groups) {
    return write_table(value, kGroup, results, reply);
  }
  return render == Render::stream_consumers ? write_table(value, kConsumer, results, reply)
                                            : write_info(value, results, reply);
}

}  // namespace ostraka::gateway::resp
