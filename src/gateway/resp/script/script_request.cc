#include "gateway/resp/script/script_request.h"

#include <limits>
#include <map>

namespace ostraka::gateway::resp {
namespace {

constexpr std::uint8_t kVersion = 1;
constexpr std::uint8_t kResp3 = 1;
constexpr std::uint8_t kOneDatabase = 2;
constexpr std::uint8_t kTransaction = 4;
constexpr std::uint8_t kPermissions = 8;
constexpr std::uint8_t kOnce = 16;             // since cluster version 5
constexpr std::uint8_t kKeyspaceAddress = 32;  // since cluster version 6
constexpr std::uint8_t kRequestFlags =
    kResp3 | kOneDatabase | kTransaction | kPermissions | kOnce | kKeyspaceAddress;
constexpr std::uint8_t kScript = 1;
constexpr std::uint8_t kReadOnly = 2;
constexpr std::uint8_t kFunction = 4;
constexpr std::uint8_t kTextAsBefore = 8;
constexpr std::uint8_t kStepFlags = kScript | kReadOnly | kFunction | kTextAsBefore;

// Each text is sent once, by digest. A job queue may call one 20 KB script ten thousand times.
using Texts = std::map<base::ByteView, base::ByteView>;

void write_step(const ScriptStep& step, Texts& texts, base::Writer& out) {
  const bool is_known =
      step.is_script && !step.is_function && !texts.emplace(step.digest, step.text).second;
  out.u8(static_cast<std::uint8_t>(
      (step.is_script ? kScript : 0) | (step.is_read_only ? kReadOnly : 0) |
      (step.is_function ? kFunction : 0) | (is_known ? kTextAsBefore : 0)));
  out.varint(step.database.number);
  out.varint(step.database.keyspace.value());
  out.u8(static_cast<std::uint8_t>(step.database.partition));
  if (step.is_script) {
    out.bytes(is_known ? base::ByteView() : step.text);
    out.bytes(step.digest);
    out.varint(step.keys);
  }
  out.varint(step.args.size());
  for (const base::ByteView word : step.args) {
    out.bytes(word);
  }
}

// Reads a count of items that take at least one byte each.
std::size_t read_count(base::Reader& in) {
  const std::uint64_t count = in.varint();
  if (count > in.remaining()) {
    in.mark_bad();
    return 0;
  }
  return count;
}

std::uint32_t read_u32(base::Reader& in) {
  const std::uint64_t value = in.varint();
  if (value > std::numeric_limits<std::uint32_t>::max()) {
    in.mark_bad();
    return 0;
  }
  return static_cast<std::uint32_t>(value);
}

ScriptStep read_step(base::Reader& in, Texts& texts) {
  ScriptStep step;
  const std::uint8_t flags = in.u8();
  step.is_script = (flags & kScript) != 0;
  step.is_read_only = (flags & kReadOnly) != 0;
  step.is_function = (flags & kFunction) != 0;
  step.database.number = read_u32(in);
  step.database.keyspace = model::KeyspaceId(read_u32(in));
  const std::uint8_t partition = in.u8();
  if ((flags & ~kStepFlags) != 0 ||
      partition > static_cast<std::uint8_t>(model::Partition::slots)) {
    in.mark_bad();
    return step;
  }
  step.database.partition = static_cast<model::Partition>(partition);
  if (step.is_script) {
    step.text = in.bytes();
    step.digest = in.bytes();
    step.keys = read_count(in);
  }
  bool is_known = false;
  if (step.is_script && !step.is_function) {
    const auto [first, is_new] = texts.emplace(step.digest, step.text);
    step.text = first->second;
    is_known = !is_new;
  }
  if ((flags & kTextAsBefore) != 0 && !is_known) {
    in.mark_bad();
  }
  step.args.resize(read_count(in));
  for (base::ByteView& word : step.args) {
    word = in.bytes();
  }
  if (step.keys > step.args.size() || (!step.is_script && step.args.empty())) {
    in.mark_bad();
  }
  return step;
}

}  // namespace

std::string encode_script_request(const ScriptRequest& request) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kVersion);
  const bool is_resp3 = request.protocol == codec::RespProtocol::resp3;
  out.u8(static_cast<std::uint8_t>(
      (is_resp3 ? kResp3 : 0) | (request.has_one_database ? kOneDatabase : 0) |
      (request.is_from_keyspace_address ? kKeyspaceAddress : 0) |
      (request.is_transaction ? kTransaction : 0) |
      (request.permissions.empty() ? 0 : kPermissions) | (request.once.has_value() ? kOnce : 0)));
  if (!request.permissions.empty()) {
    out.bytes(request.permissions);
  }
  if (request.once.has_value()) {
    out.bytes(request.once->key);
    out.varint(request.once->seconds);
  }
  out.varint(request.watched.size());
  for (const ScriptWatch& watched : request.watched) {
    out.varint(watched.keyspace.value());
    out.i64(watched.version);
    out.bytes(watched.key);
  }
  Texts texts;
  for (const ScriptStep& step : request.steps) {
    write_step(step, texts, out);
  }
  return encoded;
}

base::Result<ScriptRequest> decode_script_request(base::ByteView encoded) {
  base::Reader in(encoded);
  if (in.u8() != kVersion) {
    return base::fail(base::ErrorCode::format_unknown, "script of another version");
  }
  ScriptRequest request;
  const std::uint8_t flags = in.u8();
  request.protocol =
      (flags & kResp3) != 0 ? codec::RespProtocol::resp3 : codec::RespProtocol::resp2;
  request.has_one_database = (flags & kOneDatabase) != 0;
  request.is_from_keyspace_address = (flags & kKeyspaceAddress) != 0;
  request.is_transaction = (flags & kTransaction) != 0;
  if ((flags & kPermissions) != 0) {
    request.permissions = in.bytes();
    if (request.permissions.empty()) {
      in.mark_bad();  // empty would grant all permissions
    }
  }
  if ((flags & kOnce) != 0) {
    const base::ByteView key = in.bytes();
    request.once = IdempotencyKey{.key = key, .seconds = read_u32(in)};
    if (request.is_transaction || request.once->seconds == 0) {
      in.mark_bad();
    }
  }
  request.watched.resize(read_count(in));
  for (ScriptWatch& watched : request.watched) {
    watched.keyspace = model::KeyspaceId(read_u32(in));
    watched.version = in.i64();
    watched.key = in.bytes();
  }
  Texts texts;
  while (in.ok() && in.remaining() > 0) {
    request.steps.push_back(read_step(in, texts));
  }
  const bool is_whole = request.is_transaction || request.steps.size() == 1;
  if (!in.ok() || (flags & ~kRequestFlags) != 0 || !is_whole) {
    return base::fail(base::ErrorCode::malformed, "script request");
  }
  return request;
}

}  // namespace ostraka::gateway::resp
