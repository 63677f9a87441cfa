#include "sim/operator.h"

#include "codec/http/response_parser.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ostraka::sim {
namespace {

using base::Duration;

constexpr Duration kConnect = Duration::milliseconds(300);
constexpr Duration kAnswer = Duration::seconds(8);  // longer than the node's own timeout
constexpr Duration kAgain = Duration::milliseconds(50);
constexpr int kNotNow = 503;

}  // namespace

struct Operator::Call final : port::StreamHandler {
  std::size_t on_bytes(base::ByteView bytes) override {
    if (!on_answer) {
      return bytes.size();
    }
    received.append(bytes);
    base::ByteView rest = received;
    auto reply = parser.next(rest);
    received.erase(0, received.size() - rest.size());
    if (!reply.has_value()) {
      end({});
    } else if (reply->has_value()) {
      end({.status = (*reply)->status, .body = std::move((*reply)->body)});
    }
    return bytes.size();
  }
  void on_closed(const base::Error& /*reason*/) override { end({}); }
  void end(const Answer& answer) {
    if (OnAnswer call = std::exchange(on_answer, nullptr)) {
      call(answer);
    }
  }

  std::string request;
  std::string received;
  codec::HttpResponseParser parser{{.limits = {.body_bytes_max = SIZE_MAX}}};
  OnAnswer on_answer;
  std::unique_ptr<port::Stream> stream;
  std::unique_ptr<port::Timer> limit;
};

struct Operator::Request {
  std::string path;
  std::string body;
  OnAnswer on_answer;
};

Operator::Operator(World& world, std::uint64_t seed)
    : world_(world),
      prng_(seed),
      executor_(world.scheduler(), clock_, prng_.next()),
      network_(world.fabric(), executor_, "operator") {}

Operator::~Operator() = default;

void Operator::ask(const std::string& node, const std::string& path, const std::string& body,
                   OnAnswer on_answer) {
  std::erase_if(calls_, [](const auto& call) { return !call->on_answer; });
  auto call = std::make_shared<Call>();
  calls_.push_back(call);
  call->on_answer = std::move(on_answer);
  call->request = (body.empty() ? "GET /admin/" : "POST /admin/") + path +
                  " HTTP/1.1\r\nHost: " + node +
                  "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
  call->limit = executor_.make_timer([call = call.get()] { call->end({}); });
  call->limit->arm(executor_.now() + kAnswer);
  network_.connect(node + ":8379", executor_.now() + kConnect,
                   [call](base::Result<std::unique_ptr<port::Stream>> stream) {
                     if (!stream.has_value()) {
                       call->end({});
                       return;
                     }
                     call->stream = *std::move(stream);
                     call->stream->start(*call);
                     call->stream->write(call->request);
                   });
}

void Operator::insist(const std::string& path, const std::string& body, OnAnswer on_answer) {
  attempt(std::make_shared<Request>(Request{path, body, std::move(on_answer)}));
}

void Operator::attempt(const std::shared_ptr<Request>& wish) {
  const std::vector<std::string> names = world_.present();
  ask(names[prng_.below(names.size())], wish->path, wish->body, [this, wish](const Answer& answer) {
    if (answer.status != 0 && answer.status < kNotNow) {
      wish->on_answer(answer);
      return;
    }
    executor_.run_at(executor_.now() + kAgain, [this, wish] { attempt(wish); });
  });
}

}  // namespace ostraka::sim
