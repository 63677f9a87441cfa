#include "sim/lessons/lesson_record.h"

#include "base/assert.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

namespace ostraka::sim::internal {
namespace {

using lab::EventKind;
using lab::RecordEvent;
using lab::RecordMessage;

// The lessons partition by range, so a bound is a key. An empty bound is an open end.
std::string key_range_text(const model::ShardBounds& bounds) {
  if (bounds.lower.empty()) {
    return bounds.upper.empty() ? "all keys" : "keys < " + bounds.upper;
  }
  return bounds.upper.empty() ? "keys ≥ " + bounds.lower
                              : fmt::format("{} ≤ keys < {}", bounds.lower, bounds.upper);
}

std::string text_of_unfinished(const kv::UnresolvedTxns& unresolved_txns) {
  std::string text;
  for (const auto& [name, keys] : unresolved_txns.prepared) {
    for (const codec::QualifiedKey& key : keys) {
      text += ", intent on " + key.key;
    }
  }
  text += unresolved_txns.committed.empty() ? "" : ", record: committed";
  return text + (unresolved_txns.aborted.empty() ? "" : ", record: aborted");
}

}  // namespace

LessonRecord::LessonRecord(World& world, lab::Record& record, std::size_t events_max)
    : world_(world), record_(record), events_max_(events_max) {
  world_.observer().listen(this);
}

LessonRecord::~LessonRecord() { world_.observer().listen(nullptr); }

RecordEvent& LessonRecord::add(lab::ProcessId process, EventKind kind) {
  RecordEvent& event = record_.events.emplace_back();
  event.id = lab::EventId(static_cast<std::uint32_t>(record_.events.size()));
  event.at = world_.now();
  event.process = process;
  event.kind = kind;
  return event;
}

RecordEvent& LessonRecord::tell(const std::string& machine, EventKind kind, std::string topic,
                                std::string text) {
  const auto at = std::ranges::find(world_.names(), machine);
  const auto number = static_cast<std::uint32_t>(at - world_.names().begin() + 1);
  RecordEvent& event =
      add(at == world_.names().end() ? lab::ProcessId() : lab::ProcessId(number), kind);
  event.topic = std::move(topic);
  event.text = std::move(text);
  if (kind == EventKind::crash) {
    shown_[machine].clear();
  }
  return event;
}

// Heartbeats, acknowledgements and read rounds would clutter the lesson.
bool LessonRecord::is_shown(const protocol::Message& message) const {
  static const std::set<std::string_view> kAlways{"vote", "vote_ack", "timeout_now"};
  return !is_full() && (!message.entries.empty() || kAlways.contains(protocol::kind_name(
                                                        world_.observer().engine(), message.kind)));
}

// The event to attach output to: the node's current step if there is one, otherwise a new event.
RecordEvent& LessonRecord::step_of(model::NodeId node, model::ShardId shard) {
  const lab::ProcessId process(node.value());
  if (!record_.events.empty()) {
    RecordEvent& last = record_.events.back();
    const bool is_step = last.kind == EventKind::receive || last.topic == "replicate";
    if (is_step && last.process == process && last.at == world_.now()) {
      return last;
    }
  }
  RecordEvent& event = add(process, EventKind::input);
  event.topic = "replicate";
  event.text = fmt::format("shard {} sends", shard.value());
  return event;
}

void LessonRecord::on_sent(model::ShardId shard, const protocol::Message& message) {
  if (!is_shown(message) || message.to == message.from) {
    return;
  }
  RecordEvent& step = step_of(message.from, shard);
  RecordMessage& told = record_.messages.emplace_back();
  told.kind = protocol::kind_name(world_.observer().engine(), message.kind);
  const std::string begin = fmt::format("{}.{}.{}.", world_.names().at(message.from.value() - 1),
                                        world_.names().at(message.to.value() - 1), told.kind);
  told.id = begin + std::to_string(++counts_[begin]);
  told.from = lab::ProcessId(message.from.value());
  told.to = lab::ProcessId(message.to.value());
  told.fields = {{"shard", shard.value()}, {"term", message.term.value()}};
  if (!message.entries.empty()) {
    told.fields.set("entries", fmt::format("{} to {}", message.entries.front().index.value(),
                                           message.entries.back().index.value()));
  }
  told.sent = step.at;
  told.ends = step.at;
  told.send_event = step.id;
  step.sent.push_back(told.id);
  open_[{shard, message.from, message.to}].push_back(
      {record_.messages.size() - 1, message.kind, message.index.value()});
}

void LessonRecord::on_received(model::ShardId shard, const protocol::Message& message) {
  std::deque<Open>& open = open_[{shard, message.from, message.to}];
  const auto found = std::ranges::find_if(open, [&message](const Open& each) {
    return each.kind == message.kind && each.index == message.index.value();
  });
  if (found == open.end() || is_full()) {
    return;
  }
  // Connections are FIFO, so earlier undelivered messages were lost with an older connection.
  for (auto before = open.begin(); before != found; ++before) {
    RecordMessage& lost = record_.messages[before->message];
    lost.fate = lab::Fate::lost;
    lost.why = "its connection broke";
    lost.ends = world_.now();
  }
  RecordEvent& event = add(lab::ProcessId(message.to.value()), EventKind::receive);
  RecordMessage& told = record_.messages[found->message];
  event.message = told.id;
  event.text = fmt::format("receives {} for shard {}", told.kind, shard.value());
  told.fate = lab::Fate::delivered;
  told.ends = event.at;
  told.receive_event = event.id;
  open.erase(open.begin(), found + 1);
}

LessonRecord::Shown LessonRecord::shown_of(const std::string& machine) {
  Shown shown;
  node::Node* node = world_.machine(machine).node();
  store::Store* store = node == nullptr ? nullptr : node->store();
  if (store == nullptr) {
    return shown;
  }
  for (const model::ShardId shard : store->shards()) {
    replica::Replica& copy = *store->find(shard);
    if (shard == model::kMetaShard) {
      shown["controller"] = copy.leads() ? "runs here" : "";
      continue;
    }
    const std::optional<model::ShardBounds>& bounds = copy.state_machine().bounds();
    const char* role = copy.leads() ? "leader" : "follower";
    if (copy.status().protocol.role == protocol::Role::learner) {
      role = "learner";
    }
    shown[fmt::format("shard {}", shard.value())] =
        bounds.has_value()
            ? fmt::format(
                  "{}, {}{}", role, key_range_text(*bounds),
                  text_of_unfinished(world_.shard_inspector().unresolved_txns(machine, shard)))
            : "receiving a snapshot";
  }
  return shown;
}

void LessonRecord::look() {
  for (const std::string& machine : world_.names()) {
    const Shown now = shown_of(machine);
    Shown& before = shown_[machine];
    if (now == before || is_full()) {
      continue;
    }
    std::vector<std::pair<std::string, std::string>> changed;
    std::string text;
    for (const auto& [key, value] : now) {
      if (const auto old = before.find(key);
          old == before.end() ? !value.empty() : old->second != value) {
        changed.emplace_back(key, value);
        text += fmt::format("{}{}: {}", text.empty() ? "" : "; ", key,
                            value.empty() ? "no longer runs here" : value);
      }
    }
    for (const auto& [key, value] : before) {
      if (!now.contains(key)) {
        changed.emplace_back(key, "");
        text += fmt::format("{}{}: replica removed", text.empty() ? "" : "; ", key);
      }
    }
    before = now;
    if (!changed.empty()) {
      tell(machine, EventKind::output, "shards", std::move(text)).state = std::move(changed);
    }
  }
}

}  // namespace ostraka::sim::internal
