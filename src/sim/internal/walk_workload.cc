#include "sim/internal/walk_workload.h"

#include <fmt/format.h>

#include <ranges>
#include <utility>

namespace ostraka::sim::internal {

WalkWorkload::WalkWorkload(World& world, WalkOptions options)
    : ClientWorkload(world, "walk"), options_(options), lanes_(options.clients) {
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    Lane& lane = lanes_[i];
    lane.writer = std::make_unique<Client>(world, fmt::format("ww{}", i + 1), prng_.next());
    lane.reader = std::make_unique<Client>(world, fmt::format("wr{}", i + 1), prng_.next());
    lane.writer->use_database(options_.database);
    lane.reader->use_database(options_.database);
    lane.reader->prefer(fmt::format("n{}", i + 1));
  }
}

void WalkWorkload::start() {
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    next(i);
  }
}

void WalkWorkload::ask(std::size_t at, Client& client, const std::vector<std::string>& command,
                       Client::OnReply then) {
  ++open_;
  client.send(command, [this, at, go = std::move(then)](const Reply& reply) mutable {
    --open_;
    if (reply.outcome == Outcome::ok) {
      go(reply);
    } else {
      next(at);
    }
  });
}

void WalkWorkload::next(std::size_t at) {
  after_thinking(*lanes_[at].writer, options_.think_ms_max, [this, at] { write(at); });
}

void WalkWorkload::write(std::size_t at) {
  // Between the keys of `registers`, where scenarios cut.
  const std::string key = fmt::format("register{}.{}", prng_.below(options_.keys),
                                      key_of_its_own(std::to_string(at + 1)));
  ask(at, *lanes_[at].writer, {"INCR", key}, [this, at, key](const Reply& reply) {
    ++ok_;
    written_.insert(key);
    read(at, key, reply.text);
  });
}

void WalkWorkload::read(std::size_t at, const std::string& key, const std::string& count) {
  Client& reader = *lanes_[at].reader;
  reader.send({"READONLY", "0"}, [](const Reply&) {});  // the connection may be a new one
  ask(at, reader, {"GET", key}, [this, at, key, count](const Reply& reply) {
    if (reply.type == '_' || std::stoll(reply.text) < std::stoll(count)) {
      world_.fail(fmt::format("walks: {} was counted up to {}, and then n{} gave '{}'", key, count,
                              at + 1, reply.text));
    }
    lanes_[at].missing = written_;
    walk(at, "0");
  });
}

void WalkWorkload::walk(std::size_t at, const std::string& cursor) {
  ask(at, *lanes_[at].reader, {"SCAN", cursor, "COUNT", "8"}, [this, at](const Reply& page) {
    std::set<std::string>& missing = lanes_[at].missing;
    for (const std::string& key : page.items | std::views::drop(1)) {
      missing.erase(key);
    }
    if (page.items.at(0) != "0") {
      walk(at, page.items[0]);
      return;
    }
    if (!missing.empty()) {
      world_.fail(fmt::format("walks: SCAN at n{} left out {}", at + 1, *missing.begin()));
    }
    world_.mark("walked");
    next(at);
  });
}

}  // namespace ostraka::sim::internal
