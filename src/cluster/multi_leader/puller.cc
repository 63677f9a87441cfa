#include "cluster/multi_leader/puller.h"

#include "base/assert.h"
#include "cluster/link/versioned_key.h"
#include "port/task/wait.h"
#include "storage/crdt/cell.h"

#include <algorithm>
#include <map>
#include <memory>
#include <span>
#include <utility>

namespace ostraka::multi_leader {
namespace {

using base::Duration;
using base::ErrorCode;
using State = LinkStatus::State;

// A request waits for the heartbeats of all earlier requests.
constexpr Duration kPullLimit = (kSiteHeartbeat * std::int64_t{kPullWindow}) + Duration::seconds(4);
constexpr Duration kPullRetryFirst = Duration::milliseconds(100);
constexpr Duration kPullRetryMax = Duration::seconds(2);
constexpr std::size_t kMergeBatchBytes = std::size_t{256} << 10;

// Appends the last total of each millisecond, which is the resolution of an expiry.
void append_earlier_tallies(std::string& cells, base::ByteView name,
                            std::span<const base::ByteView> states) {
  crdt::Cell earlier;
  for (const base::ByteView state : states) {
    std::vector<crdt::Tally> next = crdt::decode_cell(state).value_or(crdt::Cell()).tallies;
    std::erase_if(earlier.tallies, [&next](const crdt::Tally& tally) {
      return !tally.is_live() || std::ranges::any_of(next, [&tally](const crdt::Tally& later) {
        return later.site == tally.site && later.start == tally.start &&
               later.total.timestamp / codec::kTimestampsPerMs ==
                   tally.total.timestamp / codec::kTimestampsPerMs;
      });
    });
    if (!earlier.empty()) {
      std::string encoded;
      crdt::encode(earlier, encoded);
      codec::append_cell(cells, {.name = name, .state = encoded});
    }
    earlier.tallies = std::move(next);
  }
}

}  // namespace

void add_merges(const std::vector<PullReply>& replies, model::KeyspaceId keyspace,
                const std::string& source, model::ClusterVersion version,
                codec::CommandBuilder& command) {
  // By key and name. The head has the empty name, and so comes first.
  std::map<std::pair<base::ByteView, base::ByteView>, std::vector<base::ByteView>> states;
  for (const PullReply& reply : replies) {
    for (const codec::NamedCell& cell :
         codec::decode_cells(reply.cells).value_or(std::vector<codec::NamedCell>())) {
      states[{cell.key, cell.name}].push_back(cell.state);
    }
  }
  std::string of_key;
  for (auto cell = states.begin(); cell != states.end();) {
    const auto [key, name] = cell->first;
    if (cell->second.size() > 1 && version >= model::kClusterVersionSiteExpiry) {
      append_earlier_tallies(of_key, name, cell->second);
    }
    codec::append_cell(of_key, {.name = name, .state = cell->second.back()});
    if (++cell == states.end() || cell->first.first != key) {
      command.add(codec::MergeCellsStep{keyspace, key, source, of_key}.encode());
      of_key.clear();
    }
  }
}

struct Puller::Session {
  struct Received {
    PullReply reply;
    base::Instant at;
  };

  base::Status receive(base::ByteView bytes, base::Instant now) {
    OSTRAKA_ASSIGN(PullReply reply, decode_pull_reply(bytes));
    const std::uint64_t sequence = reply.sequence;
    if (sequence < next_sequence || sequence - next_sequence >= kPullWindow ||
        !received.emplace(sequence, Received{std::move(reply), now}).second) {
      return base::fail(ErrorCode::conflict, "the site has lost the session");
    }
    return {};
  }
  [[nodiscard]] bool has_next() const { return received.contains(next_sequence); }

  std::int64_t record_version = 0;
  std::map<std::uint64_t, Received> received;
  std::uint64_t next_sequence = 0;
  port::Closure on_received;  // null during a commit
  // Not valid here yet. It is not replaced, because under load the latest is always ahead.
  std::optional<Knowledge> pending;
  std::unique_ptr<link::Link> link;
};

Puller::Puller(const Host& host, const model::KeyspaceRecord& keyspace, std::string neighbour,
               std::vector<std::string> addresses)
    : host_(host),
      neighbour_(std::move(neighbour)),
      addresses_(std::move(addresses)),
      local_(host.executor, host.router, keyspace.id),
      request_{.keyspace = keyspace.name, .sites = keyspace.sites, .source = neighbour_},
      retry_after_(kPullRetryFirst) {
  restart(Duration());
}

LinkStatus Puller::status() const {
  LinkStatus status{
      .site = neighbour_, .state = state_, .error = error_, .conflicts = progress_.conflicts};
  if (complete_as_of_.has_value()) {
    status.lag_ms = (host_.executor.now() - *complete_as_of_).as_milliseconds();
  } else if (progress_.merged_until != 0) {  // an upper bound, by the clocks of both sites
    status.lag_ms = std::max<Timestamp>(local_.log_time() - progress_.merged_until, 0) /
                    codec::kTimestampsPerMs;
  }
  return status;
}

void Puller::check_intact(Timestamp intact_since) {
  if (is_in_session_ && intact_since != progress_.local_intact_since) {
    restart(Duration());
  }
}

void Puller::restart(Duration pause) {
  tasks_.cancel();
  is_in_session_ = false;
  tasks_.spawn(run_session(pause), [this](const base::Status& end) { restart_after(end.error()); });
}

void Puller::restart_after(const base::Error& error) {
  if (!addresses_.empty()) {
    std::ranges::rotate(addresses_, addresses_.begin() + 1);
  }
  error_ = error.to_string();
  if (std::exchange(state_, State::failing) != State::failing) {
    host_.warn("keyspace " + request_.keyspace + " cannot follow site " + neighbour_ + ": " +
               error_);
  }
  restart(retry_after_);
  retry_after_ = std::min(retry_after_ * 2, kPullRetryMax);
}

port::Task<base::Status> Puller::run_session(Duration pause) {
  co_await port::delay(pause);
  Session session;
  OSTRAKA_CO_ASSIGN(session.record_version, co_await load_progress());
  request_.session = std::max(request_.session + 1, static_cast<std::uint64_t>(local_.log_time()));
  request_.start = progress_.position;
  session.link = host_.make_link();
  session.link->set_addresses(addresses_);
  is_in_session_ = true;
  for (std::size_t i = 0; i < kPullWindow; ++i) {
    pull(session);
  }
  for (;;) {
    while (!session.has_next()) {
      co_await port::completion([&](auto done) { session.on_received = std::move(done); });
    }
    OSTRAKA_CO_TRY(co_await merge_batch(&session));
  }
}

port::Task<base::Result<std::int64_t>> Puller::load_progress() {
  const base::Result<std::string> results =
      co_await local_.call(link::versioned_read(progress_key(local_.id(), neighbour_)));
  OSTRAKA_CO_ASSIGN(const link::VersionedValue record, link::versioned_value_of(results));
  OSTRAKA_CO_ASSIGN(saved_, decode_link_progress(record.value));
  const std::uint64_t conflicts = std::max(progress_.conflicts, saved_.conflicts);
  progress_ = saved_;
  progress_.conflicts = conflicts;

  OSTRAKA_CO_ASSIGN(const codec::CellPage local, co_await local_.read_status());
  if (progress_.local_intact_since != local.intact_since) {
    progress_ = {.local_intact_since = local.intact_since, .conflicts = progress_.conflicts};
  }
  // The record does not have the timestamp of its own commit.
  progress_.merged_at = std::max(progress_.merged_at, local.now);
  co_return record.version;
}

// A failure ends the session at once, even during a commit. The link allows its destruction here.
void Puller::pull(Session& session) {
  const auto on_reply = [this, &session](const base::Result<std::string>& bytes) {
    const base::Status received = bytes.has_value() ? session.receive(*bytes, host_.executor.now())
                                                    : std::unexpected(bytes.error());
    if (!received.has_value()) {
      restart_after(received.error());
    } else if (session.on_received != nullptr) {
      std::exchange(session.on_received, nullptr)();
    }
  };
  session.link->call(encode(request_), host_.executor.now() + kPullLimit, on_reply);
}

port::Task<base::Status> Puller::merge_batch(Session* session) {
  std::vector<PullReply> batch;
  std::size_t bytes = 0;
  LinkProgress record = progress_;
  std::optional<base::Instant> complete_as_of;
  while (bytes < kMergeBatchBytes && session->has_next()) {
    auto [reply, at] = std::move(session->received.extract(session->next_sequence++).mapped());
    if (reply.after != std::exchange(record.position, reply.until)) {
      co_return base::fail(ErrorCode::conflict, "the site has lost the session");
    }
    session->pending = session->pending.value_or(reply.knowledge);
    complete_as_of = reply.behind_ms.transform(
        [at](std::int64_t ms) { return at - Duration::milliseconds(ms); });
    bytes += reply.cells.size();
    batch.push_back(std::move(reply));
    pull(*session);
  }
  if (bytes != 0 || record != saved_) {
    codec::CommandBuilder command = link::compare_and_set(progress_key(local_.id(), neighbour_),
                                                          session->record_version, encode(record));
    add_merges(batch, local_.id(), neighbour_, host_.cluster_version(), command);
    batch.clear();  // the command has a copy of the cells
    const port::Completion<base::Result<std::string>> committed;
    commits_.spawn(local_.call(std::move(command)), committed.callback());
    OSTRAKA_CO_ASSIGN(const std::string results, co_await committed);
    OSTRAKA_CO_TRY(note_commit(*session, record, results));
  }
  note_merged(*session, complete_as_of);
  co_return {};
}

base::Status Puller::note_commit(Session& session, const LinkProgress& record,
                                 base::ByteView results) {
  const std::optional<std::int64_t> version = link::version_after_set(results);
  if (!version.has_value()) {
    return base::fail(ErrorCode::conflict, "another node has advanced the link");
  }
  session.record_version = *version;
  saved_ = progress_ = record;
  codec::ResultReader reader(results);
  for (codec::ResultValue value; reader.take(value);) {
    codec::ResultValue conflicts;
    codec::ResultValue clock;
    if (value.kind == codec::ValueKind::array && reader.take(conflicts) && reader.take(clock)) {
      progress_.conflicts += static_cast<std::uint64_t>(conflicts.integer);
      progress_.merged_at = std::max(progress_.merged_at, clock.integer);
    }
  }
  return {};
}

void Puller::note_merged(Session& session, std::optional<base::Instant> complete_as_of) {
  OSTRAKA_ASSERT(progress_.position == saved_.position, "only stored cells are acknowledged");
  const Timestamp until = progress_.position.complete_until();
  progress_.merged_until = std::max(progress_.merged_until, until);
  if (session.pending.has_value() && until != 0 && session.pending->valid_from <= until) {
    // A new session of the source has not read its knowledge yet.
    if (!session.pending->acknowledged.empty()) {
      progress_.heard = std::move(session.pending->acknowledged);
    }
    session.pending.reset();
  }
  complete_as_of_ = complete_as_of.has_value() ? complete_as_of : complete_as_of_;
  state_ = until == 0 ? State::copying : State::following;
  error_.clear();
  retry_after_ = kPullRetryFirst;
}

}  // namespace ostraka::multi_leader
