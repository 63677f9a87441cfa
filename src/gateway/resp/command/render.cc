// Renders the results of a command's operations as a RESP reply (Render in plan.h).
#include "codec/resp/resp_number.h"
#include "codec/types/long_string.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/plan.h"
#include "gateway/resp/pubsub/publishing.h"

#include <algorithm>
#include <limits>

namespace ostraka::gateway::resp {
namespace {

using codec::RespWriter;
using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

// Size limits of Redis' `int` and `embstr` encodings.
constexpr std::size_t kIntegerTextMax = 20;
constexpr std::size_t kEmbeddedStringMax = 44;
constexpr std::int64_t kSharedIntegers = 10'000;
constexpr std::int64_t kSharedReferences = std::numeric_limits<std::int32_t>::max();

void write_failure(const ResultValue& value, RespWriter& reply) {
  const auto failure = static_cast<codec::Failure>(value.integer);
  if (failure == codec::Failure::not_mergeable) {
    reply.error("ERR " + std::string(value.bytes));
    return;
  }
  reply.error(failure_reply(value));
}

bool is_wrong_type(const ResultValue& value) {
  return value.kind == ValueKind::failure &&
         value.integer == static_cast<std::int64_t>(codec::Failure::wrong_type);
}

bool write_value(const ResultValue& value, ResultReader& results, RespWriter& reply) {
  switch (value.kind) {
    case ValueKind::nil:
    case ValueKind::aborted:
      reply.null();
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
    case ValueKind::failure:
      write_failure(value, reply);
      return true;
    case ValueKind::array:
      break;
  }
  const auto children = value.integer;
  reply.array(static_cast<std::size_t>(children));
  for (std::int64_t i = 0; i < children; ++i) {
    // Arrays are not nested here; the keys of a scan are rendered elsewhere.
    ResultValue child;
    if (!results.take(child) || child.kind == ValueKind::array ||
        !write_value(child, results, reply)) {
      return false;
    }
  }
  return true;
}

bool write_sum(std::uint32_t operations, ResultReader& results, RespWriter& reply) {
  std::int64_t sum = 0;
  ResultValue value;
  for (std::uint32_t i = 0; i < operations; ++i) {
    if (!results.take(value) || value.kind != ValueKind::integer) {
      return false;
    }
    sum += value.integer;
  }
  reply.integer(sum);
  return true;
}

// MGET: a key of another type yields nil.
bool write_list(std::uint32_t operations, ResultReader& results, RespWriter& reply) {
  reply.array(operations);
  ResultValue value;
  for (std::uint32_t i = 0; i < operations; ++i) {
    if (!results.take(value)) {
      return false;
    }
    if (is_wrong_type(value)) {
      reply.null();
    } else if (!write_value(value, results, reply)) {
      return false;
    }
  }
  return true;
}

// The first failure becomes the reply.
bool write_all_ok(std::uint32_t operations, ResultReader& results, RespWriter& reply) {
  ResultValue failed;
  ResultValue value;
  for (std::uint32_t i = 0; i < operations; ++i) {
    if (!results.take(value)) {
      return false;
    }
    if (value.kind == ValueKind::failure && failed.kind != ValueKind::failure) {
      failed = value;
    }
  }
  if (failed.kind == ValueKind::failure) {
    write_failure(failed, reply);
  } else {
    reply.simple("OK");
  }
  return true;
}

bool write_all_if_absent(std::uint32_t operations, ResultReader& results, RespWriter& reply) {
  ResultValue value;
  bool held = true;
  for (std::uint32_t i = 0; i < operations; ++i) {
    if (!results.take(value)) {
      return false;
    }
    if (value.kind == ValueKind::integer) {
      held = false;  // the result of the failed check; no more results follow
      break;
    }
    if (value.kind == ValueKind::failure) {
      write_failure(value, reply);
      return true;
    }
  }
  reply.integer(held ? 1 : 0);
  return true;
}

std::string_view encoding_of(base::ByteView bytes) {
  if (bytes.size() <= kIntegerTextMax && codec::parse_resp_integer(bytes)) {
    return "int";
  }
  return bytes.size() <= kEmbeddedStringMax ? "embstr" : "raw";
}

std::int64_t references_of(base::ByteView bytes) {
  const auto number = codec::parse_resp_integer(bytes);
  return number && *number >= 0 && *number < kSharedIntegers ? kSharedReferences : 1;
}

bool write_of_bytes(Render render, const ResultValue& value, RespWriter& reply) {
  if (value.kind == ValueKind::nil) {
    reply.null();
  } else if (value.kind != ValueKind::bytes) {
    return false;
  } else if (render == Render::encoding) {
    reply.bulk(encoding_of(value.bytes));
  } else {
    reply.integer(references_of(value.bytes));
  }
  return true;
}

bool write_refusal_of_time(Render render, const ResultValue& value, RespWriter& reply) {
  if (value.kind == ValueKind::nil) {
    reply.null();
  } else if (render == Render::not_integer_if_present) {
    reply.error(text::kNotInteger);
  } else {
    reply.error(invalid_expire("getex"));
  }
  return value.kind == ValueKind::nil || value.kind == ValueKind::bytes;
}

bool write_of_presence(Render render, const ResultValue& value, RespWriter& reply) {
  if (value.kind != ValueKind::integer) {
    return false;
  }
  const bool present = value.integer != 0;
  if (render == Render::type) {
    reply.simple(present ? "string" : "none");
  } else if (!present) {
    reply.null();
  } else if (render == Render::idle_time) {
    reply.error(
        "ERR OBJECT IDLETIME is not supported, because access times are not replicated: to remove "
        "unused keys, set maxmemory and the policy allkeys-lru");
  } else {
    reply.error(
        "ERR OBJECT FREQ is not supported, because access counts are not replicated: 'ostraka "
        "shard list' names hot keys");
  }
  return true;
}

bool write_time(Render render, ResultReader& results, RespWriter& reply) {
  ResultValue deadline;
  ResultValue now;
  if (!results.take(deadline) || deadline.kind != ValueKind::integer) {
    return false;
  }
  const bool relative = render == Render::time_left_s || render == Render::time_left_ms;
  if (relative && (!results.take(now) || now.kind != ValueKind::integer)) {
    return false;
  }
  std::int64_t ms = deadline.integer;
  if (ms >= 0) {
    ms = relative ? std::max<std::int64_t>(ms - now.integer, 0) : ms;
    ms = render == Render::time_left_ms ? ms : (ms + 500) / 1000;
  }
  reply.integer(ms);
  return true;
}

// [next key or nil, [keys]]
bool write_keys(ResultReader& results, RespWriter& reply) {
  ResultValue page;
  ResultValue continuation;
  ResultValue keys;
  if (!results.take(page) || page.kind != ValueKind::array || page.integer != 2 ||
      !results.take(continuation) || !results.take(keys) || keys.kind != ValueKind::array) {
    return false;
  }
  std::string scratch;
  RespWriter listed(scratch, reply.protocol());
  if (!write_value(keys, results, listed)) {
    return false;
  }
  if (continuation.kind == ValueKind::nil) {
    reply.out().append(scratch);
  } else {
    reply.error("ERR the database is too large for KEYS inside MULTI");
  }
  return true;
}

// A count, or [next key, count] when it did not reach the end.
bool write_total(ResultReader& results, RespWriter& reply) {
  ResultValue value;
  if (!results.take(value)) {
    return false;
  }
  if (value.kind == ValueKind::integer) {
    reply.integer(value.integer);
    return true;
  }
  ResultValue part;
  for (std::int64_t i = 0; value.kind == ValueKind::array && i < value.integer; ++i) {
    if (!results.take(part)) {
      return false;
    }
  }
  reply.error("ERR the database is too large for DBSIZE inside MULTI");
  return value.kind == ValueKind::array;
}

// The result is a collection's encoding, or else string bytes from which the encoding is derived. A
// cluster at an early version has only strings, so only the bytes are requested.
bool write_encoding(std::uint32_t operations, ResultReader& results, RespWriter& reply) {
  ResultValue encoding;
  ResultValue value;
  if ((operations > 1 && !results.take(encoding)) || !results.take(value)) {
    return false;
  }
  if (encoding.kind == ValueKind::bytes) {
    reply.bulk(encoding.bytes);
    return true;
  }
  return write_of_bytes(Render::encoding, value, reply);
}

// A reply that the leader has already encoded for the client.
bool write_reply(ResultReader& results, RespWriter& reply) {
  ResultValue value;
  if (!results.take(value)) {
    return false;
  }
  if (value.kind == ValueKind::failure) {
    const auto failure = static_cast<codec::Failure>(value.integer);
    std::string text(failure_reply(failure));
    if (failure == codec::Failure::script_ended) {
      text.append(": ").append(value.bytes);
    }
    reply.error(text);
    return true;
  }
  const base::ByteView answer = detach_messages(value.bytes, nullptr);
  reply.out().append(answer);
  return value.kind == ValueKind::bytes && !answer.empty();
}

bool write_one(Render render, ResultReader& results, RespWriter& reply) {
  ResultValue value;
  if (!results.take(value)) {
    return false;
  }
  if (render == Render::refcount && (is_wrong_type(value) || codec::is_string_too_large(value))) {
    reply.integer(1);
    return true;
  }
  if (render == Render::removed_if && is_wrong_type(value)) {
    reply.error("ERR Key should be of string type if conditions are specified");
    return true;
  }
  if (value.kind == ValueKind::failure) {
    write_failure(value, reply);
    return true;
  }
  if (render == Render::set_if_absent) {
    reply.integer(value.kind == ValueKind::ok ? 1 : 0);
    return value.kind == ValueKind::ok || value.kind == ValueKind::nil;
  }
  if (render == Render::refcount) {
    return write_of_bytes(render, value, reply);
  }
  if (render == Render::too_long) {
    reply.error(text::kTooLong);
    return value.kind == ValueKind::integer;
  }
  if (render == Render::not_integer_if_present || render == Render::bad_expiry_if_present) {
    return write_refusal_of_time(render, value, reply);
  }
  if (render != Render::value && render != Render::removed_if) {
    return write_of_presence(render, value, reply);
  }
  return write_value(value, results, reply);
}

}  // namespace

bool render_reply(Render render, std::uint32_t operations, ResultReader& results,
                  RespWriter& reply) {
  switch (render) {
    case Render::sum:
    case Render::list:
      return (render == Render::sum ? write_sum : write_list)(operations, results, reply);
    case Render::all_ok:
      return write_all_ok(operations, results, reply);
    case Render::all_if_absent:
      return write_all_if_absent(operations, results, reply);
    case Render::time_left_s:
    case Render::time_left_ms:
    case Render::expiry_s:
      return write_time(render, results, reply);
    case Render::keys:
    case Render::total:
      return (render == Render::keys ? write_keys : write_total)(results, reply);
    case Render::fixed:
      return false;  // render_transaction() has the reply
    case Render::encoding:
      return write_encoding(operations, results, reply);
    case Render::noted:
    case Render::dumped:
    case Render::restored:
    case Render::replaced:
    case Render::cardinality:
      return render_computed(render, operations, results, reply);
    case Render::type_name:
    case Render::map:
    case Render::set:
    case Render::pairs:
    case Render::element_page:
    case Render::scan_syntax_error:
    case Render::scan_not_integer:
    case Render::popped:
    case Render::popped_one:
    case Render::list_set:
    case Render::list_set_refused:
      return render_elements(render, results, reply);
    case Render::score:
    case Render::scores:
    case Render::scored:
    case Render::scored_one:
    case Render::scored_page:
    case Render::scored_of_key:
    case Render::scored_one_of_key:
    case Render::ranked:
      return render_scores(render, results, reply);
    case Render::stream:
    case Render::stream_read:
    case Render::stream_group:
    case Render::stream_info:
    case Render::stream_groups:
    case Render::stream_consumers:
      return render_streams(render, results, reply);
    case Render::reply:
      return write_reply(results, reply);
    case Render::value:
    case Render::set_if_absent:
    case Render::type:
    case Render::refcount:
    case Render::idle_time:
    case Render::access_frequency:
    case Render::too_long:
    case Render::removed_if:
    case Render::not_integer_if_present:
    case Render::bad_expiry_if_present:
      return write_one(render, results, reply);
  }
  return false;
}

}  // namespace ostraka::gateway::resp
