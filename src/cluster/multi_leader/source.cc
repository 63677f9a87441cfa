#include "cluster/multi_leader/source.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "cluster/multi_leader/cell_feed.h"
#include "cluster/multi_leader/messages.h"

#include <algorithm>
#include <deque>

namespace ostraka::multi_leader {
namespace {

using base::ErrorCode;

constexpr base::Duration kSessionIdleMax = base::Duration::seconds(15);
constexpr base::Duration kKnowledgeInterval = base::Duration::seconds(1);
constexpr base::Duration kRefusalAccessLimit = base::Duration::seconds(5);
constexpr std::uint8_t kRefusalFormat = 1;

codec::Operation site_record_read(const std::string& key) {
  return {.code = codec::OpCode::get, .keyspace = model::kStandbyKeyspace, .key = key};
}

std::string describe(const model::Sites& sites) {
  std::string names;
  for (const std::string& name : sites.names) {
    names += (names.empty() ? "" : ",") + name;
  }
  return "--sites " + names + " --topology " + std::string(model::name_of(sites.topology)) +
         " --conflict " + std::string(model::name_of(sites.local.policy));
}

// A site keeps its rank when an earlier site is removed, so a site that is set up afterwards cannot
// take its own rank from the list.
base::Status check_ranks(const model::Sites& sites, const model::LocalSite& other) {
  const bool is_first =
      std::ranges::find(sites.names, sites.local.name) < std::ranges::find(sites.names, other.name);
  const model::LocalSite& first = is_first ? sites.local : other;
  const model::LocalSite& second = is_first ? other : sites.local;
  if (sites.local.policy != model::ConflictPolicy::site_priority || first.rank < second.rank) {
    return {};
  }
  return base::fail(ErrorCode::invalid_argument,
                    "site '" + first.name + "' has rank " + std::to_string(first.rank + 1) +
                        " and site '" + second.name + "' has rank " +
                        std::to_string(second.rank + 1) +
                        ", but ranks must ascend along --sites: at the new site, drop the keyspace "
                        "and create it with --site-rank");
}

// Sites with different policies would show different data, and sites with different lists could
// collect a tombstone that one of them lacks.
base::Result<const model::KeyspaceRecord*> keyspace_for(const Host& host,
                                                        const PullRequest& request) {
  const model::KeyspaceRecord* const keyspace = host.router.map().named(request.keyspace);
  if (keyspace == nullptr || !keyspace->sites.is_multi_leader()) {
    return base::fail(ErrorCode::not_found, "the site has no multi-leader keyspace of this name");
  }
  const model::Sites& sites = keyspace->sites;
  if (sites.local.name != request.source || sites.local.name == request.sites.local.name) {
    return base::fail(ErrorCode::invalid_argument,
                      "the address belongs to the site '" + sites.local.name + "'");
  }
  if (describe(sites) != describe(request.sites)) {
    return base::fail(ErrorCode::invalid_argument,
                      "the keyspace has " + describe(sites) + " there");
  }
  OSTRAKA_TRY(check_ranks(sites, request.sites.local));
  return keyspace;
}

}  // namespace

class Source::Session {
 public:
  Session(Source& source, const model::KeyspaceRecord& keyspace, const PullRequest& request)
      : source_(source),
        host_(source.host_),
        request_(request),
        sites_(keyspace.sites),
        local_(host_.executor, host_.router, keyspace.id),
        timer_(host_.executor.make_timer([this] { run(); })),
        feed_({.host = host_,
               .shards = source.shards_,
               .keyspace = keyspace.id,
               .neighbour = request.sites.local.name,
               .relays = sites_.topology != model::Topology::mesh ||
                         !planted(base::PlantedBug::sites_no_relay),
               .on_progress = [this] { run_soon(); }},
              request.start),
        sent_until_(request.start) {}

  [[nodiscard]] std::uint64_t id() const { return request_.session; }

  void add(OnReply on_reply) {
    if (waiting_.size() >= kPullWindow) {
      on_reply(base::fail(ErrorCode::busy, "too many requests of one site"));
      return;
    }
    asked_at_ = host_.executor.now();
    waiting_.push_back(std::move(on_reply));
    run_soon();
  }

  [[nodiscard]] bool is_stale() const {
    const base::Result<const model::KeyspaceRecord*> keyspace = keyspace_for(host_, request_);
    return !keyspace.has_value() || (*keyspace)->id != local_.id() || feed_.error().has_value() ||
           host_.executor.now() > asked_at_ + kSessionIdleMax;
  }

  void fail(const base::Error& error) {
    for (OnReply& on_reply : std::exchange(waiting_, {})) {
      on_reply(std::unexpected(error));
    }
  }

 private:
  void run_soon() { timer_->arm(host_.executor.now()); }

  void run() {
    if (feed_.error().has_value() && feed_.error()->code == ErrorCode::history_diverged) {
      source_.note_rollback(local_.id(), request_);
    }
    if (const base::Error* const refusal = source_.refusal_of(local_.id())) {
      source_.store_refusal(local_.id());
      fail(*refusal);
      return;
    }
    const base::Instant now = host_.executor.now();
    if (now >= next_knowledge_at_ && !waiting_.empty()) {
      tasks_.spawn(read_knowledge());
    }
    for (feed_.fill(); !feed_.error().has_value(); feed_.fill()) {
      if (waiting_.empty() || !has_looked_for_refusal_) {
        return;
      }
      const base::Instant due = sent_at_ + (feed_.has_cells() ? kReplyInterval : kSiteHeartbeat);
      if (now < due && !feed_.is_full()) {
        timer_->arm(due);
        return;
      }
      send(now);
    }
    fail(*feed_.error());
  }

  void send(base::Instant now) {
    OSTRAKA_ASSERT(has_looked_for_refusal_ && source_.refusal_of(local_.id()) == nullptr,
                   "a site that was rolled back sends no cells");
    const std::optional<base::Instant> complete_as_of = feed_.complete_as_of();
    const PullReply reply{.sequence = sequence_++,
                          .after = std::exchange(sent_until_, feed_.position()),
                          .until = feed_.position(),
                          .behind_ms = complete_as_of.transform(
                              [now](base::Instant then) { return (now - then).as_milliseconds(); }),
                          .knowledge = knowledge_to_send(now),
                          .cells = feed_.take()};
    feed_.advance_to(knowledge_.valid_from);
    sent_at_ = now;
    OnReply on_reply = std::move(waiting_.front());
    waiting_.pop_front();
    on_reply(encode(reply));
  }

  // A site whose clock is ahead must keep the tombstone of an expired key while the key can still
  // be extended here. This site therefore acknowledges a timestamp only when its own clock has
  // reached it, and its changes up to then have been sent.
  [[nodiscard]] Knowledge knowledge_to_send(base::Instant now) const {
    Knowledge knowledge = knowledge_;
    Timestamp reached = feed_.position().complete_until();
    knowledge.valid_from = std::max(knowledge.valid_from, reached);
    if (const std::optional<base::Instant> complete_as_of = feed_.complete_as_of()) {
      reached = std::max(reached, local_.log_time() - (now - *complete_as_of).as_microseconds());
    }
    if (const auto own = knowledge.acknowledged.find(sites_.local.name);
        own != knowledge.acknowledged.end()) {
      for (auto& [site, timestamp] : own->second) {
        timestamp = std::min(timestamp, reached);
      }
    }
    return knowledge;
  }

  // After the first success, a failure only delays the collection of tombstones.
  port::Task<> read_knowledge() {
    next_knowledge_at_ = base::Instant::never();
    codec::CommandBuilder command;
    command.add(site_record_read(rollback_key(local_.id())));
    for (const std::string& neighbour : sites_.neighbours()) {
      command.add(site_record_read(progress_key(local_.id(), neighbour)));
    }
    const base::Result<std::string> results = co_await local_.call(std::move(command));
    next_knowledge_at_ = host_.executor.now() + kKnowledgeInterval;
    codec::ResultReader records(results.has_value() ? *results : base::ByteView());
    codec::ResultValue record;
    if (!records.take(record)) {
      if (!has_looked_for_refusal_) {
        timer_->arm(next_knowledge_at_);
      }
      co_return;
    }
    source_.note_stored_refusal(local_.id(), record.bytes);
    if (!std::exchange(has_looked_for_refusal_, true)) {
      run_soon();
    }
    LinksProgress links;
    for (const std::string& neighbour : sites_.neighbours()) {
      if (!records.take(record)) {
        co_return;
      }
      links[neighbour] = decode_link_progress(record.bytes).value_or(LinkProgress());
    }
    knowledge_ = knowledge_of(sites_.local.name, links);
  }

  Source& source_;
  const Host& host_;
  const PullRequest request_;
  const model::Sites sites_;
  LocalKeyspace local_;
  const std::unique_ptr<port::Timer> timer_;
  CellFeed feed_;
  std::deque<OnReply> waiting_;
  Position sent_until_;
  std::uint64_t sequence_ = 0;
  Knowledge knowledge_;
  bool has_looked_for_refusal_ = false;
  base::Instant asked_at_ = host_.executor.now();
  base::Instant sent_at_ = asked_at_ - kReplyInterval;
  base::Instant next_knowledge_at_ = asked_at_;
  port::TaskGroup tasks_{host_.executor};
};

Source::Source(const Host& host)
    : host_(host), shards_(host.executor, host.router, host.cluster_version) {
  shards_.set_wanted_rows(codec::LogRowKind::cells);
}

Source::~Source() = default;

void Source::answer(const std::string& request, OnReply on_reply) {
  const base::Result<PullRequest> pull = decode_pull_request(request);
  const base::Result<const model::KeyspaceRecord*> keyspace =
      pull.has_value() ? keyspace_for(host_, *pull) : std::unexpected(pull.error());
  if (!keyspace.has_value()) {
    on_reply(std::unexpected(keyspace.error()));
    return;
  }
  const base::Error replaced{ErrorCode::conflict, "the site has begun a later session"};
  std::unique_ptr<Session>& session = sessions_[{pull->keyspace, pull->sites.local.name}];
  if (session != nullptr && session->id() > pull->session) {
    on_reply(std::unexpected(replaced));
    return;
  }
  if (session == nullptr || session->id() < pull->session) {
    if (session != nullptr) {
      session->fail(replaced);
    }
    session = std::make_unique<Session>(*this, **keyspace, *pull);
  }
  session->add(std::move(on_reply));
}

// The other neighbours are refused too, because they would relay this site's cells.
void Source::note_rollback(model::KeyspaceId keyspace, const PullRequest& request) {
  const base::Error refusal{ErrorCode::history_diverged,
                            "site " + request.source +
                                " runs on an older copy of its data than site " +
                                request.sites.local.name + " has seen; drop the keyspace at site " +
                                request.source + " and create it again"};
  if (refusals_.try_emplace(keyspace, Refusal{.error = refusal}).second) {
    host_.warn("keyspace " + request.keyspace + " sends no more changes: " + refusal.context);
  }
}

// After a failure, the neighbour's next request repeats it.
void Source::store_refusal(model::KeyspaceId keyspace) {
  Refusal& refusal = refusals_.at(keyspace);
  if (std::exchange(refusal.is_stored, true)) {
    return;
  }
  std::string record;
  base::Writer out(record);
  out.u8(kRefusalFormat);
  out.bytes(refusal.error.context);
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::set,
               .keyspace = model::kStandbyKeyspace,
               .key = rollback_key(keyspace),
               .value = record});
  tasks_.spawn(client_.call(std::move(command), host_.executor.now() + kRefusalAccessLimit),
               [&refusal](const base::Result<std::string>& results) {
                 refusal.is_stored = results.has_value() && !codec::sole_failure(*results);
               });
}

// A record of an unknown format refuses too.
void Source::note_stored_refusal(model::KeyspaceId keyspace, base::ByteView record) {
  if (!record.empty()) {
    base::Reader in(record);
    const std::string reason(in.u8() == kRefusalFormat ? in.bytes() : base::ByteView());
    refusals_.try_emplace(
        keyspace, Refusal{.error = {ErrorCode::history_diverged, reason}, .is_stored = true});
  }
}

void Source::load_refusal(model::KeyspaceId keyspace) {
  codec::CommandBuilder command;
  command.add(site_record_read(rollback_key(keyspace)));
  tasks_.spawn(client_.call(std::move(command), host_.executor.now() + kRefusalAccessLimit),
               [this, keyspace](const base::Result<std::string>& results) {
                 codec::ResultValue record;
                 if (results.has_value() && codec::ResultReader(*results).take(record)) {
                   note_stored_refusal(keyspace, record.bytes);
                 }
               });
}

const base::Error* Source::refusal_of(model::KeyspaceId keyspace) const {
  const auto found = refusals_.find(keyspace);
  return found == refusals_.end() ? nullptr : &found->second.error;
}

void Source::drop_stale_sessions() {
  std::erase_if(sessions_, [](const auto& each) {
    const bool is_stale = each.second->is_stale();
    if (is_stale) {
      each.second->fail({ErrorCode::cancelled, "the keyspace has changed at the site"});
    }
    return is_stale;
  });
}

void Source::stop() {
  for (const auto& [link, session] : std::exchange(sessions_, {})) {
    session->fail({ErrorCode::shutting_down, {}});
  }
}

}  // namespace ostraka::multi_leader
