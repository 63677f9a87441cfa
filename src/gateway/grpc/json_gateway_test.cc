// Tests of JSON calls and pages over HTTP/1.1.
#include "gateway/grpc/testing/rig_test.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::grpc {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class JsonGateway : public Rig {
 protected:
  static std::string head(const std::string& line, const std::string& headers = "") {
    return line + " HTTP/1.1\r\nHost: h\r\n" + headers + "\r\n";
  }
  static std::string post(const std::string& path, const std::string& body,
                          const std::string& headers = "") {
    const std::string length = "Content-Length: " + std::to_string(body.size()) + "\r\n";
    return head("POST " + path, headers + length) + body;
  }
  // Returns what has arrived since the last call.
  std::string ask(RawClient& raw, const std::string& request = "") {
    raw.send(request);
    run();
    return std::exchange(raw.received, {});
  }
};

TEST_F(JsonGateway, PipelinedCallsAreAnsweredInOrderOnOneConnection) {
  serve();
  RawClient& raw = connect_raw();
  const std::string headers = "Authorization: t1\r\nGrpc-Metadata-HasLeader: true\r\n";
  EXPECT_EQ(ask(raw, post("/hold?x=1", "", headers) + post("/echo", R"({"n":2})")), "");
  ASSERT_EQ(served.size(), 1U);
  EXPECT_THAT(served[0].messages, ElementsAre("{}"));
  EXPECT_EQ(served[0].call->metadata("authorization"), "t1");
  EXPECT_EQ(served[0].call->metadata("hasleader"), "true");
  served[0].call->send(R"({"n":1})");
  served[0].call->finish({});
  const std::string ok =
      "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 7\r\n"
      "Connection: keep-alive\r\n\r\n";
  EXPECT_EQ(ask(raw), ok + R"({"n":1})" + ok + R"({"n":2})");
  EXPECT_FALSE(raw.is_closed);
}

TEST_F(JsonGateway, ErrorsHaveEtcdsBodiesAndStatuses) {
  serve();
  RawClient& raw = connect_raw();
  EXPECT_THAT(ask(raw, post("/echo", "fail:\"a\"\n")),
              AllOf(StartsWith("HTTP/1.1 404"),
                    EndsWith(R"({"error":"\"a\"\u000a","code":5,"message":"\"a\"\u000a"})")));
  EXPECT_THAT(ask(raw, post("/echo", "!")),
              AllOf(StartsWith("HTTP/1.1 400"), HasSubstr(R"("code":3,"message":"bad JSON")")));
  EXPECT_THAT(ask(raw, post("/other", "{}")), StartsWith("HTTP/1.1 404"));
  EXPECT_THAT(ask(raw, head("GET /echo")), AllOf(StartsWith("HTTP/1.1 405"), HasSubstr("POST")));
  EXPECT_THAT(ask(raw, post("/stream", "[]")),
              AllOf(StartsWith("HTTP/1.1 400"), HasSubstr(R"({"error":{"grpc_code":3,)")));
  EXPECT_FALSE(raw.is_closed);
  EXPECT_THAT(ask(raw, "SET key value\r\n"), StartsWith("HTTP/1.1 400"));
  EXPECT_TRUE(raw.is_closed);
}

TEST_F(JsonGateway, AWebPageCannotStartACall) {
  serve();
  for (const std::string origin : {"https://example.com", "null", "http://h"}) {
    EXPECT_THAT(ask(connect_raw(), post("/echo", "{}", "Origin: " + origin + "\r\n")),
                StartsWith("HTTP/1.1 403"));
  }
  EXPECT_EQ(served.size(), 0U);
}

TEST_F(JsonGateway, AStreamStaysOpenAfterItsRequestAndEndsWithItsError) {
  serve();
  RawClient& raw = connect_raw();
  EXPECT_EQ(ask(raw, post("/stream", " {\"a\":\"}\\\"\"}\n{\"b\":{}}{} ")), "");
  EXPECT_THAT(served.at(0).messages, ElementsAre(R"({"a":"}\""})", R"({"b":{}})", "{}"));
  EXPECT_TRUE(served[0].is_half_closed);
  served[0].call->send("1");
  EXPECT_THAT(ask(raw), EndsWith("Transfer-Encoding: chunked\r\n\r\nd\r\n{\"result\":1}\n\r\n"));
  run_seconds(600);
  served[0].call->finish({Code::unavailable, "gone"});
  EXPECT_THAT(ask(raw), EndsWith(R"({"error":{"grpc_code":14,"http_code":503,"code":14,)"
                                 R"("message":"gone","http_status":"Service Unavailable"}})"
                                 "\n\r\n0\r\n\r\n"));
  EXPECT_THAT(ask(raw, post("/echo", "{}")), StartsWith("HTTP/1.1 200"));
}

TEST_F(JsonGateway, AChunkedRequestIsServedWhileItArrives) {
  serve();
  RawClient& raw = connect_raw();
  EXPECT_EQ(
      ask(raw, head("POST /stream", "Transfer-Encoding: chunked\r\nExpect: 100-Continue\r\n")),
      "HTTP/1.1 100 Continue\r\n\r\n");
  ask(raw, "4\r\n{}{\"\r\n");
  EXPECT_THAT(served.at(0).messages, ElementsAre("{}"));
  served[0].call->send("1");
  EXPECT_THAT(ask(raw, "5\r\na\":1}\r\n"), HasSubstr("result"));
  EXPECT_THAT(served[0].messages, ElementsAre("{}", R"({"a":1})"));
  EXPECT_FALSE(served[0].is_half_closed);
  EXPECT_THAT(ask(raw, "1\r\n{\r\n0\r\n\r\n"), HasSubstr("without a complete message"));
}

TEST_F(JsonGateway, AnHttp10ClientGetsAStreamWithoutChunks) {
  serve();
  RawClient& raw = connect_raw();
  ask(raw, "POST /stream HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
  served.at(0).call->send("1");
  served[0].call->finish({});
  EXPECT_THAT(ask(raw), EndsWith("Connection: close\r\n\r\n{\"result\":1}\n"));
  EXPECT_TRUE(raw.is_closed);
}

TEST_F(JsonGateway, AClientThatLeavesCancelsItsCall) {
  serve();
  RawClient& raw = connect_raw();
  ask(raw, post("/hold", "{}"));
  ASSERT_NE(served.at(0).call, nullptr);
  raw.stream->close();
  run();
  EXPECT_EQ(served[0].call, nullptr);
}

TEST_F(JsonGateway, LargeAndSlowRequestsAreRefused) {
  serve({.message_bytes_max = 10});
  EXPECT_THAT(ask(connect_raw(), post("/echo", std::string(11, 'x'))), StartsWith("HTTP/1.1 429"));
  EXPECT_THAT(ask(connect_raw(), post("/echo", std::string(21, 'x'))), StartsWith("HTTP/1.1 413"));
  RawClient& unwanted = connect_raw();
  EXPECT_THAT(ask(unwanted, head("POST /other", "Content-Length: 2\r\nExpect: 100-continue\r\n")),
              StartsWith("HTTP/1.1 404"));
  EXPECT_TRUE(unwanted.is_closed) << "the next bytes could be a body or a request";
  RawClient& half_head = connect_raw();
  RawClient& half_body = connect_raw();
  ask(half_head, "POST /echo HTTP/1.1\r\n");
  ask(half_body, head("POST /echo", "Content-Length: 2\r\n") + "{");
  run_seconds(20);
  EXPECT_EQ(ask(half_head, "Host: h\r\n"), "");
  run_seconds(12);
  EXPECT_THAT(ask(half_head), StartsWith("HTTP/1.1 408"));
  EXPECT_THAT(ask(half_body), StartsWith("HTTP/1.1 504"));
  EXPECT_TRUE(half_head.is_closed && half_body.is_closed);
}

TEST_F(JsonGateway, ASlowReaderBlocksItsCallAndIsDisconnectedOnlyAfterTheCall) {
  serve();
  RawClient& raw = connect_raw();
  ask(raw, post("/stream", ""));
  raw.stream->pause_reading();
  served.at(0).call->send(std::string(1U << 20, '1'));
  run_seconds(400);
  ASSERT_NE(served[0].call, nullptr);
  EXPECT_FALSE(served[0].call->is_writable());
  raw.stream->resume_reading();
  run();
  EXPECT_EQ(served[0].writable_count, 1);
  raw.stream->pause_reading();
  served[0].call->send(std::string(1U << 20, '1'));
  served[0].call->finish({});
  run_seconds(50);
  EXPECT_EQ(server->stats().connections, 1U);
  run_seconds(12);
  EXPECT_EQ(server->stats().connections, 0U);
}

TEST_F(JsonGateway, APageMayBeAnsweredLaterOrNever) {
  serve();
  std::vector<std::pair<std::string, PageResponder>> requests;
  server->add_page("/health", [&](std::string_view query, PageResponder respond) {
    requests.emplace_back(query, std::move(respond));
  });
  RawClient& raw = connect_raw();
  EXPECT_EQ(ask(raw, head("GET /health?verbose")), "");
  EXPECT_EQ(requests.at(0).first, "verbose");
  requests[0].second({.body = "fine"});
  EXPECT_THAT(ask(raw, head("HEAD /health")), EndsWith("\r\n\r\nfine"));
  requests.at(1).second({.body = "fine"});
  EXPECT_THAT(ask(raw, head("GET /health")), EndsWith("\r\n\r\n"));
  requests.clear();
  EXPECT_THAT(ask(raw, head("GET /health")), StartsWith("HTTP/1.1 500"));
  server.reset();
  requests.at(0).second({.body = "too late"});
  EXPECT_EQ(ask(raw), "");
}

TEST_F(JsonGateway, DrainingClosesEachConnectionAfterItsResponse) {
  serve();
  RawClient& idle = connect_raw();
  RawClient& busy = connect_raw();
  ask(idle, post("/echo", "{}"));
  ask(busy, post("/hold", "{}"));
  server->drain();
  run();
  EXPECT_TRUE(idle.is_closed);
  served.at(1).call->send("{}");
  served[1].call->finish({});
  EXPECT_THAT(ask(busy), EndsWith("Connection: close\r\n\r\n{}"));
  EXPECT_EQ(server->stats().connections, 0U);
}

}  // namespace
}  // namespace ostraka::gateway::grpc
