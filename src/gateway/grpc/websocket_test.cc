// Tests of JSON calls over WebSocket.
#include "gateway/grpc/testing/rig_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace ostraka::gateway::grpc {
namespace {

using namespace std::string_literals;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// First bytes of frames.
constexpr char kText = '\x81';
constexpr char kClose = '\x88';
constexpr char kPing = '\x89';
constexpr char kFirstFragment = '\x01';
constexpr char kLastFragment = '\x80';

constexpr const char* kClosedNormally = "\x88\x02\x03\xe8";
constexpr const char* kClosedForProtocol = "\x88\x02\x03\xea";

class WebSocket : public Rig {
 protected:
  // The key is the example of RFC 6455. An entry of `headers` hides a default of the same name.
  static std::string handshake(const std::string& path, const std::string& headers = "",
                               const std::string& host = "h:1") {
    return "GET " + path + " HTTP/1.1\r\nHost: " + host + "\r\n" + headers +
           "Upgrade: WebSocket\r\nConnection: keep-alive, Upgrade\r\n"
           "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
  }
  static std::string frame(char first, std::string payload) {
    const std::string mask = "\x37\xfa\x21\x3d";
    const std::size_t size = payload.size();
    for (std::size_t i = 0; i < size; ++i) {
      payload[i] = static_cast<char>(payload[i] ^ mask[i % mask.size()]);
    }
    const std::size_t long_bytes = size > 0xffff ? 8 : 2;
    const std::size_t long_mark = size > 0xffff ? 127 : 126;
    std::string header{first, static_cast<char>(0x80U | (size < 126 ? size : long_mark))};
    for (std::size_t i = size < 126 ? 0 : long_bytes; i > 0; --i) {
      header += static_cast<char>(size >> (8 * (i - 1)));
    }
    return header + mask + payload;
  }
  // Returns what has arrived since the last call.
  std::string ask(RawClient& raw, const std::string& bytes = "") {
    raw.send(bytes);
    run();
    return std::exchange(raw.received, {});
  }
  RawClient& open(const std::string& path = "/stream", const std::string& headers = "") {
    RawClient& raw = connect_raw();
    EXPECT_THAT(ask(raw, handshake(path, headers)), StartsWith("HTTP/1.1 101"));
    return raw;
  }
};

TEST_F(WebSocket, MessagesFlowBothWaysUntilTheCallEnds) {
  serve();
  RawClient& raw = connect_raw();
  EXPECT_THAT(ask(raw, handshake("/stream?x") + frame(kText, R"({"n":1})")),
              AllOf(StartsWith("HTTP/1.1 101"),
                    EndsWith("Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")));
  served.at(0).call->send("1");
  EXPECT_EQ(ask(raw, frame('\x82', R"({"n":2})")), "\x81\x0c{\"result\":1}");
  EXPECT_THAT(served[0].messages, ElementsAre(R"({"n":1})", R"({"n":2})"));
  run_seconds(600);
  served[0].call->finish({Code::not_found, "gone"});
  EXPECT_THAT(ask(raw),
              AllOf(HasSubstr(R"({"error":{"grpc_code":5,)"), EndsWith("}}"s + kClosedNormally)));
  EXPECT_EQ(served[0].call, nullptr);
  EXPECT_FALSE(raw.is_closed);
  EXPECT_EQ(ask(raw, frame(kText, "{}") + frame(kPing, "") + frame(kClose, "")), "");
  EXPECT_TRUE(raw.is_closed);
}

TEST_F(WebSocket, EveryFormOfLengthWorksInBothDirections) {
  serve();
  RawClient& raw = open();
  for (const auto& [size, header] : {std::pair(125U, "\x81\x7d"s),
                                     {126U, "\x81\x7e\x00\x7e"s},
                                     {65535U, "\x81\x7e\xff\xff"s},
                                     {65536U, "\x81\x7f\0\0\0\0\0\x01\0\0"s}}) {
    const std::string request = "{" + std::string(size - 2, 'x') + "}";
    const std::string result(size - 11, '1');
    served.at(0).call->send(result);
    EXPECT_EQ(ask(raw, frame(kText, request)), header + R"({"result":)" + result + "}");
    EXPECT_EQ(served[0].messages.back(), request);
  }
}

TEST_F(WebSocket, AUnaryCallTakesItsFirstMessageInAnyPieces) {
  serve();
  RawClient& raw = open("/hold");
  std::string received;
  for (const char byte : frame(kFirstFragment, R"({"a")") + frame(kPing, "p") + frame('\0', "") +
                             frame('\x8a', "unasked") + frame(kLastFragment, ":1}") +
                             frame(kText, "{}")) {
    received += ask(raw, {byte});
  }
  EXPECT_EQ(received, "\x8a\x01p");
  EXPECT_THAT(served.at(0).messages, ElementsAre(R"({"a":1})"));
  served[0].call->send("{}");
  served[0].call->finish({});
  EXPECT_EQ(ask(raw), "\x81\x02{}"s + kClosedNormally);
  run_seconds(7);
  EXPECT_TRUE(raw.is_closed) << "the client has ignored the Close frame";
}

TEST_F(WebSocket, AClientThatClosesOrLeavesCancelsItsCall) {
  serve();
  RawClient& polite = open();
  EXPECT_EQ(ask(polite, frame(kClose, "\x0f\xa0goodbye")), "\x88\x02\x0f\xa0");
  EXPECT_TRUE(polite.is_closed);
  open().stream->abort();
  run();
  EXPECT_TRUE(served.at(0).call == nullptr && served.at(1).call == nullptr);
  EXPECT_EQ(server->stats().connections, 0U);
}

TEST_F(WebSocket, AnInvalidFrameEndsTheCall) {
  serve();
  for (const std::string& invalid :
       {"\x81\x02{}"s, frame('\xc1', "{}"), frame('\x83', ""), frame('\x8b', ""),
        frame(kLastFragment, "{}"), frame(kFirstFragment, "{") + frame(kText, "}"),
        frame('\x09', ""), frame(kPing, std::string(126, 'p')), frame(kClose, "\x03"),
        frame(kClose, "\x03\xed"), frame(kClose, "\x03\xe8\xff")}) {
    EXPECT_EQ(ask(open(), invalid + frame(kText, "{}")), kClosedForProtocol) << served.size();
    EXPECT_TRUE(served.back().call == nullptr && served.back().messages.empty());
  }
  run_seconds(7);
  EXPECT_EQ(server->stats().connections, 0U);
}

TEST_F(WebSocket, LargeAndSlowRequestsAreRefused) {
  serve({.message_bytes_max = 10});
  const std::string half(11, ' ');
  for (const std::string& large : {frame(kFirstFragment, half) + frame(kLastFragment, half),
                                   "\x81"s + std::string(9, '\xff') + "mask"}) {
    EXPECT_EQ(ask(open(), large), "\x88\x02\x03\xf1");
  }
  RawClient& endless = open();
  EXPECT_EQ(ask(endless, frame(kText, half) + frame(kText, half) + frame(kText, "{" + half)), "");
  EXPECT_THAT(ask(endless, frame(kText, half)), HasSubstr("exceeds 20 bytes of JSON"));
  RawClient& silent = open("/echo");
  run_seconds(32);
  EXPECT_THAT(ask(silent), HasSubstr("took too long"));
}

TEST_F(WebSocket, AnInvalidHandshakeStartsNoCall) {
  serve();
  for (const std::string header :
       {"Sec-WebSocket-Version: 8", "Sec-WebSocket-Key: c2hvcnQ=", "Connection: keep-alive"}) {
    RawClient& raw = connect_raw();
    EXPECT_THAT(ask(raw, handshake("/stream", header + "\r\n")), StartsWith("HTTP/1.1 400"));
    EXPECT_TRUE(raw.is_closed);
  }
  EXPECT_THAT(ask(connect_raw(), handshake("/other")), StartsWith("HTTP/1.1 404"));
  EXPECT_EQ(served.size(), 0U);
}

TEST_F(WebSocket, AWebPageCannotStartACall) {
  serve();
  const auto answer = [this](const std::string& origin, const std::string& host) {
    return ask(connect_raw(), handshake("/stream", "Origin: " + origin + "\r\n", host));
  };
  for (const auto& [origin, host] : {std::pair("https://example.com", "127.0.0.1:1"),
                                     {"null", "127.0.0.1:1"},
                                     {"http://127.0.0.1:12", "127.0.0.1:1"},
                                     {"http://127.0.0.1", "127.0.0.1"},
                                     {"http://[::1]", "[::1]"},
                                     {"http://rebound.example:1", "rebound.example:1"},
                                     {"http://127.0.0.1.example:1", "127.0.0.1.example:1"}}) {
    EXPECT_THAT(answer(origin, host), StartsWith("HTTP/1.1 403")) << origin;
  }
  EXPECT_EQ(served.size(), 0U);
  for (const std::string host : {"127.0.0.1:1", "[::1]:1", "localhost:1"}) {
    EXPECT_THAT(answer("http://" + host, host), StartsWith("HTTP/1.1 101"));
  }
}

TEST_F(WebSocket, TheTokenIsInAHeaderASubprotocolOrACookie) {
  serve();
  const std::string cookie = "Cookie: xtoken=x; token=t1==; y=z\r\n";
  const std::string protocol = "Sec-WebSocket-Protocol: Bearer,t2\r\n";
  open("/stream", cookie);
  EXPECT_EQ(served.back().call->metadata("authorization"), "t1==");
  EXPECT_THAT(ask(connect_raw(), handshake("/stream", cookie + protocol)),
              EndsWith("\r\nSec-WebSocket-Protocol: Bearer\r\n\r\n"));
  EXPECT_EQ(served.back().call->metadata("authorization"), "t2");
  open("/stream", protocol + "Authorization: t3\r\n");
  EXPECT_EQ(served.back().call->metadata("authorization"), "t3");
}

TEST_F(WebSocket, APausedCallHoldsItsClientBack) {
  serve();
  RawClient& raw = open();
  served.at(0).call->set_paused(true);
  constexpr std::size_t kCount = 4000;
  for (std::size_t i = 0; i < kCount; ++i) {
    raw.send(frame(kText, "{" + std::string(1000, 'x') + "}"));
  }
  run_seconds(60);
  EXPECT_LT(server->stats().received_bytes, 200'000U);
  served[0].call->set_paused(false);
  run_seconds(1);
  EXPECT_EQ(served[0].messages.size(), kCount);
}

TEST_F(WebSocket, ASlowReaderBlocksItsCallAndGetsOnlyTheLatestPong) {
  serve();
  RawClient& raw = open();
  raw.stream->pause_reading();
  served.at(0).call->send(std::string(1U << 20, '1'));
  run_seconds(400);
  ASSERT_NE(served[0].call, nullptr);
  EXPECT_FALSE(served[0].call->is_writable());
  ask(raw, frame(kPing, "a") + frame(kPing, "b") + frame(kText, "{}"));
  EXPECT_THAT(served[0].messages, ElementsAre("{}"));
  raw.stream->resume_reading();
  EXPECT_TRUE(ask(raw).ends_with("1}\x8a\x01"s + "b"));
  EXPECT_EQ(served[0].writable_count, 1);
}

TEST_F(WebSocket, UnreadMessagesCountTowardsTheMemoryBudget) {
  serve({.memory = &memory});
  open().stream->pause_reading();
  served.at(0).call->send(std::string(800U << 10, '1'));
  run();
  EXPECT_GT(memory.status().used_bytes, 0U);
}

TEST_F(WebSocket, DrainingEndsStreamsAndAnswersUnaryCalls) {
  serve();
  RawClient& stream = open();
  RawClient& unary = open("/hold");
  ask(unary, frame(kText, "{}"));
  server->drain("stopping");
  EXPECT_THAT(ask(stream), AllOf(HasSubstr("stopping"), EndsWith("\x88\x02\x03\xe9")));
  EXPECT_TRUE(stream.is_closed);
  served.at(1).call->send("{}");
  served[1].call->finish({});
  EXPECT_THAT(ask(unary), StartsWith("\x81\x02{}"));
  EXPECT_EQ(server->stats().connections, 0U);
}

}  // namespace
}  // namespace ostraka::gateway::grpc
