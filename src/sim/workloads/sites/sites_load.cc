#include "sim/workloads/sites/sites_load.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <sstream>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr std::array kVariedKeys{"v1", "v2", "v3", "v4"};
// Covers the drift between the clocks of one site's nodes.
constexpr std::int64_t kSessionMarginMs = 1000;

std::vector<std::int64_t> numbers_in_note(const std::string& note) {
  std::vector<std::int64_t> numbers;
  std::istringstream in(note);
  for (std::int64_t number = 0; in >> number;) {
    numbers.push_back(number);
  }
  return numbers;
}

// The site's own number in its note; 0 if the note is missing.
std::int64_t number_of_note(const Reply& notes, std::size_t site) {
  const std::vector<std::int64_t> numbers = numbers_in_note(notes.parts.at(site).text);
  return numbers.empty() ? 0 : numbers.at(site);
}

}  // namespace

SitesLoad::SitesLoad(World& world, SitesLoadOptions options)
    : ClientWorkload(world, "sites"), options_(options) {}

void SitesLoad::add_clients(World& site) {
  std::vector<Act> acts{&SitesLoad::write_note, &SitesLoad::count, &SitesLoad::change_set,
                        &SitesLoad::vary};
  if (options_.session_ms != 0) {
    const bool has_wrong_clock = options_.clock_ahead_ms != 0 && views_.size() == 1;
    acts.push_back(has_wrong_clock ? &SitesLoad::vary : &SitesLoad::refresh_session);
  }
  for (const Act act : acts) {
    const std::string host = unique_key(std::to_string(lanes_.size() + 1));
    lanes_.push_back({views_.size(), std::make_unique<SiteClient>(site, host, prng_.next()), act});
  }
  views_.emplace_back();
}

void SitesLoad::start() {
  for (std::size_t at = 0; at < lanes_.size(); ++at) {
    next(at);
  }
}

void SitesLoad::next(std::size_t at) {
  after_think_time(lanes_[at].client->connection(), options_.think_ms_max,
                   [this, at] { (this->*lanes_[at].act)(at); });
}

void SitesLoad::fail(const std::string& violation) {
  if (!world_.marks().contains("operator_recover_lost")) {
    world_.fail(violation);
  }
}

void SitesLoad::send(std::size_t at, const std::vector<Words>& commands, Client::OnReply then) {
  std::vector<SiteClient::Command> all;
  all.reserve(commands.size());
  for (const Words& words : commands) {
    all.push_back({options_.database, words});
  }
  ++open_;
  const std::string shown = fmt::format("{}", fmt::join(commands.back(), " "));
  lanes_[at].client->run(
      std::move(all), [this, at, shown, go = std::move(then)](const Reply& reply) mutable {
        const std::uint64_t others = --open_;
        ok_ += reply.outcome == Outcome::ok ? 1 : 0;
        world_.note(fmt::format("client at site {}: {}: {}", lanes_[at].site + 1, shown,
                                reply.outcome == Outcome::ok ? "ok" : reply.text));
        go(reply);
        if (open_ == others) {
          next(at);
        }
      });
}

SitesLoad::Words SitesLoad::read_notes() const {
  Words words{"MGET"};
  for (std::size_t site = 0; site < views_.size(); ++site) {
    words.push_back(
        fmt::format("{}{}", options_.is_ordered_across_shards ? "note" : "{note}", site));
  }
  return words;
}

void SitesLoad::check_notes(std::size_t site, const Reply& notes) {
  for (std::size_t author = 0; author < views_.size(); ++author) {
    const std::vector<std::int64_t> read = numbers_in_note(notes.parts.at(author).text);
    for (std::size_t other = 0; other < read.size(); ++other) {
      if (number_of_note(notes, other) < read[other]) {
        fail(fmt::format("I-M1: site {} shows note {} of site {} without note {} of site {}",
                         site + 1, read[author], author + 1, read[other], other + 1));
      }
      if (site != author && site != other && author != other && read[other] > 0) {
        world_.mark("sites_causal_chain");
      }
    }
  }
}

void SitesLoad::write_note(std::size_t at) {
  const std::size_t site = lanes_[at].site;
  send(at, {read_notes()}, [this, at, site](const Reply& reply) {
    if (reply.outcome != Outcome::ok) {
      return;
    }
    check_notes(site, reply.parts.at(0));
    std::vector<std::int64_t> read;
    read.reserve(views_.size());
    for (std::size_t other = 0; other < views_.size(); ++other) {
      read.push_back(other == site ? ++views_[site].note : number_of_note(reply.parts[0], other));
    }
    send(at, {{"SET", read_notes().at(site + 1), fmt::format("{}", fmt::join(read, " "))}},
         [this, at](const Reply& written) {
           writes_ok_ += written.outcome == Outcome::ok ? 1 : 0;
           // A write that is still under way could overwrite the next note.
           if (written.outcome == Outcome::unknown) {
             lanes_[at].act = &SitesLoad::vary;
           }
         });
  });
}

void SitesLoad::count(std::size_t at) {
  if (prng_.chance(1, 2)) {
    send(at, {{"INCR", "credit"}, {"DECR", "debit"}}, [this](const Reply& reply) {
      increments_ok_ += reply.outcome == Outcome::ok ? 1 : 0;
      increments_unknown_ += reply.outcome == Outcome::unknown ? 1 : 0;
    });
    return;
  }
  send(at, {{"MGET", "credit", "debit"}}, [this, at](const Reply& reply) {
    if (reply.outcome != Outcome::ok || !options_.adds_increments ||
        !options_.is_ordered_across_shards) {
      return;
    }
    const std::vector<Reply>& both = reply.parts.at(0).parts;
    if (both.at(1).text != (both.at(0).text.empty() ? "" : "-" + both.at(0).text)) {
      fail(fmt::format("I-M2: site {} shows half a transaction: {} and {}", lanes_[at].site + 1,
                       both[0].text, both[1].text));
    }
  });
}

void SitesLoad::check_set(std::size_t site, const Reply& members) {
  SiteView& view = views_[site];
  const std::set<std::string> now(members.items.begin(), members.items.end());
  for (const std::string& member : now) {
    if (view.gone.contains(member)) {
      fail(fmt::format("I-M3: the removed member {} has returned at site {}", member, site + 1));
    }
  }
  std::ranges::set_difference(view.present, now, std::inserter(view.gone, view.gone.end()));
  view.present = now;
}

void SitesLoad::change_set(std::size_t at) {
  const std::size_t site = lanes_[at].site;
  send(at, {{"SMEMBERS", "members"}}, [this, at, site](const Reply& reply) {
    if (reply.outcome != Outcome::ok) {
      return;
    }
    check_set(site, reply.parts.at(0));
    const Words& members = reply.parts[0].items;
    const bool removes = !members.empty() && prng_.chance(1, 2);
    const std::string member =
        removes ? members[prng_.below(members.size())] : "m" + std::to_string(++serial_);
    if (removes) {
      removing_.insert(member);
    }
    send(at, {{removes ? "SREM" : "SADD", "members", member}},
         [this, removes, member](const Reply& written) {
           if (written.outcome == Outcome::ok) {
             (removes ? removed_ : added_).insert(member);
           }
         });
  });
}

void SitesLoad::refresh_session(std::size_t at) {
  Session& session = views_[lanes_[at].site].session;
  const std::string field = std::to_string(++serial_);
  if (session.key.empty()) {
    session = {.key = "session" + field, .alive_until = base::Instant::never()};
  }
  const bool persists = prng_.chance(1, 40);
  const base::Instant until =
      world_.now() + base::Duration::milliseconds(options_.session_ms - kSessionMarginMs);
  const auto check = [this, &session, at, field, persists, until](const Reply& reply) {
    if (reply.outcome != Outcome::ok || world_.now() > session.alive_until) {
      session = {};
      return;
    }
    session.fields.insert(field);
    session.alive_until = until;
    const Words& found = reply.parts.at(2).items;
    if (std::set(found.begin(), found.end()) != session.fields) {
      fail(fmt::format("I-M6: {} never lapsed at site {}, but has {} of its {} fields there",
                       session.key, lanes_[at].site + 1, found.size(), session.fields.size()));
    }
    if (persists) {
      persisted_.push_back(std::exchange(session, {}));
    }
  };
  send(at,
       {{prng_.chance(1, 2) ? "HSET" : "HINCRBY", session.key, field, "1"},
        persists ? Words{"PERSIST", session.key}
                 : Words{"PEXPIRE", session.key, std::to_string(options_.session_ms)},
        {"HKEYS", session.key}},
       check);
}

void SitesLoad::vary(std::size_t at) {
  const std::string key = kVariedKeys.at(prng_.below(kVariedKeys.size()));
  const std::string name = std::to_string(prng_.below(3));
  const std::string value = std::to_string(++serial_);
  const std::string ttl = std::to_string(prng_.between(50, 3000));
  const std::vector<Words> writes{{"SET", key, value},
                                  {"SET", key, value, "PX", ttl},
                                  {"INCR", key},
                                  {"APPEND", key, "1"},
                                  {"HSET", key, name, value},
                                  {"HINCRBY", key, name, "2"},
                                  {"HDEL", key, name},
                                  {"SADD", key, name},
                                  {"SPOP", key},
                                  {"ZINCRBY", key, "0.1", name},
                                  {"ZADD", key, value, name},
                                  {"PEXPIRE", key, ttl},
                                  {"PERSIST", key},
                                  {"RENAME", key, kVariedKeys.at(prng_.below(kVariedKeys.size()))},
                                  {"OSTRAKA.RESOLVE", key},
                                  {"DEL", key},
                                  {"DEL", key}};
  send(at, {writes[prng_.below(writes.size())]}, [](const Reply& /*reply*/) {});
}

SitesLoad::Contents SitesLoad::read_contents(std::size_t site) {
  std::vector<Words> reads{
      {"GET", "credit"}, {"GET", "debit"}, {"SMEMBERS", "members"}, {"KEYS", "*"}, read_notes()};
  for (const char* key : kVariedKeys) {
    for (const char* command : {"GET", "HGETALL", "SMEMBERS", "PEXPIRETIME", "OSTRAKA.CONFLICTS"}) {
      reads.push_back({command, key});
    }
    reads.push_back({"ZRANGE", key, "0", "-1", "WITHSCORES"});
  }
  for (const Session& session : persisted_) {
    reads.push_back({"HKEYS", session.key});
  }
  Contents contents;
  for (const Words& read : reads) {
    const auto answer = std::make_shared<std::optional<Reply>>();
    lanes_[site * lanes_.size() / views_.size()].client->run(
        {{options_.database, read}}, [answer](const Reply& reply) { *answer = reply; });
    while (!answer->has_value() && !world_.violation()) {
      world_.run_for(base::Duration::milliseconds(10));
    }
    const Reply reply = answer->value_or(Reply());
    const Reply& value = reply.parts.empty() ? reply : reply.parts.front();
    Words& items = contents[fmt::format("{}", fmt::join(read, " "))];
    items = value.type == '*' ? value.items : Words{value.text};
    std::ranges::sort(items);
  }
  return contents;
}

std::string SitesLoad::check_acknowledged(Contents contents) const {
  const std::string credit = contents["GET credit"].at(0);
  const std::int64_t count = credit.empty() ? 0 : std::stoll(credit);
  if (options_.adds_increments &&
      (count < increments_ok_ || count > increments_ok_ + increments_unknown_)) {
    return fmt::format("I-M4: the counter is {} after {} acknowledged and {} unknown increments",
                       count, increments_ok_, increments_unknown_);
  }
  for (const Session& session : persisted_) {
    if (!std::ranges::equal(contents["HKEYS " + session.key], session.fields)) {
      return "I-M6: " + session.key + " never lapsed, but is not whole at the end";
    }
  }
  const Words& members = contents["SMEMBERS members"];
  for (const std::string& member : added_) {
    if (!removing_.contains(member) && !std::ranges::binary_search(members, member)) {
      return "I-M4: the acknowledged member " + member + " is lost";
    }
  }
  for (const std::string& member : members) {
    if (removed_.contains(member)) {
      return "I-M3: the removed member " + member + " is there at the end";
    }
  }
  return {};
}

}  // namespace ostraka::sim::internal
