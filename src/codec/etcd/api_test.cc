#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/cluster_messages.h"
#include "codec/etcd/command.h"
#include "codec/etcd/json.h"
#include "codec/etcd/messages.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace ostraka::etcd {
namespace {

using base::ErrorCode;
using namespace std::string_literals;

std::string from_hex(std::string_view hex) {
  std::string bytes;
  for (std::size_t i = 0; i < hex.size(); i += hex[i] == ' ' ? 1U : 2U) {
    if (hex[i] != ' ') {
      bytes.push_back(static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16)));
    }
  }
  return bytes;
}

template <typename T>
std::optional<ErrorCode> error_of(const base::Result<T>& result) {
  return result.has_value() ? std::nullopt : std::optional(result.error().code);
}

// Checks all four conversions between the two forms of one message.
template <typename T>
void expect_forms(std::string_view hex, std::string_view json) {
  EXPECT_EQ(protobuf_to_json<T>(from_hex(hex)).value_or("error"), json);
  EXPECT_EQ(json_to_protobuf<T>(json).value_or("error"), from_hex(hex)) << json;
}

template <typename T>
std::string normalized(std::string_view json) {
  const base::Result<T> message = from_json<T>(json);
  return message.has_value() ? to_json(*message) : message.error().context;
}

// `levels` transactions around a put.
TxnRequest nested_request(int levels) {
  TxnRequest txn;
  txn.success.push_back(levels == 1 ? RequestOp{PutRequest{.key = "k"}}
                                    : RequestOp{nested_request(levels - 1)});
  return txn;
}

TxnResponse nested_response(int levels) {
  TxnResponse txn;
  txn.responses.push_back(levels == 1 ? ResponseOp{PutResponse{.prev_kv = KeyValue{.key = "k"}}}
                                      : ResponseOp{nested_response(levels - 1)});
  return txn;
}

TEST(Messages, StructMembersAreTheNumberedFields) {
  const std::string bytes = from_hex("0a016b 120176 18ffffffffffffffffff01 2001");
  EXPECT_EQ(encode(PutRequest{.key = "k", .value = "v", .lease = -1, .prev_kv = true}), bytes);
  const PutRequest put = decode<PutRequest>(bytes).value();
  EXPECT_EQ(put.key, "k");
  EXPECT_EQ(put.value, "v");
  EXPECT_EQ(put.lease, -1);
  EXPECT_TRUE(put.prev_kv);
  EXPECT_FALSE(put.ignore_value);
}

TEST(Messages, HaveFixedForms) {
  expect_forms<RangeRequest>(
      "0a0161 120162 180a 2802 3003 4801 6807",
      R"({"key":"YQ==","range_end":"Yg==","limit":"10","sort_order":"DESCEND",)"
      R"("sort_target":"MOD","count_only":true,"max_create_revision":"7"})");
  expect_forms<RangeResponse>(
      "0a0d 08ffffffffffffffffff01 1805 120c 0a0161 1002 1803 2001 2a0178 2001",
      R"({"header":{"cluster_id":"18446744073709551615","revision":"5"},"kvs":[{"key":"YQ==",)"
      R"("create_revision":"2","mod_revision":"3","version":"1","value":"eA=="}],"count":"1"})");
  expect_forms<WatchResponse>(
      "0a00 10ffffffffffffffffff01 5a07 0801 1203 0a0161",
      R"({"header":{},"watch_id":"-1","events":[{"type":"DELETE","kv":{"key":"YQ=="}}]})");
  expect_forms<WatchRequest>("0a04 2a020001",
                             R"({"create_request":{"filters":["NOPUT","NODELETE"]}})");
  expect_forms<LeaseGrantRequest>("0814 1007", R"({"TTL":"20","ID":"7"})");
  expect_forms<Member>("12016e 220161 2200", R"({"name":"n","clientURLs":["a",""]})");
  expect_forms<HashResponse>("0a00 10ffffffff0f", R"({"header":{},"hash":4294967295})");
  expect_forms<AuthUserAddRequest>("0a0175 1a020801",
                                   R"({"name":"u","options":{"no_password":true}})");
  expect_forms<RangeRequest>("28ffffffffffffffffff01", R"({"sort_order":-1})");
}

TEST(Messages, KeepEmptyMembersThatArePresent) {
  expect_forms<WatchRequest>("1a00", R"({"progress_request":{}})");
  expect_forms<WatchRequest>("", "{}");
  expect_forms<PutResponse>("0a00 1200", R"({"header":{},"prev_kv":{}})");
  expect_forms<TxnRequest>(
      "0a0b 1002 1a016b 3000 82040178 1200 1a02 2200",
      R"({"compare":[{"target":"MOD","key":"aw==","mod_revision":"0",)"
      R"("range_end":"eA=="}],"success":[{}],"failure":[{"request_txn":{}}]})");
}

TEST(Messages, NestingHasALimitThatNeverRefusesOnlyTheResponse) {
  constexpr int kLevels = kMaxDepth / 2;
  EXPECT_TRUE(decode<TxnRequest>(encode(nested_request(kLevels))).has_value());
  EXPECT_TRUE(from_json<TxnRequest>(to_json(nested_request(kLevels))).has_value());
  EXPECT_TRUE(decode<TxnResponse>(encode(nested_response(kLevels))).has_value());
  const TxnRequest deeper = nested_request(kLevels + 1);
  EXPECT_EQ(error_of(decode<TxnRequest>(encode(deeper))), ErrorCode::too_large);
  EXPECT_EQ(error_of(from_json<TxnRequest>(to_json(deeper))), ErrorCode::too_large);
  EXPECT_EQ(error_of(from_json<Empty>("{\"x\":" + std::string(1000, '['))), ErrorCode::too_large);
}

TEST(Messages, MemoryIsLimitedByTheSizeOfTheInput) {
  std::string empty_events;
  std::string json = "{\"events\":[{}";
  std::string deletions;
  for (int i = 0; i < 10'000; ++i) {
    empty_events += "\x5a\x00"s;
    json += ",{}";
    deletions += "\x5a\x09\x08\x01\x12\x05\x0a\x01k\x18\x02";
  }
  EXPECT_EQ(error_of(decode<WatchResponse>(empty_events)), ErrorCode::too_large);
  EXPECT_EQ(error_of(from_json<WatchResponse>(json + "]}")), ErrorCode::too_large);
  EXPECT_EQ(decode<WatchResponse>(deletions).value().events.size(), 10'000U);
}

TEST(Protobuf, AcceptsWhatOtherEncodersMayWrite) {
  // Unknown fields of each wire type, any order, and a field that comes twice.
  const std::string put =
      from_hex("120176 7801 7a0100 7d00000000 790000000000000000 0a0161 0a0162");
  EXPECT_EQ(encode(decode<PutRequest>(put).value()), from_hex("0a0162 120176"));
  EXPECT_EQ(encode(decode<WatchCreateRequest>(from_hex("2801 2800")).value()),
            from_hex("2a020100"));
  EXPECT_EQ(encode(decode<WatchRequest>(from_hex("0a00 12020805")).value()), from_hex("12020805"));
}

TEST(Protobuf, RefusesMalformedInput) {
  for (const char* hex : {"0a", "0a0261", "0801", "1a00", "18", "18ffffffffffffffffffff01", "0001",
                          "7b", "7d00", "2a0180", "0affffffff0f"}) {
    EXPECT_EQ(error_of(decode<WatchCreateRequest>(from_hex(hex))), ErrorCode::malformed) << hex;
  }
}

TEST(Json, AcceptsWhatClientsWrite) {
  EXPECT_EQ(normalized<RangeRequest>(R"({"rangeEnd":"-_8","limit":3.0,"revision":-2,"key":null,
      "sortOrder":1,"x":{"key":[1,{"limit":"no"}]},"keysOnly":true,"serializable":false})"),
            R"({"range_end":"+/8=","limit":"3","revision":"-2","sort_order":"ASCEND",)"
            R"("keys_only":true})");
  EXPECT_EQ(normalized<LeaseRevokeRequest>(R"({"ID":-9223372036854775808})"),
            R"({"ID":"-9223372036854775808"})");
  EXPECT_EQ(normalized<StatusRequest>(" \n"), "{}");
}

TEST(Json, NamesTheFieldWithAnInvalidValue) {
  for (const char* value : {"1.5", "1e30", "9223372036854775808", "\"\"", "\"1x\"", "true", "[1]",
                            "{}", "\"-9223372036854775809\""}) {
    EXPECT_EQ(normalized<RangeRequest>("{\"limit\":"s + value + "}"),
              "invalid value for the field limit");
  }
  for (const char* value : {"0", "[null]", "[[0]]", "[\"PUT\"]", "[2147483648]"}) {
    EXPECT_EQ(normalized<WatchCreateRequest>("{\"filters\":"s + value + "}"),
              "invalid value for the field filters");
  }
  EXPECT_EQ(normalized<Member>(R"({"ID":-1})"), "invalid value for the field ID");
  EXPECT_EQ(normalized<PutRequest>(R"({"key":"a b"})"), "invalid value for the field key");
  EXPECT_EQ(normalized<PutRequest>("[]"), "a message must be a JSON object");
  EXPECT_EQ(normalized<AuthenticateRequest>(R"({"password":"secret)"), "invalid JSON at byte 20");
}

TEST(Json, RejectsAFieldThatIsGivenTwice) {
  // A merge of the two objects would delete from b to z, which neither of them asks for.
  EXPECT_EQ(normalized<RequestOp>(R"({"request_delete_range":{"key":"YQ==","range_end":"eg=="},
      "request_delete_range":{"key":"Yg=="}})"),
            "the field request_delete_range is given twice");
  EXPECT_EQ(normalized<TxnRequest>(R"({"success":[{}],"failure":[],"success":[{}]})"),
            "the field success is given twice");
  EXPECT_EQ(normalized<RangeRequest>(R"({"range_end":"eg==","rangeEnd":null})"),
            "the field range_end is given twice");
  EXPECT_EQ(normalized<TxnRequest>(R"({"x":1,"x":2,"compare":[{"key":"YQ=="},{"key":"Yg=="}]})"),
            R"({"compare":[{"key":"YQ=="},{"key":"Yg=="}]})");
}

TEST(Json, EscapesText) {
  EXPECT_EQ(to_json(Member{.name = "\"\n\xff"}), "{\"name\":\"\\\"\\n\xef\xbf\xbd\"}");
}

TEST(Command, HasFixedBytes) {
  const std::string encoded = encode_shard_command(
      model::KeyspaceId{7},
      {.kind = CommandKind::put, .caller = {"u", 300, true, "p"}, .request = "r"});
  codec::Operation operation;
  ASSERT_TRUE(codec::CommandReader(encoded).next(operation).value());
  EXPECT_EQ(operation.code, codec::OpCode::etcd_write);
  EXPECT_EQ(operation.keyspace, model::KeyspaceId{7});
  EXPECT_EQ(operation.value, from_hex("01 64 01 0175 ac02 0170 72"));
  const Command command = decode_command(operation.value).value();
  EXPECT_EQ(command.kind, CommandKind::put);
  EXPECT_EQ(command.caller.user, "u");
  EXPECT_EQ(command.caller.login_revision, 300U);
  EXPECT_EQ(command.caller.token_proof, "p");
  EXPECT_TRUE(command.caller.is_internal);
  EXPECT_EQ(command.request, "r");
  EXPECT_TRUE(
      codec::is_only(encode_shard_command(model::KeyspaceId{7}, {}), codec::OpCode::etcd_read));

  EXPECT_EQ(error_of(decode_command(from_hex("02 64 00 00 00"))), ErrorCode::format_unknown);
  EXPECT_EQ(error_of(decode_command(from_hex("01 64 02 00 00"))), ErrorCode::format_unknown);
  EXPECT_EQ(error_of(decode_command(from_hex("01 64 00 05 75"))), ErrorCode::malformed);
}

TEST(Command, ResultsAreOneReplyOrARefusal) {
  std::string results;
  codec::ResultWriter(results).bytes(encode_reply({.error = Error::compacted, .body = "b"}));
  EXPECT_TRUE(results.ends_with(from_hex("08 62")));
  const Reply reply = decode_shard_results(results).value();
  EXPECT_EQ(reply.body, "b");
  EXPECT_EQ(text_of(reply.error), "etcdserver: mvcc: required revision has been compacted");
  EXPECT_EQ(grpc_code_of(reply.error), 11);
  EXPECT_EQ(error_of(decode_shard_results(results + results)), ErrorCode::malformed);

  results.clear();
  codec::ResultWriter(results).bytes("\xff");
  EXPECT_EQ(error_of(decode_shard_results(results)), ErrorCode::malformed);
  results.clear();
  codec::ResultWriter(results).failure(codec::Failure::wrong_shard);
  EXPECT_EQ(error_of(decode_shard_results(results)), ErrorCode::stale_epoch);
}

}  // namespace
}  // namespace ostraka::etcd
