#include "gateway/admission/admission.h"

#include <limits>
#include <utility>

namespace ostraka::gateway {

Admission::Admission(port::Executor& executor, std::function<base::Instant()> turn_began)
    : executor_(executor),
      turn_began_(std::move(turn_began)),
      no_keyspace_(*this, std::numeric_limits<std::uint32_t>::max()) {
  no_keyspace_.is_active_ = true;  // so that it never joins active_
}

KeyspaceAccount& Admission::account(std::uint32_t database) {
  return accounts_.try_emplace(database, *this, database).first->second;
}

std::optional<base::Instant> Admission::turn_began() const {
  return turn_began_ ? std::optional(turn_began_()) : std::nullopt;
}

void Admission::configure(std::uint32_t database, const model::KeyspaceLimits& limits,
                          bool is_full) {
  if (limits != model::KeyspaceLimits() || accounts_.contains(database)) {
    account(database).configure(limits, is_full);
    has_rate_limits_ = has_rate_limits_ || limits.operations != 0 || limits.bandwidth != 0;
  }
}

void Admission::reset(std::uint32_t database) {
  KeyspaceAccount& dropped = account(database);
  dropped.configure({}, /*is_full=*/false);
  dropped.usage_ = {};
  dropped.ticked_commands_ = 0;
  dropped.outage_.reset();
}

void Admission::tick(std::vector<std::uint32_t> busy) {
  busy_ = std::move(busy);
  const base::Instant now = executor_.now();
  std::erase_if(active_, [now](KeyspaceAccount* account) {
    account->tick(now);
    if (!account->is_active_) {
      account->set_share(std::nullopt);
    }
    return !account->is_active_;
  });
  has_rate_limits_ =
      has_rate_limits_ && std::ranges::any_of(accounts_, [](const auto& each) {
        return each.second.operations_.is_limited() || each.second.bandwidth_.is_limited();
      });
  divide_shares();
}

void Admission::on_active(KeyspaceAccount& account) {
  active_.push_back(&account);
  divide_shares();
}

void Admission::divide_shares() {
  std::map<std::uint32_t, double> weights;
  for (const std::uint32_t database : busy_) {
    const auto known = accounts_.find(database);
    weights[database] = known == accounts_.end() ? model::weight_of(model::Priority::normal)
                                                 : known->second.weight();
  }
  for (const KeyspaceAccount* account : active_) {
    weights[account->database()] = account->weight();
  }
  is_contended_ = weights.size() > 1 && !active_.empty();
  double highest = 0;
  double second = 0;
  for (const auto& [database, weight] : weights) {
    second = std::max(second, std::min(highest, weight));
    highest = std::max(highest, weight);
  }
  for (KeyspaceAccount* account : active_) {
    const double of_others = account->weight() == highest ? second : highest;
    account->set_share(is_contended_ ? std::optional(account->weight() / of_others) : std::nullopt);
  }
}

bool Admission::is_among_heaviest(const KeyspaceAccount& account) const {
  const double own = std::max(account.concurrency_.demand(), account.in_flight_) / account.weight();
  return std::ranges::none_of(active_, [&](const KeyspaceAccount* other) {
    // An idle keyspace has no rounds, so its demand is outdated.
    const bool is_loaded = other->in_flight_ > 0 || !other->waiters_.empty();
    return other != &account && is_loaded &&
           other->concurrency_.demand() / other->weight() > 1.25 * own;
  });
}

}  // namespace ostraka::gateway
