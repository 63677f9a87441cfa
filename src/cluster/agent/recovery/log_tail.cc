#include "cluster/agent/recovery/log_tail.h"

#include "base/wire.h"
#include "cluster/rpc/admin_service.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

using Entries = std::vector<port::LogEntry>;

constexpr std::uint8_t kLogPageFormat = 1;
constexpr std::size_t kLogPageBytes = std::size_t{512} << 10;

struct LogPage {
  model::LogIndex previous = {};  // the entry before the first one
  model::Term previous_term = {};
  Entries entries = {};
};

void log_page_layout(wire::Io& io, LogPage& m) {
  io.format(kLogPageFormat);
  io.varint(m.previous);
  io.varint(m.previous_term);
  model::LogIndex expected = m.previous;
  io.list(m.entries, [&](wire::Io&, port::LogEntry& entry) {
    base::ByteView payload = entry.payload.view();
    io.varint(entry.meta.index);
    io.varint(entry.meta.term);
    io.choice(entry.meta.kind, protocol::EntryKind::configuration);
    io.bytes(payload);
    expected = expected.next();
    io.check(entry.meta.index == expected);
    if (io.is_decoding()) {
      entry.payload = base::Buffer::take(std::string(payload));
    }
  });
}

std::pair<model::Term, model::LogIndex> end_of(const Entries& entries) {
  return {entries.back().meta.term, entries.back().meta.index};
}

// Ends early if the node fails, because a part of a newer log is still of use.
port::Task<LogPage> fetch_pages(AdminService* admin, model::NodeId node, model::ShardId shard,
                                model::LogIndex first) {
  LogPage all;
  while (true) {
    const std::string body =
        fmt::format(R"({{"log_of":{},"first":{}}})", shard.value(), first.value());
    const auto reply = co_await port::completion<base::Result<std::string>>(
        [&](const auto& done) { admin->query_replicas(node, body, done); });
    base::Result<LogPage> page = wire::decode(reply.value_or(""), log_page_layout, "page of a log");
    if (!page.has_value() || page->entries.empty()) {
      co_return all;
    }
    if (all.entries.empty()) {
      all = *std::move(page);
    } else if (end_of(all.entries) == std::pair(page->previous_term, page->previous)) {
      std::ranges::move(page->entries, std::back_inserter(all.entries));
    } else {
      co_return all;
    }
    first = all.entries.back().meta.index.next();
  }
}

}  // namespace

port::Task<base::Result<std::string>> read_log_page(store::Store* store, port::LogStore* log,
                                                    model::ShardId shard, model::LogIndex first) {
  const replica::Replica* const replica = store->find(shard);
  if (replica == nullptr) {
    co_return base::fail(base::ErrorCode::not_found, "no replica is open here");
  }
  const protocol::ProtocolStatus status = replica->protocol().status();
  first = std::max(first, status.first_index);
  LogPage page{.previous = first.prev(),
               .previous_term = replica->protocol().term_at(first.prev())};
  if (first <= status.durable_index) {
    base::Result<Entries> read =
        co_await port::completion<base::Result<Entries>>([&](const auto& done) {
          log->read(shard, first, status.durable_index.next(), kLogPageBytes, done);
        });
    OSTRAKA_CO_ASSIGN(page.entries, std::move(read));
  }
  co_return wire::encode(page, log_page_layout);
}

port::Task<Entries> fetch_log_tail(store::Store* store, AdminService* admin, model::ShardId shard) {
  const replica::Replica* replica = store->find(shard);
  const std::vector<model::Member> voters = replica == nullptr
                                                ? std::vector<model::Member>()
                                                : replica->protocol().configuration().voters;
  Entries newest;
  for (const model::Member& voter : voters) {
    if (!voter.is_log_only || replica == nullptr) {
      continue;
    }
    LogPage tail = co_await fetch_pages(admin, voter.id, shard, replica->applied().next());
    replica = store->find(shard);
    if (replica == nullptr || tail.entries.empty()) {
      continue;
    }
    // As in an election: the log with the later end has every committed entry of the other.
    const protocol::Protocol& own = replica->protocol();
    const model::LogIndex last = own.status().last_index;
    if (own.term_at(tail.previous) == tail.previous_term &&
        end_of(tail.entries) >
            (newest.empty() ? std::pair(own.term_at(last), last) : end_of(newest))) {
      newest = std::move(tail.entries);
    }
  }
  co_return newest;
}

}  // namespace ostraka::cluster
