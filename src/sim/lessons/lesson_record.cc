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

void LessonRecord::stop() {
  is_stopped_ = true;
  world_.observer().listen(nullptr);
}

std::string LessonRecord::name_of(model::ShardId shard) {
  for (const std::string& machine : world_.names()) {
    node::Node* const node = world_.machine(machine).node();
    if (!uses_keyspace_names_ || keyspace_names_.contains(shard) || node == nullptr ||
        node->router() == nullptr) {
      continue;
    }
    const model::ShardRecord* const record = node->router()->map().shard(shard);
    for (const model::KeyspaceRecord& keyspace : node->router()->map().directory().keyspaces) {
      if (record != nullptr && record->bounds.keyspace == keyspace.id) {
        keyspace_names_[shard] = keyspace.name;
      }
    }
  }
  const auto name = keyspace_names_.find(shard);
  return name == keyspace_names_.end() ? fmt::format("shard {}", shard.value()) : name->second;
}

lab::ProcessId LessonRecord::process_of(const std::string& name) const {
  const auto at = std::ranges::find(world_.names(), name);
  return at == world_.names().end() && name != kStoreProcess
             ? lab::ProcessId()
             : lab::ProcessId(static_cast<std::uint32_t>(at - world_.names().begin() + 1));
}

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
  RecordEvent& event = add(process_of(machine), kind);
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
  event.text = name_of(shard) + " sends";
  return event;
}

RecordMessage& LessonRecord::add_message(RecordEvent& step, const std::string& to,
                                         std::string kind) {
  RecordMessage& told = record_.messages.emplace_back();
  told.kind = std::move(kind);
  const std::string begin = fmt::format("{}.{}.{}.", record_.name_of(step.process), to, told.kind);
  told.id = begin + std::to_string(++counts_[begin]);
  told.from = step.process;
  told.to = process_of(to);
  told.sent = step.at;
  told.ends = step.at;
  told.send_event = step.id;
  step.sent.push_back(told.id);
  return told;
}

void LessonRecord::deliver(RecordMessage& message, std::string text) {
  RecordEvent& event = add(message.to, EventKind::receive);
  event.message = message.id;
  event.text = std::move(text);
  message.fate = lab::Fate::delivered;
  message.ends = event.at;
  message.receive_event = event.id;
}

void LessonRecord::tell_store_request(const std::string& machine, const std::string& kind,
                                      bool has_succeeded) {
  if (is_stopped_ || is_full()) {
    return;
  }
  const bool is_from_store = has_succeeded && kind.starts_with("read");
  RecordEvent& step =
      tell(is_from_store ? kStoreProcess : machine, EventKind::input, "request", kind);
  RecordMessage& told = add_message(step, is_from_store ? machine : kStoreProcess, kind);
  if (has_succeeded) {
    deliver(told, "receives " + kind);
  } else {
    told.fate = lab::Fate::lost;
    told.why = "the request failed";
  }
}

void LessonRecord::on_sent(model::ShardId shard, const protocol::Message& message) {
  if (!is_shown(message) || message.to == message.from) {
    return;
  }
  RecordMessage& told =
      add_message(step_of(message.from, shard), world_.names().at(message.to.value() - 1),
                  std::string(protocol::kind_name(world_.observer().engine(), message.kind)));
  uses_keyspace_names_ ? told.fields.set("keyspace", name_of(shard))
                       : told.fields.set("shard", shard.value());
  told.fields.set("term", message.term.value());
  if (!message.entries.empty()) {
    told.fields.set("entries", fmt::format("{} to {}", message.entries.front().index.value(),
                                           message.entries.back().index.value()));
  }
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
  RecordMessage& told = record_.messages[found->message];
  deliver(told, fmt::format("receives {} for {}", told.kind, name_of(shard)));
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
    if (copy.is_log_only()) {
      shown[name_of(shard)] = fmt::format("{}, log only", role);
      continue;
    }
    shown[name_of(shard)] =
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
