#include "lab/protocols/leaderless/client.h"

#include "lab/protocols/engine/client_process.h"
#include "lab/protocols/leaderless/cart.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::lab::quorums {
namespace {

constexpr const char* kTimeoutTimer = "patience";
// Longer than a node's own request timeout.
constexpr base::Duration kClientTimeout = base::Duration::milliseconds(1500);

Operation operation_of(std::int64_t ms, std::string client, const char* kind, Fields fields) {
  return {.at = base::Instant() + base::Duration::milliseconds(ms),
          .process = std::move(client),
          .kind = kind,
          .fields = std::move(fields)};
}

std::string node_named(std::int64_t node) { return fmt::format("n{}", node); }

}  // namespace

Operation get(std::int64_t ms, std::string client, std::int64_t node) {
  return operation_of(ms, std::move(client), "get", {{"via", node_named(node)}});
}

Operation add(std::int64_t ms, std::string client, std::int64_t node, std::string item) {
  return operation_of(ms, std::move(client), "add",
                      {{"item", std::move(item)}, {"via", node_named(node)}});
}

Operation set(std::int64_t ms, std::string client, std::int64_t node, std::string item) {
  return operation_of(ms, std::move(client), "set",
                      {{"item", std::move(item)}, {"via", node_named(node)}});
}

Operation of_all(Operation operation) {
  operation.fields.set("level", "all");
  return operation;
}

// The values are those of the router's consistency level enum.
Parameter level_parameter() {
  return {
      .name = "level",
      .max = static_cast<std::int64_t>(router::ConsistencyLevel::all),
      .doc = "consistency level of the clients; with default and one, fallback replicas may reply",
      .choices = {"default", "one", "quorum", "all"}};
}

CartClient::CartClient(const Birth& birth, const Parameters& parameters)
    : nodes_(parameters["nodes"]),
      uses_context_(parameters.is_set("context")),
      level_(static_cast<router::ConsistencyLevel>(parameters["level"])),
      number_(engine::numbers_spent(birth)) {}

void CartClient::step(const Event& event, Effects& effects) {
  effects.at(coordinates);
  if (const auto* input = std::get_if<Input>(&event.body)) {
    wanted_.push_back(*input);
    if (wanted_.size() == 1) {
      begin(event.now, effects);
    }
  } else if (const auto* received = std::get_if<Received>(&event.body)) {
    if (!wanted_.empty() && received->message->fields.integer("number") == number_) {
      on_answer(*received->message, event.now, effects);
    }
  } else if (std::holds_alternative<TimerFired>(event.body)) {
    effects.output("failed", {{"why", "no answer"}}, "gives up: no answer");
    end(event.now, effects);
  }
}

void CartClient::begin(base::Instant now, Effects& effects) {
  const Input& input = wanted_.front();
  const std::string item = input.kind == "get" ? "" : input.fields.text("item");
  const std::string wish = item.empty() ? "to read" : fmt::format("to {} {}", input.kind, item);
  effects.output("begins", {{"kind", input.kind}, {"item", item}}, "wants " + wish);
  effects.show("wants", wish);
  ask(input.kind == "set" ? Message{.kind = "set", .fields = {{"value", item}}}
                          : Message{.kind = uses_context_ ? "get_all" : "get", .fields = {}},
      now, effects);
}

// Falls back to the last node if the run has fewer nodes than the scenario expects.
void CartClient::ask(Message request, base::Instant now, Effects& effects) {
  const Fields& wish = wanted_.front().fields;
  const std::int64_t node = std::min<std::int64_t>(std::stoll(wish.text("via").substr(1)), nodes_);
  request.fields.set("number", ++number_);
  request.hidden.set("copies",
                     static_cast<int>(wish.has("level") ? router::ConsistencyLevel::all : level_));
  effects.send(ProcessId{static_cast<std::uint32_t>(node)}, std::move(request));
  effects.arm(kTimeoutTimer, now + kClientTimeout);
}

void CartClient::on_answer(const Message& answer, base::Instant now, Effects& effects) {
  const Input& input = wanted_.front();
  if (answer.kind == "failed") {
    const std::string& why = answer.fields.text("why");
    effects.output("failed", {{"why", why}}, "is refused: " + why);
  } else if (!answer.fields.has("values")) {
    const std::string& item = input.fields.text("item");
    effects.output("written", {{"item", item}}, item + " is written");
  } else {
    const List& values = answer.fields.list("values");
    effects.output("read", {{"values", values}}, "reads " + words_of(values));
    if (input.kind == "add") {
      Items items = items_in(values);
      items.insert(input.fields.text("item"));
      ask({.kind = uses_context_ ? "put" : "set",
           .fields = {{"value", value_of(items)}},
           .hidden = answer.hidden},
          now, effects);
      return;
    }
  }
  end(now, effects);
}

void CartClient::end(base::Instant now, Effects& effects) {
  wanted_.pop_front();
  effects.disarm(kTimeoutTimer);
  effects.show("wants", "");
  if (!wanted_.empty()) {
    begin(now, effects);
  }
}

}  // namespace ostraka::lab::quorums
