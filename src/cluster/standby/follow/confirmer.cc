#include "cluster/standby/follow/confirmer.h"

#include "cluster/link/call.h"
#include "cluster/standby/follow/puller.h"

#include <algorithm>

namespace ostraka::standby {
namespace {

constexpr base::Duration kConfirmInterval = base::Duration::seconds(1);
// A node with an old directory may have stored the confirmation of a former standby meanwhile. The
// primary writes nothing for a repetition.
constexpr base::Duration kConfirmRepeatInterval = base::Duration::seconds(5);

}  // namespace

ConfirmRequest confirmation_for(const Progress& progress) {
  ConfirmRequest request{.applied = progress.applied};
  if (progress.is_consistent && !progress.is_damaged && progress.excluded.empty()) {
    request.consistent_below = progress.source_next_keyspace;
    for (const PartMapping& part : progress.hidden_parts()) {
      request.consistent_below = std::min(request.consistent_below, part.source);
    }
  }
  return request;
}

Confirmer::Confirmer(port::Executor& executor, link::Link& link)
    : executor_(executor),
      link_(link),
      timer_(executor.make_timer([this] { sending_.spawn(send(), [this] { schedule(); }); })) {}

void Confirmer::update(const Progress& progress, bool is_awaited) {
  pair_ = progress.pair;
  current_ = confirmation_for(progress);
  is_awaited_ = is_awaited;
  schedule();
}

void Confirmer::schedule() {
  if (!sending_.empty() || current_.consistent_below.is_none()) {
    timer_->disarm();
    return;
  }
  const base::Duration news_interval = is_awaited_ ? pause_ : kConfirmInterval;
  const base::Duration interval = stored_ == current_ ? kConfirmRepeatInterval : news_interval;
  const base::Instant now = executor_.now();
  timer_->arm(sent_at_.has_value() ? std::max(now, *sent_at_ + interval) : now);
}

port::Task<> Confirmer::send() {
  const ConfirmRequest sent = current_;
  sent_at_ = executor_.now();
  std::string request = encode(DataRequest{.pair = pair_, .body = sent});
  const base::Result<std::string> reply =
      co_await link::call_link(&link_, std::move(request), *sent_at_ + kDataCallDeadline);
  stored_ = reply.has_value() ? std::optional(sent) : std::nullopt;
  pause_ = reply.has_value() ? base::Duration() : next_retry_pause(pause_);
}

}  // namespace ostraka::standby
