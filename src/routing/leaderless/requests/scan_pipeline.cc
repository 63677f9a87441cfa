#include "routing/leaderless/requests/scan_pipeline.h"

#include "codec/cluster/position.h"
#include "codec/command/result_value.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/leaderless/requests/key_scan.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::leaderless {
namespace {

// One page of any length, and then every other partition in two rounds.
constexpr unsigned kScanRoundsMax = 3;
constexpr std::int64_t kPartitionsAtOnceMax = kPartitions / 2;
// A count has a small reply, so it may cover more keys than it was asked for. They are spread over
// the nodes, and each node's share takes a few milliseconds.
constexpr std::int64_t kCountedAtOnce = 32'000;
constexpr std::size_t kListedBytesUsual = 1U << 20;

struct Page {
  std::string goes_on;  // empty: the page reached the end of its range
  std::int64_t found = 0;
  std::string keys = {};
};

std::optional<Page> parse_page(const base::Result<std::string>& results) {
  codec::ResultReader reader(results.has_value() ? base::ByteView(*results) : base::ByteView());
  codec::ResultValue value;
  codec::ResultValue goes_on;
  if (!reader.take(value) ||
      (value.kind == codec::ValueKind::array && !(reader.take(goes_on) && reader.take(value)))) {
    return std::nullopt;
  }
  return Page{.goes_on = std::string(goes_on.bytes),
              .found = value.integer,
              .keys = results->substr(results->size() - reader.remaining())};
}

class ScanPipeline : public std::enable_shared_from_this<ScanPipeline> {
 public:
  ScanPipeline(Coordinator& coordinator, Request request, Coordinator::OnDone on_done)
      : coordinator_(coordinator),
        request_(std::move(request)),
        on_done_(std::move(on_done)),
        wanted_(request_.operation.code == codec::OpCode::count
                    ? kCountedAtOnce
                    : std::max<std::int64_t>(request_.operation.number, 1)),
        joined_{.goes_on = std::string(request_.operation.key)} {}

  void begin() { ask({std::string(request_.operation.key2)}); }

 private:
  // The ranges follow each other from where the joined pages end, each up to its entry in `ends`.
  void ask(std::vector<std::string> ends) {
    ++rounds_;
    ends_ = ends;
    pages_.assign(ends.size(), std::string());
    awaited_ = ends.size();
    const std::string first = joined_.goes_on;
    const std::int64_t limit = rounds_ == 1 ? request_.operation.number : wanted_ - joined_.found;
    for (std::size_t i = 0; i < ends.size(); ++i) {
      codec::Operation operation = request_.operation;
      operation.key = i == 0 ? first : ends[i - 1];
      operation.key2 = ends[i];
      operation.number = limit;
      codec::CommandBuilder command;
      command.add(operation);
      Request part{.command = base::Buffer::take(command.take()),
                   .operation = {},
                   .level = request_.level,
                   .deadline = request_.deadline};
      // It was encoded just now.
      static_cast<void>(codec::CommandReader(part.command.view()).next(part.operation));
      coordinator_.start(std::move(part), [self = shared_from_this(), i](
                                              base::Result<std::string> page, router::QuorumAcks) {
        self->pages_[i] = std::move(page);
        if (--self->awaited_ == 0) {
          self->join();
        }
      });
    }
  }

  // A later page that has failed is left to the client's next call, which then reports the error.
  void join() {
    bool is_at_limit = false;
    for (std::size_t i = 0; i < pages_.size(); ++i) {
      std::optional<Page> page = parse_page(pages_[i]);
      if (!page.has_value() && rounds_ == 1) {
        on_done_(std::move(pages_[i]), {});
        return;
      }
      if (!page.has_value()) {
        finish();
        return;
      }
      joined_.found += page->found;
      joined_.keys += page->keys;
      const bool is_complete = page->goes_on.empty();
      const bool is_last = ends_[i] == request_.operation.key2;
      joined_.goes_on = !is_complete ? page->goes_on : is_last ? std::string() : ends_[i];
      is_at_limit = request_.operation.code == codec::OpCode::scan && !is_complete &&
                    page->goes_on != partition_begin(leaf_at(page->goes_on) / kLeavesOfPartition);
      if (!is_complete || has_enough()) {
        break;
      }
    }
    if (joined_.goes_on.empty() || is_at_limit || has_enough() || rounds_ == kScanRoundsMax) {
      finish();
    } else {
      ask(next_ends());
    }
  }

  [[nodiscard]] bool has_enough() const {
    return joined_.found >= wanted_ || joined_.keys.size() >= kListedBytesUsual;
  }

  // As many partitions as should hold the missing keys. A pattern hides how many keys a page has
  // examined, but there is never more than one partition for each key that the client asked for.
  [[nodiscard]] std::vector<std::string> next_ends() const {
    const std::uint32_t leaf = leaf_at(joined_.goes_on);
    const std::int64_t covered = leaf - leaf_at(request_.operation.key) + 1;
    const std::int64_t missing = wanted_ - joined_.found;
    const std::int64_t per_partition =
        std::max<std::int64_t>(joined_.found * kLeavesOfPartition / covered, 1);
    const std::int64_t count = std::min(missing / per_partition + 1, kPartitionsAtOnceMax);
    const base::ByteView last = request_.operation.key2;
    std::vector<std::string> ends;
    for (std::uint32_t next = leaf / kLeavesOfPartition + 1; std::ssize(ends) < count; ++next) {
      const std::string end = partition_begin(next);
      if (end.empty() || (!last.empty() && end >= last)) {
        ends.emplace_back(last);
        break;
      }
      ends.push_back(end);
    }
    return ends;
  }

  void finish() {
    on_done_(page_of(request_.operation, joined_.goes_on, static_cast<std::uint32_t>(joined_.found),
                     joined_.keys),
             {.owners = 1, .fallback_replicas = 0});
  }

  Coordinator& coordinator_;
  Request request_;
  Coordinator::OnDone on_done_;
  std::int64_t wanted_;
  Page joined_;
  unsigned rounds_ = 0;
  std::vector<std::string> ends_;
  std::vector<base::Result<std::string>> pages_;
  std::size_t awaited_ = 0;
};

}  // namespace

void start_scan(Context& context, Coordinator& coordinator, Request request,
                Coordinator::OnDone on_done) {
  // With every partition here, larger pages would only hold up the reactor.
  const Keyspace* const keyspace = context.find(request.operation.keyspace);
  if (keyspace == nullptr || end_of_own(context, *keyspace, {}).empty()) {
    coordinator.start(std::move(request), std::move(on_done));
    return;
  }
  std::make_shared<ScanPipeline>(coordinator, std::move(request), std::move(on_done))->begin();
}

}  // namespace ostraka::leaderless
