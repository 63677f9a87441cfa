#include "cluster/multi_leader/puller.h"

#include "cluster/standby/versioned_key.h"
#include "storage/crdt/cell.h"

#include <algorithm>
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

Puller::Puller(const Host& host, const model::KeyspaceRecord& keyspace, std::string neighbour,
               std::vector<std::string> addresses)
    : host_(host),
      neighbour_(std::move(neighbour)),
      addresses_(std::move(addresses)),
      local_(host.executor, host.router, keyspace.id),
      request_{.keyspace = keyspace.name, .sites = keyspace.sites, .source = neighbour_},
      retry_(host.executor.make_timer([this] { load(); })),
      retry_after_(kPullRetryFirst) {
  retry_->arm(host.executor.now());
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
  if (link_ != nullptr && intact_since != progress_.local_intact_since) {
    end_session();
    load();
  }
}

void Puller::end_session() {
  local_.cancel();
  link_.reset();
  received_.clear();
  pending_.reset();
  is_committing_ = false;
}

void Puller::restart_after(const base::Error& error) {
  end_session();
  if (!addresses_.empty()) {
    std::ranges::rotate(addresses_, addresses_.begin() + 1);
  }
  error_ = error.to_string();
  if (std::exchange(state_, State::failing) != State::failing) {
    host_.warn("keyspace " + request_.keyspace + " cannot follow site " + neighbour_ + ": " +
               error_);
  }
  retry_->arm(host_.executor.now() + retry_after_);
  retry_after_ = std::min(retry_after_ * 2, kPullRetryMax);
}

void Puller::load() {
  const auto on_record = [this](const base::Result<std::string>& results) {
    const base::Result<standby::VersionedValue> record = standby::versioned_value_of(results);
    const base::Result<LinkProgress> progress =
        record.has_value() ? decode_link_progress(record->value) : std::unexpected(record.error());
    if (!progress.has_value()) {
      restart_after(progress.error());
      return;
    }
    const std::uint64_t conflicts = std::max(progress_.conflicts, progress->conflicts);
    version_ = record->version;
    saved_ = progress_ = *progress;
    progress_.conflicts = conflicts;
    local_.survey([this](const base::Result<codec::CellPage>& status) {
      status.has_value() ? open_session(*status) : restart_after(status.error());
    });
  };
  local_.ask(standby::versioned_read(progress_key(local_.id(), neighbour_)), on_record);
}

void Puller::open_session(const codec::CellPage& local) {
  if (progress_.local_intact_since != local.intact_since) {
    progress_ = {.local_intact_since = local.intact_since, .conflicts = progress_.conflicts};
  }
  // The record does not have the timestamp of its own commit.
  progress_.merged_at = std::max(progress_.merged_at, local.now);
  request_.session = std::max(request_.session + 1, static_cast<std::uint64_t>(local_.log_time()));
  request_.start = progress_.position;
  next_sequence_ = 0;
  link_ = host_.make_link();
  link_->set_addresses(addresses_);
  for (std::size_t i = 0; i < kPullWindow; ++i) {
    pull();
  }
}

void Puller::pull() {
  link_->call(encode(request_), host_.executor.now() + kPullLimit,
              [this](const base::Result<std::string>& bytes) { on_reply(bytes); });
}

void Puller::on_reply(const base::Result<std::string>& bytes) {
  base::Result<PullReply> reply =
      bytes.has_value() ? decode_pull_reply(*bytes) : std::unexpected(bytes.error());
  if (!reply.has_value()) {
    restart_after(reply.error());
    return;
  }
  const std::uint64_t sequence = reply->sequence;
  if (sequence < next_sequence_ || sequence - next_sequence_ >= kPullWindow ||
      !received_.emplace(sequence, Received{*std::move(reply), host_.executor.now()}).second) {
    restart_after({ErrorCode::conflict, "the site has lost the session"});
    return;
  }
  merge_next();
}

void Puller::merge_next() {
  std::vector<PullReply> batch;
  std::size_t bytes = 0;
  LinkProgress record = progress_;
  std::optional<base::Instant> complete_as_of;
  for (; !is_committing_ && bytes < kMergeBatchBytes && received_.contains(next_sequence_);
       pull()) {
    auto [reply, at] = std::move(received_.extract(next_sequence_++).mapped());
    if (reply.after != std::exchange(record.position, reply.until)) {
      restart_after({ErrorCode::conflict, "the site has lost the session"});
      return;
    }
    pending_ = pending_.value_or(reply.knowledge);
    complete_as_of = reply.behind_ms.transform(
        [at](std::int64_t ms) { return at - Duration::milliseconds(ms); });
    bytes += reply.cells.size();
    batch.push_back(std::move(reply));
  }
  if (batch.empty()) {
    return;
  }
  if (bytes == 0 && record == saved_) {
    note_merged(complete_as_of);
    return;
  }
  codec::CommandBuilder command =
      standby::compare_and_set(progress_key(local_.id(), neighbour_), version_, encode(record));
  add_merges(batch, local_.id(), neighbour_, host_.cluster_version(), command);
  is_committing_ = true;
  local_.ask(
      std::move(command), [this, record, complete_as_of](const base::Result<std::string>& results) {
        const base::Status noted =
            results.has_value() ? note_commit(record, *results) : std::unexpected(results.error());
        if (!noted.has_value()) {
          restart_after(noted.error());
          return;
        }
        is_committing_ = false;
        note_merged(complete_as_of);
        merge_next();
      });
}

base::Status Puller::note_commit(const LinkProgress& record, base::ByteView results) {
  const std::optional<std::int64_t> version = standby::version_after_set(results);
  if (!version.has_value()) {
    return base::fail(ErrorCode::conflict, "another node has advanced the link");
  }
  version_ = *version;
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

void Puller::note_merged(std::optional<base::Instant> complete_as_of) {
  const Timestamp until = progress_.position.complete_until();
  progress_.merged_until = std::max(progress_.merged_until, until);
  if (pending_.has_value() && until != 0 && pending_->valid_from <= until) {
    // A new session of the source has not read its knowledge yet.
    if (!pending_->acknowledged.empty()) {
      progress_.heard = std::move(pending_->acknowledged);
    }
    pending_.reset();
  }
  complete_as_of_ = complete_as_of.has_value() ? complete_as_of : complete_as_of_;
  state_ = until == 0 ? State::copying : State::following;
  error_.clear();
  retry_after_ = kPullRetryFirst;
}

}  // namespace ostraka::multi_leader
