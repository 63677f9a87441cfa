// Tests of gRPC calls between the client and the server.
#include "base/prng.h"
#include "gateway/grpc/internal/grpc_wire.h"
#include "gateway/grpc/testing/rig_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::gateway::grpc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr std::size_t kMiB = 1U << 20;

class Grpc : public Rig {
 protected:
  // Returns the number of messages after which the call stayed unwritable.
  std::size_t fill(Served& stream, const std::string& message) {
    std::size_t sent = 0;
    for (; stream.call->is_writable(); run()) {
      for (; stream.call->is_writable(); ++sent) {
        stream.call->send(message);
      }
    }
    return sent;
  }
  // A connection that has sent the preface and empty settings.
  RawClient& connect_frames() {
    RawClient& raw = connect_raw();
    raw.send(std::string(port::kHttp2Preface) + frame(4, 0, 0, ""));
    return raw;
  }
  static std::string frame(char type, char flags, char stream, const std::string& payload) {
    return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} +
           payload;
  }
  // HPACK literals without compression.
  static std::string post(const std::string& path, const std::string& content_type,
                          const std::string& authority = "h") {
    const auto literal = [](const std::string& text) {
      return static_cast<char>(text.size()) + text;
    };
    return "\x83\x86\x01" + literal(authority) + "\x04" + literal(path) + "\x0f\x10" +
           literal(content_type);
  }
};

TEST_F(Grpc, EachCallOfAKnownMethodIsCountedOnceWithItsCodeAndDuration) {
  serve();
  const auto client = connect();
  start_call(*client, "/t/Echo", "abc");
  start_call(*client, "/t/Echo", "fail:");
  start_call(*client, "/t/Other", "");
  const base::Instant deadline = client_executor.now() + base::Duration::milliseconds(300);
  start_call(*client, "/t/Hold", "", {.deadline = deadline});
  const Answer& stream = open_stream(*client);
  run_seconds(20);
  client->cancel(stream.id);
  run();
  const std::vector<MethodStats>& methods = server->stats().methods;
  ASSERT_EQ(methods.size(), 3U);
  const auto ends = [](const MethodStats& method) {
    std::vector<std::string_view> names;
    for (std::size_t code = 0; code < kCodeNames.size(); ++code) {
      names.insert(names.end(), method.ended[code], kCodeNames[code]);
    }
    return names;
  };
  EXPECT_THAT(ends(methods[0]), ElementsAre("OK", "NotFound"));
  EXPECT_THAT(ends(methods[1]), ElementsAre("DeadlineExceeded"));
  EXPECT_THAT(ends(methods[2]), ElementsAre("Canceled"));
  EXPECT_EQ(methods[0].started, 2U);
  EXPECT_EQ(methods[0].received_bytes, 8U);
  EXPECT_EQ(methods[0].sent_bytes, 3U);
  EXPECT_EQ(methods[0].durations.front(), 2U);
  EXPECT_EQ(methods[2].durations.back(), 1U);
  EXPECT_NEAR(methods[2].seconds, 20, 0.1);
}

TEST_F(Grpc, AUnaryCallCarriesItsMessageMetadataAndDeadline) {
  serve();
  const auto client = connect();
  const base::Instant deadline = client_executor.now() + base::Duration::seconds(5);
  const Answer& answer = start_call(*client, "/t/Hold", "question",
                                    {.metadata = {{"token", "t1"}}, .deadline = deadline});
  run();
  ASSERT_EQ(served.size(), 1U);
  Call& call = *served[0].call;
  EXPECT_THAT(served[0].messages, ElementsAre("question"));
  EXPECT_TRUE(served[0].is_half_closed);
  EXPECT_EQ(call.metadata("token"), "t1");
  EXPECT_EQ(call.metadata("other"), "");
  EXPECT_GE(call.deadline(), deadline);
  EXPECT_LT(call.deadline(), deadline + base::Duration::milliseconds(10));
  EXPECT_EQ(server->stats().open_calls, 1U);
  call.send("");
  call.finish({});
  call.send("ignored");
  EXPECT_NE(served[0].call, nullptr) << "finish() does not destroy the handler";
  run();
  EXPECT_EQ(served[0].call, nullptr);
  EXPECT_EQ(code_of(answer), Code::ok);
  EXPECT_THAT(answer.messages, ElementsAre(""));
  EXPECT_EQ(server->stats().open_calls, 0U);
}

TEST_F(Grpc, AnErrorKeepsEveryByteOfItsMessage) {
  serve();
  const auto client = connect();
  const std::string text = " 100% \xc3\xa9\r\n ";
  const Answer& headers_only = start_call(*client, "/t/Echo", "fail:" + text);
  const Answer& stream = open_stream(*client);
  run();
  served[1].call->send("first");
  served[1].call->finish({Code::aborted, text});
  run();
  EXPECT_EQ(code_of(headers_only), Code::not_found);
  EXPECT_EQ(headers_only.status->message, text);
  EXPECT_THAT(stream.messages, ElementsAre("first"));
  EXPECT_EQ(code_of(stream), Code::aborted);
  EXPECT_EQ(stream.status->message, text);
  EXPECT_EQ(server->stats().failed_calls, 2U);
  EXPECT_EQ(encode_status_message(text), "%20100%25 %C3%A9%0D%0A%20");
}

TEST_F(Grpc, InvalidCallsAreRefusedAndTheConnectionStaysUsable) {
  serve();
  const auto client = connect();
  const auto with_header = [&](const std::string& name, const std::string& value) -> Answer& {
    return start_call(*client, "/t/Echo", "x", {.metadata = {{name, value}}});
  };
  const Answer& unknown = start_call(*client, "/t/Other", "x");
  const Answer& compressed = with_header("grpc-encoding", "gzip");
  const Answer& timeout = with_header("grpc-timeout", "5s");
  const Answer& browser = with_header("origin", "https://example.com");
  const Answer& long_head = with_header("token", std::string(17'000, 't'));
  const Answer& large = start_call(*client, "/t/Echo", std::string(2 * kMiB + 1, 'x'));
  const Answer& empty = open_stream(*client, "/t/Echo");
  client->half_close(empty.id);
  run();
  EXPECT_EQ(code_of(unknown), Code::unimplemented);
  EXPECT_EQ(code_of(compressed), Code::unimplemented);
  EXPECT_EQ(code_of(timeout), Code::internal);
  EXPECT_EQ(code_of(browser), Code::permission_denied);
  EXPECT_EQ(code_of(long_head), Code::resource_exhausted);
  ASSERT_EQ(code_of(large), Code::resource_exhausted);
  EXPECT_EQ(large.status->message, "grpc: received message larger than max (2097153 vs. 2097152)");
  EXPECT_EQ(code_of(empty), Code::invalid_argument);
  for (const Served& call : served) {
    EXPECT_THAT(call.messages, IsEmpty());
  }
  const std::string largest(2 * kMiB, 'y');
  const Answer& accepted = start_call(*client, "/t/Echo", largest);
  run();
  ASSERT_EQ(code_of(accepted), Code::ok);
  EXPECT_TRUE(accepted.messages[0] == largest);
}

TEST_F(Grpc, AStreamKeepsItsOrderWhenBytesArriveInSmallPieces) {
  fabric.options().chunk_bytes_max = 3;
  serve();
  const auto client = connect();
  const Answer& stream = open_stream(*client);
  for (const char* message : {"one", "", "three"}) {
    client->send(stream.id, message);
  }
  client->half_close(stream.id);
  run();
  EXPECT_THAT(served.at(0).messages, ElementsAre("one", "", "three"));
  EXPECT_TRUE(served[0].is_half_closed);
  served[0].call->send("a");
  run();
  served[0].call->send("b");
  run();
  served[0].call->finish({});
  run();
  EXPECT_THAT(stream.messages, ElementsAre("a", "b"));
  EXPECT_EQ(code_of(stream), Code::ok);
}

TEST_F(Grpc, APausedCallHoldsItsClientBackButNoOtherCall) {
  serve();
  const auto client = connect();
  const Answer& stream = open_stream(*client);
  run();
  served[0].call->set_paused(true);
  for (int i = 0; i < 6; ++i) {
    client->send(stream.id, std::string(kMiB, 'x'));
  }
  client->half_close(stream.id);
  run();
  const Answer& other = start_call(*client, "/t/Echo", "x");
  run();
  EXPECT_EQ(code_of(other), Code::ok);
  EXPECT_EQ(served[0].messages.size(), 0U);
  EXPECT_LT(server->stats().received_bytes, 5 * kMiB);
  served[0].call->set_paused(false);
  EXPECT_EQ(served[0].messages.size(), 0U) << "no callback from within a method of Call";
  run();
  EXPECT_EQ(served[0].messages.size(), 6U);
  EXPECT_TRUE(served[0].is_half_closed);
}

TEST_F(Grpc, ASlowReaderMakesOnlyItsOwnCallUnwritable) {
  serve();
  const auto client = connect();
  const Answer& slow = open_stream(*client);
  client->set_paused(slow.id, true);
  run();
  const std::size_t sent = fill(served[0], std::string(64U << 10, 'x'));
  EXPECT_LT(sent, 32U);
  const int writable_count = served[0].writable_count;
  const Answer& other = start_call(*client, "/t/Echo", "x");
  run_seconds(600);
  EXPECT_EQ(code_of(other), Code::ok);
  EXPECT_EQ(served[0].writable_count, writable_count);
  client->set_paused(slow.id, false);
  run();
  EXPECT_EQ(served[0].writable_count, writable_count + 1);
  EXPECT_TRUE(served[0].call->is_writable());
  EXPECT_EQ(slow.messages.size(), sent);
}

TEST_F(Grpc, ASmallResponseDoesNotWaitForALargeOne) {
  serve();
  const auto client = connect();
  const Answer& large = open_stream(*client);
  const Answer& small = open_stream(*client);
  run();
  for (int i = 0; i < 50; ++i) {
    served[0].call->send(std::string(16U << 10, 'x'));
  }
  served[1].call->send(std::string(20U << 10, 'y'));
  while (small.messages.empty() && scheduler.step()) {
  }
  EXPECT_LT(large.messages.size(), 5U);
  served[0].call->send(std::string(5 * kMiB, 'z'));
  run();
  ASSERT_EQ(large.messages.size(), 51U);
  EXPECT_EQ(large.messages.back().size(), 5 * kMiB);
}

TEST_F(Grpc, CancellingOrDisconnectingDestroysTheHandler) {
  serve();
  auto client = connect();
  const Answer& cancelled = open_stream(*client);
  const Answer& expired = start_call(
      *client, "/t/Hold", "", {.deadline = client_executor.now() + base::Duration::seconds(2)});
  const Answer& abandoned = open_stream(*client);
  run();
  client->cancel(cancelled.id);
  run();
  EXPECT_EQ(served[0].call, nullptr);
  EXPECT_NE(served[1].call, nullptr);
  run_seconds(2);
  EXPECT_EQ(code_of(expired), Code::deadline_exceeded);
  EXPECT_EQ(served[1].call, nullptr);
  client.reset();
  run();
  EXPECT_EQ(served[2].call, nullptr);
  EXPECT_FALSE(cancelled.status.has_value() || abandoned.status.has_value());
  EXPECT_EQ(server->stats().open_calls, 0U);
  EXPECT_EQ(server->stats().connections, 0U);
}

TEST_F(Grpc, TheServerEndsCallsThatAreLateOrNeverSendTheirRequest) {
  serve();
  const auto client = connect();
  const Answer& late = start_call(*client, "/t/Hold", "", {.metadata = {{"grpc-timeout", "1S"}}});
  const Answer& silent = open_stream(*client, "/t/Hold");
  const Answer& stream = open_stream(*client);
  run_seconds(3);
  EXPECT_EQ(code_of(late), Code::deadline_exceeded);
  EXPECT_EQ(code_of(silent), std::nullopt);
  run_seconds(30);
  EXPECT_EQ(code_of(silent), Code::deadline_exceeded);
  EXPECT_EQ(code_of(stream), std::nullopt);
}

// libnghttp2's own limit would end the connection at about the 1,000th reset.
TEST_F(Grpc, ResetsAreLimitedByTheExecutorsClock) {
  serve({.streams_max = 300});
  const auto client = connect();
  const auto cancel_calls = [&](int rounds) {
    for (int round = 0; round < rounds; ++round) {
      answers.clear();
      for (int i = 0; i < 300; ++i) {
        open_stream(*client);
      }
      run(base::Duration::milliseconds(10));
      for (const Answer& answer : answers) {
        client->cancel(answer.id);
      }
      run(base::Duration::milliseconds(10));
    }
  };
  cancel_calls(3);
  run_seconds(1);
  cancel_calls(3);
  EXPECT_FALSE(client->is_closed());
  cancel_calls(1);
  EXPECT_TRUE(client->is_closed());
}

TEST_F(Grpc, CallsBeyondTheStreamLimitWait) {
  serve({.streams_max = 2});
  const auto client = connect();
  run();
  open_stream(*client);
  open_stream(*client);
  const Answer& third = start_call(*client, "/t/Echo", "x");
  run();
  EXPECT_EQ(served.size(), 2U);
  served[0].call->finish({});
  run();
  EXPECT_EQ(code_of(third), Code::ok);
}

TEST_F(Grpc, AConnectionsUnreadRequestsAreBounded) {
  serve({.request_bytes_max = 100'000});
  const auto client = connect();
  const Answer& first = open_stream(*client);
  const Answer& second = open_stream(*client);
  run();
  for (std::size_t i = 0; i < 2; ++i) {
    served[i].call->set_paused(true);
    client->send(answers[i].id, std::string(60'000, 'x'));
    run();
  }
  EXPECT_EQ(code_of(first), std::nullopt);
  EXPECT_EQ(code_of(second), Code::resource_exhausted);
}

TEST_F(Grpc, TheMemoryBudgetEvictsTheLongestIdleSlowReader) {
  serve({.memory = &memory});
  const auto older = connect();
  const auto newer = connect();
  for (Client* const client : {older.get(), newer.get()}) {
    client->set_paused(open_stream(*client).id, true);
    run();
    served.back().call->send(std::string(2 * kMiB, 'x'));
    run();
  }
  EXPECT_EQ(code_of(answers[0]), Code::unavailable);
  EXPECT_EQ(served[0].call, nullptr);
  newer->set_paused(answers[1].id, false);
  run_seconds(2);
  EXPECT_EQ(answers[1].messages.size(), 1U);
  EXPECT_EQ(memory.status().used_bytes, 0U);
}

TEST_F(Grpc, AtTheConnectionLimitOnlyAConnectionWithoutCallsIsReplaced) {
  serve({.connections_max = 2});
  const auto busy = connect();
  open_stream(*busy);
  const auto idle = connect();
  run();
  const auto newer = connect();
  open_stream(*newer);
  run();
  const auto refused = connect();
  run();
  EXPECT_FALSE(busy->is_closed() || newer->is_closed());
  EXPECT_TRUE(idle->is_closed() && refused->is_closed());
  const Answer& late = start_call(*refused, "/t/Echo", "x");
  EXPECT_EQ(code_of(late), std::nullopt) << "no callback from within a method of Client";
  run();
  EXPECT_EQ(code_of(late), Code::unavailable);
}

TEST_F(Grpc, IdleAndSilentConnectionsAreClosedButAQuietStreamIsNot) {
  serve();
  const auto watching = connect();
  open_stream(*watching);
  const auto idle = connect();
  const RawClient& silent = connect_raw();
  const RawClient& deaf = connect_frames();
  const RawClient& half_headers = connect_frames();
  half_headers.send(frame(1, 0, 1, post("/t/Echo", "application/grpc")));
  run_seconds(32);
  EXPECT_TRUE(silent.is_closed && half_headers.is_closed);
  EXPECT_FALSE(idle->is_closed());
  run_seconds(272);
  EXPECT_TRUE(idle->is_closed());
  EXPECT_FALSE(deaf.is_closed) << "it has not answered the ping after GOAWAY";
  run_seconds(32);
  EXPECT_TRUE(deaf.is_closed);
  EXPECT_FALSE(watching->is_closed());
}

TEST_F(Grpc, DrainingEndsStreamsAndCompletesUnaryCallsThatAreUnderWay) {
  serve();
  const auto client = connect();
  const Answer& held = start_call(*client, "/t/Hold", "x");
  const Answer& stream = open_stream(*client);
  run();
  const Answer& in_transit = start_call(*client, "/t/Echo", "x");
  const Answer& stream_in_transit = open_stream(*client);
  server->drain("goodbye");
  run();
  EXPECT_EQ(dial(), nullptr);
  EXPECT_EQ(code_of(in_transit), Code::ok);
  ASSERT_EQ(code_of(stream), Code::unavailable);
  EXPECT_EQ(stream.status->message, "goodbye");
  EXPECT_EQ(code_of(stream_in_transit), Code::unavailable);
  const Answer& late = start_call(*client, "/t/Echo", "x");
  run();
  EXPECT_EQ(code_of(late), Code::unavailable);
  EXPECT_EQ(server->stats().connections, 1U);
  served[0].call->send("done");
  served[0].call->finish({});
  run();
  EXPECT_THAT(held.messages, ElementsAre("done"));
  EXPECT_EQ(server->stats().connections, 0U);
}

TEST_F(Grpc, StoppingDestroysEveryHandlerAtOnce) {
  serve();
  auto client = connect();
  client->open("/t/Stream", [](base::ByteView) {}, [&](const Status&) { client.reset(); });
  const Answer& second = open_stream(*client);
  run();
  server->stop();
  EXPECT_EQ(served[0].call, nullptr);
  EXPECT_EQ(served[1].call, nullptr);
  run();
  EXPECT_EQ(client, nullptr);
  EXPECT_EQ(code_of(second), std::nullopt) << "no callback follows the client's destruction";
}

// `etcdctl endpoint status` 3.4 sends such a request.
TEST_F(Grpc, TheAuthorityMayBeAUrl) {
  serve();
  const RawClient& raw = connect_frames();
  raw.send(frame(1, 4, 1, post("/echo", "application/json", "http://h:1")) + frame(0, 1, 1, "{}"));
  run();
  EXPECT_THAT(raw.received, HasSubstr(frame(0, 1, 1, "{}")));
  raw.send(frame(1, 5, 3, ""));  // no headers at all
  run();
  EXPECT_THAT(raw.received, HasSubstr("Not Found"));
}

// Over TLS, curl and Go's HTTP client select HTTP/2.
TEST_F(Grpc, Http2AnswersPingsAndCarriesJsonToo) {
  serve();
  const RawClient& raw = connect_frames();
  raw.send(frame(6, 0, 0, "12345678") + frame(1, 4, 1, post("/echo", "application/json")) +
           frame(0, 1, 1, R"({"a":1})"));
  run();
  EXPECT_THAT(raw.received, HasSubstr(frame(6, 1, 0, "12345678")));
  EXPECT_THAT(raw.received, HasSubstr(frame(0, 1, 1, R"({"a":1})")));
  raw.send(frame(6, 0, 1, "12345678"));  // a ping belongs to no stream
  run();
  EXPECT_TRUE(raw.is_closed);
}

TEST_F(Grpc, AClientThatSendsPingsButDoesNotReadIsDisconnected) {
  serve();
  const RawClient& raw = connect_frames();
  raw.stream->pause_reading();
  std::string pings;
  for (int i = 0; i < 500; ++i) {
    pings += frame(6, 0, 0, "12345678");
  }
  for (int round = 0; round < 120 && !raw.is_closed; ++round) {
    raw.send(pings);
    run();
  }
  EXPECT_TRUE(raw.is_closed);
  EXPECT_GT(server->stats().sent_bytes, 256U << 10) << "pings are answered while there is room";
}

TEST_F(Grpc, RandomPausesAndCancelsLoseNoMessageOfOtherStreams) {
  constexpr std::size_t kStreams = 20;
  serve();
  const auto client = connect();
  for (std::size_t i = 0; i < kStreams; ++i) {
    open_stream(*client);
  }
  run();
  base::Prng prng(7);
  std::vector<std::vector<std::string>> requests(kStreams);
  std::vector<std::vector<std::string>> responses(kStreams);
  for (int step = 0; step < 1500; ++step) {
    const std::size_t i = prng.below(kStreams);
    const std::string message =
        std::to_string(step) + std::string(prng.below(prng.chance(1, 10) ? 200'000 : 100), 'x');
    if (i % 2 == 1 && prng.chance(1, 40)) {
      client->cancel(answers[i].id);
    } else if (served[i].call != nullptr && prng.chance(1, 2)) {
      served[i].call->send(responses[i].emplace_back(message));
      served[i].call->set_paused(prng.chance(1, 2));
    } else {
      client->send(answers[i].id, requests[i].emplace_back(message));
      client->set_paused(answers[i].id, prng.chance(1, 2));
    }
    run(base::Duration::microseconds(prng.between(0, 50)));
  }
  for (std::size_t i = 0; i < kStreams; i += 2) {
    client->set_paused(answers[i].id, false);
    served[i].call->set_paused(false);
    run();
    EXPECT_TRUE(served[i].messages == requests[i]) << i;
    EXPECT_TRUE(answers[i].messages == responses[i]) << i;
  }
  EXPECT_LT(server->stats().open_calls, kStreams);
}

TEST(GrpcWire, TimeoutsHaveAtMostEightDigitsAndCannotOverflow) {
  EXPECT_EQ(decode_timeout("250m"), base::Duration::milliseconds(250));
  EXPECT_EQ(decode_timeout("2M"), base::Duration::seconds(120));
  EXPECT_LE(decode_timeout("99999999H"), base::Duration::seconds(99'999'999));
  EXPECT_GT(decode_timeout("99999999H"), base::Duration::seconds(99'000'000));
  for (const char* invalid : {"", "S", "5", "-5S", "5 S", "123456789n"}) {
    EXPECT_EQ(decode_timeout(invalid), std::nullopt) << invalid;
  }
  EXPECT_EQ(encode_timeout(base::Duration::nanoseconds(100'000'001)), "100001u");
  EXPECT_EQ(encode_timeout(base::Duration::seconds(-1)), "0n");
}

TEST(GrpcWire, ACompressedMessageIsUnimplemented) {
  base::ByteView in("\1\0\0\0\0", kPrefixBytes);
  EXPECT_EQ(take_message(in, 10).error().code, Code::unimplemented);
}

}  // namespace
}  // namespace ostraka::gateway::grpc
