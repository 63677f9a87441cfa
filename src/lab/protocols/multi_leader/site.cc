#include "lab/protocols/multi_leader/site.h"

#include "storage/crdt/edit.h"
#include "storage/crdt/view.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace ostraka::lab {
namespace {

constexpr base::Duration kSiteResend = base::Duration::milliseconds(100);

ProcessId process_of_site(const std::string& name) {
  return ProcessId(
      static_cast<std::uint32_t>(std::ranges::find(kLabSites, name) - kLabSites.begin()) + 1);
}

// "blue", or "blue (conflict: eu=red, us=blue)"
std::string describe_cell(const crdt::Cell& cell, model::ConflictPolicy policy) {
  std::string value = crdt::value_of(cell, policy, crdt::Arithmetic::integer).value_or("nil");
  if (!crdt::has_conflict(cell, policy, crdt::Arithmetic::integer)) {
    return value;
  }
  std::vector<std::string> writes;
  for (const crdt::Write& write : cell.values) {
    if (write.is_live()) {
      writes.push_back(write.site + "=" + (write.is_removal ? "nil" : write.value));
    }
  }
  return fmt::format("{} (conflict: {})", value, fmt::join(writes, ", "));
}

}  // namespace

SiteProcess::SiteProcess(const Birth& birth, const Parameters& parameters)
    : sites_{.local = {.name = kLabSites.at(birth.self.value() - 1),
                       .policy = static_cast<model::ConflictPolicy>(parameters["policy"]),
                       .rank = static_cast<std::uint8_t>(birth.self.value() - 1)},
             .names = {kLabSites.begin(), kLabSites.end()},
             .topology = parameters["star"] != 0 ? model::Topology::star : model::Topology::mesh},
      relays_(parameters["relay"] != 0) {
  for (const std::string& neighbour : sites_.neighbours()) {
    acknowledged_[process_of_site(neighbour)] = 0;
  }
  for (; birth.storage->contains(fmt::format("log{}", durable_ + 1)); ++durable_) {
    log_.push_back(entry_of(birth.storage->at(fmt::format("log{}", durable_ + 1))));
    crdt::merge(cells_[log_.back().key], log_.back().cell);
  }
}

Value SiteProcess::value_of(const Entry& entry) {
  std::string bytes;
  crdt::encode(entry.cell, bytes);
  List cell;
  for (const char byte : bytes) {
    cell.emplace_back(static_cast<unsigned char>(byte));
  }
  return List{entry.id, entry.key, std::move(cell)};
}

SiteProcess::Entry SiteProcess::entry_of(const Value& value) {
  std::string bytes;
  for (const Value& byte : value.list().at(2).list()) {
    bytes.push_back(static_cast<char>(byte.integer()));
  }
  return {.id = value.list().at(0).text(),
          .key = value.list().at(1).text(),
          .cell = crdt::decode_cell(bytes).value_or(crdt::Cell())};
}

bool SiteProcess::is_own(const Entry& entry) const {
  return entry.id.starts_with(sites_.local.name);
}

void SiteProcess::step(const Event& event, Effects& effects) {
  if (const auto* input = std::get_if<Input>(&event.body)) {
    write(*input, event.now, effects);
  } else if (const auto* received = std::get_if<Received>(&event.body)) {
    receive(*received, effects);
  } else if (const auto* synced = std::get_if<Durable>(&event.body)) {
    for (; !syncing_.empty() && syncing_.begin()->first <= synced->token;
         syncing_.erase(syncing_.begin())) {
      for (; durable_ < syncing_.begin()->second; ++durable_) {
        report(log_[durable_], effects);
      }
    }
    send_logs(event.now, effects);
  } else {
    // A crash may have come between a write and its report.
    for (std::size_t i = 0; std::holds_alternative<Started>(event.body) && i < durable_; ++i) {
      report(log_[i], effects);
    }
    send_logs(event.now, effects);
  }
}

void SiteProcess::write(const Input& input, base::Instant now, Effects& effects) {
  const std::string& key = input.fields.text("key");
  const crdt::Author author{.site = sites_.local, .now = (now - base::Instant()).as_microseconds()};
  crdt::Cell cell = cells_[key];
  effects.at(input.kind == "resolve" ? 5 : 1);
  if (input.kind == "set") {
    crdt::assign(cell, author, input.fields.text("value"));
  } else if (input.kind == "resolve") {
    crdt::resolve(cell, sites_.local.policy, crdt::Arithmetic::integer);
  } else if (crdt::keeps_additions(sites_.local.policy)) {
    crdt::add_integer(cell, author, 1);
  } else {
    const auto count = crdt::value_of(cell, sites_.local.policy, crdt::Arithmetic::integer);
    crdt::assign(cell, author, std::to_string(std::stoll(count.value_or("0")) + 1));
  }
  const auto number = std::ranges::count_if(log_, [this](const Entry& e) { return is_own(e); }) + 1;
  append({fmt::format("{}{}", sites_.local.name, number), key, std::move(cell)}, effects);
}

void SiteProcess::receive(const Received& received, Effects& effects) {
  const Message& message = *received.message;
  if (message.kind == "ack") {
    std::size_t& known = acknowledged_[received.from];
    known = std::max(known, static_cast<std::size_t>(message.fields.integer("until")));
    return;
  }
  effects.at(3);
  for (const Value& value : message.hidden.list("entries")) {
    Entry entry = entry_of(value);
    if (std::ranges::find(log_, entry.id, &Entry::id) == log_.end()) {
      append(std::move(entry), effects);
    }
  }
  effects.send_after_durable(received.from, "ack", {{"until", message.fields["until"]}});
}

void SiteProcess::append(Entry entry, Effects& effects) {
  crdt::merge(cells_[entry.key], entry.cell);
  effects.write(fmt::format("log{}", log_.size() + 1), value_of(entry));
  log_.push_back(std::move(entry));
  syncing_[effects.token()] = log_.size();
}

void SiteProcess::report(const Entry& entry, Effects& effects) const {
  const std::string shown = describe_cell(cells_.at(entry.key), sites_.local.policy);
  effects.at(is_own(entry) ? 1 : 4);
  effects.show(entry.key, shown);
  effects.output("applied", {{"id", entry.id}, {"key", entry.key}, {"shown", shown}},
                 fmt::format("has {}: {} is {}", entry.id, entry.key, shown));
}

void SiteProcess::send_logs(base::Instant now, Effects& effects) {
  effects.at(2);
  effects.disarm("resend");
  for (const auto& [neighbour, acknowledged] : acknowledged_) {
    List ids;
    List entries;
    for (std::size_t i = acknowledged; i < durable_; ++i) {
      if (relays_ || is_own(log_[i])) {
        ids.emplace_back(log_[i].id);
        entries.push_back(value_of(log_[i]));
      }
    }
    if (!ids.empty()) {
      effects.send(neighbour, {.kind = "cells",
                               .fields = {{"writes", std::move(ids)}, {"until", durable_}},
                               .hidden = {{"entries", std::move(entries)}}});
      effects.arm("resend", now + kSiteResend);
    }
  }
}

}  // namespace ostraka::lab
