#include "sim/workloads/change_stream_workload.h"

#include "codec/cluster/position.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::sim::internal {
namespace {

std::optional<std::string> change_field(const std::map<std::string, std::string>& change,
                                        const std::string& name) {
  const auto found = change.find(name);
  return found == change.end() ? std::nullopt : std::optional(found->second);
}

bool is_in_flushed_range(const std::map<std::string, std::string>& flush, const std::string& key) {
  const int slot = codec::slot_of(key);
  return key >= change_field(flush, "from").value_or("") &&
         (!flush.contains("to") || key < flush.at("to")) &&
         slot >= std::stoi(change_field(flush, "from_slot").value_or("0")) &&
         (!flush.contains("to_slot") || slot < std::stoi(flush.at("to_slot")));
}

}  // namespace

ChangeStreamWorkload::ChangeStreamWorkload(World& world, ChangeStreamOptions options)
    : ClientWorkload(world, "consumer"),
      options_(options),
      client_(world, unique_key("1"), prng_.next()) {
  client_.use_database(options.database);
}

void ChangeStreamWorkload::send(const std::vector<std::string>& words, Client::OnReply then) {
  ++open_;
  client_.send(words, [this, go = std::move(then)](const Reply& reply) mutable {
    --open_;
    ok_ += reply.outcome == Outcome::ok ? 1 : 0;
    go(reply);
  });
}

void ChangeStreamWorkload::read(std::vector<std::string> words,
                                std::move_only_function<void(bool)> then) {
  words.insert(words.end(), {"STREAMS", fmt::format("ostraka:changes:k{}", options_.database),
                             codec::text_of(cursor_)});
  send(words, [this, go = std::move(then)](const Reply& reply) mutable {
    const bool is_damage = reply.text.contains("stored data is damaged");
    if (reply.text.starts_with("CURSOREXPIRED") || (reply.text.starts_with("ERR") && !is_damage)) {
      fail("XREAD ended with '" + reply.text + "'");
    }
    if (!reply.parts.empty()) {
      for (const Reply& entry : reply.parts.front().parts.at(1).parts) {
        const std::vector<Reply>& items = entry.parts.at(1).parts;
        Fields change;
        for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
          change[items[i].text] = items[i + 1].text;
        }
        apply(entry.parts.front().text, change);
      }
    }
    go(reply.outcome == Outcome::ok && reply.parts.empty());
  });
}

void ChangeStreamWorkload::follow() {
  after_think_time(client_, options_.think_ms_max, [this] {
    if (prng_.chance(1, 20)) {
      client_.reconnect();
    }
    std::vector<std::string> words{"XREAD", "COUNT", std::to_string(1U << prng_.below(10))};
    if (prng_.chance(3, 4)) {
      words.insert(words.end(), {"BLOCK", "500"});
    }
    read(std::move(words), [this](bool) { follow(); });
  });
}

void ChangeStreamWorkload::drain() {
  if (is_excused()) {
    return;
  }
  read({"XREAD"}, [this](bool is_at_end) {
    // Paced, because an error may come without any simulated delay.
    client_.executor().run_at(world_.now() + base::Duration::milliseconds(10),
                              [this, is_at_end] { is_at_end ? compare() : drain(); });
  });
}

// The final reads of other workloads may write, so the comparison counts only if the stream is
// still at its end afterwards.
void ChangeStreamWorkload::compare() {
  std::vector<std::string> words{"MGET", unique_key(".absent")};
  for (const auto& [key, value] : copy_) {
    words.push_back(key);
  }
  send(words, [this](const Reply& values) {
    send({"DBSIZE"}, [this, values](const Reply& size) {
      read({"XREAD"}, [this, values, size](bool is_at_end) {
        if (!is_at_end || values.outcome != Outcome::ok || size.outcome != Outcome::ok) {
          drain();
          return;
        }
        if (size.text != std::to_string(copy_.size())) {
          fail(fmt::format("the copy has {} of {} keys", copy_.size(), size.text));
        }
        std::size_t i = 0;
        for (const auto& [key, value] : copy_) {
          const Reply& stored = values.parts.at(++i);
          if (value != (stored.type == '_' ? std::nullopt : std::optional(stored.text))) {
            fail(fmt::format("{} is '{}', but '{}' in the copy", key, stored.text,
                             value.value_or("a collection")));
          }
        }
        is_compared_ = true;
        world_.mark("stream_compared");
      });
    });
  });
}

void ChangeStreamWorkload::apply(const std::string& id, const Fields& change) {
  const codec::StreamId parsed{.ms = std::stoull(id),
                               .number = std::stoull(id.substr(id.find('-') + 1))};
  if (parsed <= cursor_) {
    fail(fmt::format("{} follows {}", id, codec::text_of(cursor_)));
  }
  cursor_ = parsed;
  const std::string& op = change.at("op");
  const std::string key = change_field(change, "key").value_or("");
  const std::optional<std::string> before = copy_.contains(key) ? copy_.at(key) : std::nullopt;
  if ((op == "put" || op == "remove") && change_field(change, "old") != before) {
    fail(fmt::format("{} replaces '{}' in {}, but the copy has '{}'", id,
                     change_field(change, "old").value_or("nothing"), key,
                     before.value_or("nothing")));
  }
  if (op == "put") {
    copy_[key] = change.at("new");
  } else if (op == "patch") {
    const std::size_t offset = std::stoull(change.at("offset"));
    std::string value = before.value_or("");
    value.resize(std::max(value.size(), offset), '\0');
    copy_[key] = value.replace(offset, change.at("new").size(), change.at("new"));
  } else if (op == "remove") {
    copy_.erase(key);
  } else if (op == "rename") {
    copy_.erase(key);
    copy_[change.at("to")] = before;
  } else if (op == "flush") {
    std::erase_if(copy_, [&](const auto& each) { return is_in_flushed_range(change, each.first); });
  } else {
    copy_.try_emplace(key);
  }
  if (options_.total != 0 && change.contains("last")) {
    check_total();
  }
}

void ChangeStreamWorkload::check_total() {
  std::optional<std::int64_t> total;
  for (const auto& [key, value] : copy_) {
    if (key.contains("account")) {
      total = total.value_or(0) + std::stoll(value.value_or("0"));
    }
  }
  if (total.has_value() && total != options_.total) {
    fail(fmt::format("the accounts have {} of {} after {}", *total, options_.total,
                     codec::text_of(cursor_)));
  }
}

void ChangeStreamWorkload::fail(const std::string& what) {
  if (!is_excused()) {
    world_.fail("I-X8: change stream: " + what);
  }
}

std::string ChangeStreamWorkload::judge() {
  return is_compared_ || is_excused() ? "" : "I-X8: the change stream never reached its end";
}

}  // namespace ostraka::sim::internal
