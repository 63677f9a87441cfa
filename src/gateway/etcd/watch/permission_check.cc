#include "gateway/etcd/watch/permission_check.h"

#include "base/assert.h"
#include "codec/etcd/messages.h"

#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api::watch {
namespace {

constexpr std::size_t kRangesPerCheckMax = 128;  // the operations of a Txn
constexpr std::size_t kBytesPerCheckMax = std::size_t{256} << 10;

}  // namespace

void PermissionCheck::start(etcd::Caller caller, std::vector<Item> items, OnResult on_result) {
  OSTRAKA_ASSERT(!items.empty(), "there is something to check");
  cancel();
  caller_ = std::move(caller);
  items_ = std::move(items);
  on_result_ = std::move(on_result);
  send();
}

void PermissionCheck::cancel() {
  read_.cancel();
  items_ = std::vector<Item>();
  next_ = 0;
  singly_until_ = 0;
  on_result_ = nullptr;
}

// The store checks both branches of a Txn, and without compares it never runs the failure branch.
void PermissionCheck::send() {
  const std::size_t ranges_max = next_ < singly_until_ ? 1 : kRangesPerCheckMax;
  etcd::TxnRequest txn;
  std::size_t end = next_;
  for (std::size_t bytes = 0;
       end < items_.size() && end - next_ < ranges_max && bytes < kBytesPerCheckMax; ++end) {
    const KeyRange& range = items_[end].range;
    txn.failure.push_back({etcd::RangeRequest{
        .key = range.begin, .range_end = range.end.empty() ? std::string(1, '\0') : range.end}});
    bytes += range.begin.size() + range.end.size();
  }
  read_.start(etcd::CommandKind::read_txn, caller_, etcd::encode(txn),
              [this, end](const Outcome& outcome) { on_outcome(outcome, end); });
}

void PermissionCheck::on_outcome(const Outcome& outcome, std::size_t end) {
  if (!outcome.ok() && outcome.error == etcd::Error::none) {
    finish(std::unexpected(outcome.status));
    return;
  }
  if (outcome.error == etcd::Error::permission_denied && end - next_ > 1) {
    singly_until_ = end;
  } else {
    for (; next_ < end; ++next_) {
      items_[next_].denial = outcome.error;
    }
  }
  if (next_ < items_.size()) {
    send();
  } else {
    finish(std::exchange(items_, {}));
  }
}

void PermissionCheck::finish(const Result& result) { std::exchange(on_result_, nullptr)(result); }

}  // namespace ostraka::gateway::etcd_api::watch
