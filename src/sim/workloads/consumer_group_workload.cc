#include "sim/workloads/consumer_group_workload.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr const char* kField = "n";

// The values of all stream entries in a flattened reply.
std::vector<std::uint64_t> entries_in(const Reply& reply) {
  std::vector<std::uint64_t> entries;
  for (std::size_t i = 1; i < reply.items.size(); ++i) {
    if (reply.items[i - 1] == kField) {
      const std::string& text = reply.items[i];
      std::from_chars(text.data(), text.data() + text.size(), entries.emplace_back());
    }
  }
  return entries;
}

}  // namespace

ConsumerGroupWorkload::ConsumerGroupWorkload(World& world, GroupOptions options)
    : ClientWorkload(world, "stream"), options_(options) {
  for (std::uint32_t i = 0; i < options_.streams; ++i) {
    auto stream = std::make_unique<Stream>();
    const std::string name = std::to_string(i + 1);
    stream->key = unique_key(name);
    stream->producer = std::make_unique<Client>(world, "p" + name, prng_.next());
    for (std::uint32_t c = 0; c < options_.consumers; ++c) {
      const std::string consumer = "c" + name + "." + std::to_string(c + 1);
      stream->consumers.push_back(
          {.name = consumer, .client = std::make_unique<Client>(world, consumer, prng_.next())});
    }
    streams_.push_back(std::move(stream));
  }
}

void ConsumerGroupWorkload::start() {
  for (const auto& stream : streams_) {
    create(*stream);
  }
}

// Retries, because a new cluster supports streams only once it knows its cluster version.
void ConsumerGroupWorkload::create(Stream& stream) {
  ++open_;
  stream.producer->send(
      {"XGROUP", "CREATE", stream.key, "g", "$", "MKSTREAM"}, [this, &stream](const Reply& reply) {
        --open_;
        if (reply.outcome != Outcome::ok && !reply.text.starts_with("BUSYGROUP")) {
          after_think_time(*stream.producer, options_.think_ms_max,
                           [this, &stream] { create(stream); });
          return;
        }
        add(stream);
        for (Consumer& consumer : stream.consumers) {
          take(stream, consumer);
        }
      });
}

void ConsumerGroupWorkload::add(Stream& stream) {
  const std::uint64_t number = ++stream.added;
  ++open_;
  stream.producer->send({"XADD", stream.key, "*", kField, std::to_string(number)},
                        [this, &stream, number](const Reply& reply) {
                          --open_;
                          if (reply.outcome == Outcome::ok) {
                            ++ok_;
                            stream.acknowledged.insert(number);
                          }
                          after_think_time(*stream.producer, options_.think_ms_max,
                                           [this, &stream] { add(stream); });
                        });
}

void ConsumerGroupWorkload::take(Stream& stream, Consumer& consumer) {
  const bool looks_back = consumer.in_doubt;
  ++open_;
  consumer.client->send(
      {"XREADGROUP", "GROUP", "g", consumer.name, "COUNT", "1", "BLOCK",
       std::to_string(options_.timeout_ms), "STREAMS", stream.key, looks_back ? "0" : ">"},
      [this, &stream, &consumer, looks_back](const Reply& reply) {
        --open_;
        const std::vector<std::uint64_t> entries = entries_in(reply);
        if (reply.outcome == Outcome::ok && !entries.empty()) {
          on_delivered(stream, consumer.name, entries.front());
          acknowledge(stream, consumer, reply.items[1]);
          return;
        }
        consumer.in_doubt = reply.outcome != Outcome::ok;
        after_think_time(*consumer.client, looks_back ? 0 : 5,
                         [this, &stream, &consumer] { take(stream, consumer); });
      });
}

void ConsumerGroupWorkload::acknowledge(Stream& stream, Consumer& consumer, const std::string& id) {
  ++open_;
  consumer.client->send({"XACK", stream.key, "g", id}, [this, &stream, &consumer,
                                                        id](const Reply& reply) {
    --open_;
    if (reply.outcome != Outcome::ok) {
      consumer.in_doubt = true;
    } else if (reply.text != "1") {
      blame(stream, "gave " + id + ", which is not pending");
    }
    after_think_time(*consumer.client, 5, [this, &stream, &consumer] { take(stream, consumer); });
  });
}

void ConsumerGroupWorkload::on_delivered(Stream& stream, const std::string& consumer,
                                         std::uint64_t entry) {
  ++ok_;
  world_.mark("entry_given");
  const auto [place, is_new] = stream.given.emplace(entry, consumer);
  if (!is_new && place->second != consumer) {
    blame(stream, "gave " + std::to_string(entry) + " to " + place->second + " and " + consumer);
  }
}

void ConsumerGroupWorkload::read_final_state() {
  for (const auto& stream : streams_) {
    for (const Consumer& consumer : stream->consumers) {
      read_rest(*stream, consumer.name, "0");
    }
    read_rest(*stream, "last", ">");
    ++open_;
    stream->producer->send(
        {"XRANGE", stream->key, "-", "+"}, [this, &of = *stream](const Reply& reply) {
          --open_;
          if (reply.outcome != Outcome::ok) {
            world_.fail("the final read of " + of.key + " got no answer: " + reply.text);
          }
          of.entries = entries_in(reply);
        });
  }
}

void ConsumerGroupWorkload::read_rest(Stream& stream, const std::string& consumer,
                                      const std::string& place) {
  ++open_;
  stream.producer->send(
      {"XREADGROUP", "GROUP", "g", consumer, "STREAMS", stream.key, place},
      [this, &stream, consumer](const Reply& reply) {
        --open_;
        if (reply.outcome != Outcome::ok) {
          world_.fail("the final read of " + stream.key + " got no answer: " + reply.text);
        }
        for (const std::uint64_t entry : entries_in(reply)) {
          on_delivered(stream, consumer, entry);
        }
      });
}

void ConsumerGroupWorkload::blame(const Stream& stream, const std::string& what) {
  if (verdict_.empty()) {
    verdict_ = "Q2: " + stream.key + " " + what;
  }
}

void ConsumerGroupWorkload::check_stream(const Stream& stream) {
  std::vector<std::uint64_t> entries = stream.entries;
  std::ranges::sort(entries);
  if (const auto twice = std::ranges::adjacent_find(entries); twice != entries.end()) {
    blame(stream, "has twice " + std::to_string(*twice));
  }
  for (const std::uint64_t number : stream.acknowledged) {
    if (!std::ranges::binary_search(entries, number)) {
      blame(stream, "lost " + std::to_string(number));
    }
  }
  for (const std::uint64_t number : entries) {
    if (!stream.given.contains(number)) {
      blame(stream, "gave " + std::to_string(number) + " to nobody");
    }
  }
}

std::string ConsumerGroupWorkload::judge() {
  for (const auto& stream : streams_) {
    check_stream(*stream);
  }
  return verdict_;
}

}  // namespace ostraka::sim::internal
