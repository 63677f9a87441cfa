#include "lab/protocols/leaderless/properties.h"

#include "lab/protocols/leaderless/cart.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace ostraka::lab::quorums {
namespace {

// A client operation, as its outputs. Stages that it did not reach are null.
struct Attempt {
  const RecordEvent* begins = nullptr;
  const RecordEvent* read = nullptr;
  const RecordEvent* written = nullptr;

  [[nodiscard]] const std::string& item() const { return begins->fields.text("item"); }
};

std::vector<Attempt> attempts_in(const Record& record) {
  std::vector<Attempt> all;
  std::map<ProcessId, std::size_t> latest;
  for (const RecordEvent* event : events_of(record, EventKind::output)) {
    if (event->topic == "begins") {
      latest[event->process] = all.size();
      all.push_back({.begins = event});
    } else if (event->topic == "read") {
      all.at(latest.at(event->process)).read = event;
    } else if (event->topic == "written") {
      all.at(latest.at(event->process)).written = event;
    }
  }
  return all;
}

// A `set` may replace any item, except items written after it completed.
bool may_be_replaced(const Attempt& write, const std::vector<Attempt>& all, EventId until) {
  return std::ranges::any_of(all, [&](const Attempt& other) {
    const bool is_earlier = other.written != nullptr && other.written->id < write.begins->id;
    return &other != &write && other.begins->fields.text("kind") == "set" && !is_earlier &&
           other.begins->id <= until;
  });
}

bool shows(const RecordEvent& event, const std::string& item) {
  return items_in(event.fields.list("values")).contains(item);
}

void check_reads(const Record& record, const std::vector<Attempt>& all, Judge& judge) {
  for (const Attempt& reader : all) {
    for (const Attempt& write : all) {
      if (reader.read != nullptr && write.written != nullptr &&
          write.written->id < reader.begins->id && !shows(*reader.read, write.item()) &&
          !may_be_replaced(write, all, reader.read->id)) {
        judge.violated("fresh_reads", {write.written->id, reader.begins->id, reader.read->id},
                       fmt::format("{} was written before {} began a read that returns {}",
                                   write.item(), record.name_of(reader.read->process),
                                   words_of(reader.read->fields.list("values"))));
      }
    }
  }
}

// The counter-example ends where the last replica drops the item.
void check_writes(const Record& record, const std::vector<Attempt>& all, Judge& judge) {
  const std::vector<const RecordEvent*> changes = outputs_of(record, "holds");
  for (const Attempt& write : all) {
    if (write.written == nullptr || may_be_replaced(write, all, record.events.back().id)) {
      continue;
    }
    std::set<ProcessId> holders;
    const RecordEvent* last = write.written;
    for (const RecordEvent* change : changes) {
      if (shows(*change, write.item())) {
        holders.insert(change->process);
      } else if (holders.erase(change->process) != 0) {
        last = change;
      }
    }
    if (holders.empty()) {
      const std::string instead =
          last == write.written
              ? "no node ever had it"
              : fmt::format("the last node that had it, {}, now has {}",
                            record.name_of(last->process), words_of(last->fields.list("values")));
      std::set<EventId> events{write.written->id, last->id};
      judge.violated("no_lost_write", {events.begin(), events.end()},
                     fmt::format("{} got an acknowledgement for {}, but no node has it: {}",
                                 record.name_of(write.written->process), write.item(), instead));
    }
  }
}

void check_answers(const Record& record, const std::vector<Attempt>& all, Judge& judge) {
  for (const RecordEvent* failure : outputs_of(record, "failed")) {
    judge.violated("available", {failure->id},
                   fmt::format("a request of {} has failed: {}", record.name_of(failure->process),
                               failure->fields.text("why")));
  }
  const auto done = std::ranges::count_if(all, [](const Attempt& each) {
    return (each.item().empty() ? each.read : each.written) != nullptr;
  });
  judge.eventually("available", done == std::ssize(all), {},
                   fmt::format("{} of {} operations are done", done, all.size()));
}

void check_replicas(const RunContext& context, const Record& record, Judge& judge) {
  std::map<ProcessId, List> held;
  for (const RecordEvent* change : outputs_of(record, "holds")) {
    held[change->process] = change->fields.list("values");
  }
  const ProcessId first{1};
  for (std::uint32_t i = 2; i <= context.parameters["nodes"]; ++i) {
    const ProcessId node{i};
    const bool is_owner = i <= context.parameters["replicas"];
    if (held[node] != (is_owner ? held[first] : List())) {
      judge.open("converges", is_owner ? fmt::format("n1 has {}, {} has {}", words_of(held[first]),
                                                     record.name_of(node), words_of(held[node]))
                                       : fmt::format("{} still stores {} as a hint",
                                                     record.name_of(node), words_of(held[node])));
      return;
    }
  }
  judge.held("converges", {}, "every owner has " + words_of(held[first]));
}

}  // namespace

std::vector<Property> cart_properties() {
  return {
      {"fresh_reads", PropertyKind::safety,
       "A read returns every item that was written before the read began and was not replaced."},
      {"no_lost_write", PropertyKind::safety,
       "A written item stays on some node, unless a later write was meant to replace it."},
      {"available", PropertyKind::liveness, "Every client operation completes."},
      {"converges", PropertyKind::liveness,
       "In the end all owners have the same data, and no other node has any."}};
}

void check_cart(const RunContext& context, const Record& record, Judge& judge) {
  const std::vector<Attempt> all = attempts_in(record);
  check_reads(record, all, judge);
  check_writes(record, all, judge);
  check_answers(record, all, judge);
  check_replicas(context, record, judge);
}

}  // namespace ostraka::lab::quorums
