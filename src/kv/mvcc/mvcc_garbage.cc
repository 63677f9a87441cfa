#include "kv/mvcc/mvcc_garbage.h"

#include "kv/mvcc/old_version_key.h"
#include "versioned/key.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

// Less than a millisecond; a search costs as much as some steps.
constexpr std::size_t kFormersPerStep = 1024;
constexpr std::size_t kStepsOfSearch = 4;
// Of one key, that are removed one by one. One removal of a range costs later reads more.
constexpr std::size_t kFormersSingly = 256;
constexpr codec::Moment kLooksPerWindow = 4;
constexpr codec::Moment kBetweenLooksMin = 5000 * codec::kMomentsPerMs;

}  // namespace

void PastGarbage::reset() {
  from_.reset();
  looked_since_ = 0;
  may_have_rows_ = true;
}

bool PastGarbage::is_due() {
  const Past& past = state_.past;
  may_have_rows_ = state_.buffer.former.take_news() || may_have_rows_ || past.is_kept();
  if (!past.is_kept()) {
    return std::exchange(may_have_rows_, false);
  }
  return past.since() - looked_since_ >=
         std::max(kBetweenLooksMin, (past.now() - past.since()) / kLooksPerWindow);
}

base::Result<bool> PastGarbage::collect(port::WriteBatch& batch) {
  if (state_.meta.extent.frozen() || (!from_.has_value() && !is_due())) {
    return false;
  }
  if (!from_.has_value()) {
    if (!state_.past.is_kept() &&
        state_.buffer.former.is_unwritten(state_.past.now())) {  // the last ones
      may_have_rows_ = true;
      OSTRAKA_TRY(state_.write());
      state_.buffer.former.note_written();
      may_have_rows_ = false;
    }
    looked_since_ = state_.past.since();
    from_.emplace();
  }
  spent_ = 0;
  for (const auto& [lower, upper] : state_.meta.extent.stored_formers()) {
    const auto it = state_.engine.iterate(
        {.family = kFormerFamily, .lower = std::max(lower, *from_), .upper = upper});
    for (it->seek_first(); it->valid(); spent_ += kStepsOfSearch) {
      if (spent_ >= kFormersPerStep) {
        from_ = it->key();
        return true;
      }
      const std::string prefix(it->key().substr(0, versioned::kKeyPrefixBytes));
      if (const std::string first = prefix + static_cast<char>(Former::record); it->key() < first) {
        it->seek(first);  // past the elements of a whole keyspace
      } else if (state_.past.is_kept()) {
        OSTRAKA_TRY(remove_old(*it, batch));
      } else {
        remove_all(*it, upper, batch);
      }
    }
    OSTRAKA_TRY(it->status());
  }
  from_.reset();
  return false;
}

void PastGarbage::remove_all(port::EngineIterator& walk, base::ByteView upper,
                             port::WriteBatch& batch) {
  std::string end = std::string(walk.key().substr(0, versioned::kKeyPrefixBytes)) + kBehindFormers;
  if (!upper.empty() && upper < end) {
    end = upper;
  }
  end = std::max(end, std::string(walk.key()) + '\0');
  batch.remove_range(kFormerFamily, walk.key(), end);
  walk.seek(end);
  spent_ += kStepsOfSearch;
}

// By what was kept when the look began. After a crash the log is applied up to there again before
// anybody reads.
base::Status PastGarbage::remove_old(port::EngineIterator& walk, port::WriteBatch& batch) {
  OSTRAKA_ASSIGN(const FormerKey first, decode_former_key(walk.key()));
  const std::string formers(first.formers);
  const std::string kept = formers_behind(formers, looked_since_);
  for (std::size_t i = 0; walk.valid() && walk.key() < kept; ++i, ++spent_) {
    if (i == kFormersSingly) {
      batch.remove_range(kFormerFamily, walk.key(), kept);
      break;
    }
    batch.remove(kFormerFamily, walk.key());
    walk.next();
  }
  if (walk.valid() && walk.key().starts_with(formers)) {
    walk.next();
  }
  if (walk.valid() && walk.key().starts_with(formers)) {
    walk.seek(formers_end(formers));
  }
  return {};
}

}  // namespace ostraka::kv
