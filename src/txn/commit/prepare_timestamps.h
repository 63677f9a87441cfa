// The moments at which the shards of a transaction have staged or sealed, for its commit. A value.
#pragma once

#include "codec/operation.h"
#include "codec/past.h"
#include "codec/result_value.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace ostraka::txn {

struct StageMoments {
  codec::Moment latest = 0;
  codec::Moment earliest = 0;  // 0: nothing is staged
  bool is_past_kept = false;   // by any of them

  // What a shard has answered: negative where no past is kept.
  void note(std::int64_t told) {
    const codec::Moment moment = told < 0 ? -told : told;
    add({.latest = moment, .earliest = moment, .is_past_kept = told > 0});
  }
  void add(const StageMoments& other) {
    latest = std::max(latest, other.latest);
    if (other.earliest != 0) {
      earliest = earliest == 0 ? other.earliest : std::min(earliest, other.earliest);
    }
    is_past_kept = is_past_kept || other.is_past_kept;
  }
  // Of a transaction whose shards have all staged at the same time. None: it is aborted, since no
  // shard may reach a moment that far ahead.
  [[nodiscard]] std::optional<codec::Moment> of_one_round() const {
    return latest - earliest > codec::kMomentsApartMax ? std::nullopt : std::optional(latest);
  }
  void put_into(codec::Operation& commit) const {
    commit.number = latest;
    commit.number2 = earliest;
    commit.flags |= is_past_kept ? codec::kNeedsMoment : 0;
  }
};

// Takes `ok` and the moment from what a stage or a commit has answered. None: it was refused.
[[nodiscard]] inline std::optional<std::int64_t> take_moment(base::ByteView& results) {
  codec::ResultReader reader(results);
  codec::ResultValue value;
  if (!reader.take(value) || value.kind != codec::ValueKind::ok || !reader.take(value)) {
    return std::nullopt;
  }
  results.remove_prefix(results.size() - reader.remaining());
  return value.integer;
}

}  // namespace ostraka::txn
