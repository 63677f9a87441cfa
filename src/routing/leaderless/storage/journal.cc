#include "routing/leaderless/storage/journal.h"

#include "base/assert.h"
#include "routing/leaderless/environment.h"

#include <algorithm>
#include <utility>

namespace ostraka::leaderless {
namespace {

constexpr std::uint8_t kJournalFormat = 1;
constexpr model::Term kJournalTerm{1};
// A larger entry would delay the shards' entries.
constexpr std::size_t kEntryBytesUsual = 1U << 20;

}  // namespace

base::Status read_changes(base::ByteView entry, std::vector<Change>& changes) {
  base::Reader in(entry);
  if (in.u8() != kJournalFormat) {
    return base::fail(base::ErrorCode::format_unknown, "journal of leaderless keyspaces");
  }
  while (in.remaining() > 0) {
    const std::uint8_t kind = in.u8();
    if (kind < static_cast<std::uint8_t>(Change::Kind::record) ||
        kind > static_cast<std::uint8_t>(Change::Kind::drop)) {
      return base::fail(base::ErrorCode::format_unknown, "journal of leaderless keyspaces");
    }
    changes.push_back({.kind = static_cast<Change::Kind>(kind),
                       .keyspace = model::KeyspaceId(in.u32()),
                       .key = in.bytes(),
                       .value = in.bytes(),
                       .flips = in.u64(),
                       .due_before = in.varint()});
  }
  return in.ok() ? base::Status()
                 : base::fail(base::ErrorCode::corruption, "journal of leaderless keyspaces");
}

Journal::Journal(port::LogStore& log, std::function<void()> on_more_durable)
    : log_(log), on_more_durable_(std::move(on_more_durable)) {}

base::Status Journal::open() {
  OSTRAKA_ASSIGN(port::RecoveredLog found, log_.take_recovered(kJournalShard));
  sealed_ = found.start.value();
  std::vector<Change> changes;
  for (port::LogEntry& entry : found.entries) {
    changes.clear();
    OSTRAKA_TRY(read_changes(entry.payload.view(), changes));
    sealed_ = entry.meta.index.value();
    bytes_ += entry.payload.size();
    entries_.push_back({.ticket = sealed_, .bytes = std::move(entry.payload)});
  }
  durable_ = sealed_;
  return {};
}

void Journal::begin_after(Ticket ticket) {
  if (ticket > sealed_) {
    OSTRAKA_ASSERT(open_.empty() && durable_ == sealed_, "the engine has only durable entries");
    sealed_ = ticket;
    durable_ = ticket;
  }
}

Ticket Journal::add(const Change& change) {
  if (open_.size() >= kEntryBytesUsual) {
    seal();
  }
  base::Writer out(open_);
  if (open_.empty()) {
    out.u8(kJournalFormat);
  }
  out.u8(static_cast<std::uint8_t>(change.kind));
  out.u32(change.keyspace.value());
  out.bytes(change.key);
  out.bytes(change.value);
  out.u64(change.flips);
  out.varint(change.due_before);
  return last();
}

void Journal::seal() {
  if (open_.empty()) {
    return;
  }
  // Attached on first use, so that a node without leaderless keyspaces has no such stream in its
  // log.
  if (!std::exchange(is_attached_, true)) {
    log_.attach(kJournalShard, *this);
  }
  const Entry& entry = entries_.emplace_back(Entry{++sealed_, base::Buffer::copy(open_)});
  open_.clear();
  bytes_ += entry.bytes.size();
  port::LogWrite write;
  write.entries.push_back(
      {.meta = {.index = model::LogIndex(entry.ticket),
                .term = kJournalTerm,
                .kind = protocol::EntryKind::data,
                .payload_bytes = static_cast<std::uint32_t>(entry.bytes.size())},
       .payload = entry.bytes});
  log_.append(kJournalShard, entry.ticket, std::move(write));
}

void Journal::drop_up_to(Ticket ticket) {
  OSTRAKA_ASSERT(ticket <= durable_, "a checkpoint covers only durable entries");
  for (; !entries_.empty() && entries_.front().ticket <= ticket; entries_.pop_front()) {
    bytes_ -= entries_.front().bytes.size();
  }
  log_.compact(kJournalShard, model::LogIndex(ticket), kJournalTerm);
}

void Journal::on_durable(std::uint64_t cookie) {
  OSTRAKA_ASSERT(cookie <= sealed_, "only an entry that was appended becomes durable");
  durable_ = std::max(durable_, cookie);
  on_more_durable_();
}

}  // namespace ostraka::leaderless
