// Stretches of rows that were walked lately, as the engine has them: which rows there are, and so
// which there are not.
//
// The engine remembers a removed row until its files are merged, and each walk steps over all of
// them again. Scores that change, or a queue that is taken from at its front, leave thousands in
// the way of every command. Here they are stepped over once, and a search is one in memory.
//
// It lies under what waits for the engine, and is told each write when the engine has it: results
// never depend on what is in it. Threads: the shard's reactor.
#pragma once

#include "base/budget.h"
#include "base/bytes.h"
#include "base/result.h"
#include "kv/internal/row_page.h"
#include "port/engine.h"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::kv {

class RowCache {
 public:
  // `budget`: of the node's caches; null: the bound alone counts.
  RowCache(port::Engine& engine, port::Family family, std::size_t bytes_max, base::Budget* budget)
      : engine_(engine), family_(family), bytes_max_(bytes_max), budget_(budget) {}

  // The engine has taken this; no value: the row is removed. Ends all walks.
  void written(base::ByteView row, std::optional<base::ByteView> value);
  [[nodiscard]] bool is_known_absent(base::ByteView row);
  // Down to its bound, and to what other caches leave; a little each time.
  void give_back();
  void clear();
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  friend class StoredRows;
  struct Stretch {
    std::string upper;
    std::shared_ptr<RowPage> page;  // a walk keeps its own while another one makes room
    std::size_t counted_bytes = 0;
    bool used = false;  // since the hand came by
  };
  using Stretches = std::map<std::string, Stretch, std::less<>>;  // by where they begin
  using Place = Stretches::iterator;

  [[nodiscard]] Place holding(base::ByteView row);
  // The one that has what lies right in front of `upper`.
  [[nodiscard]] Place reaching(base::ByteView upper);
  // One at the beginning of [lower, upper), or at its end. Requires that none is there.
  [[nodiscard]] base::Result<Place> load(std::string lower, std::string upper, bool forward);
  [[nodiscard]] bool has_room();
  [[nodiscard]] std::size_t limit() const;
  Place join_neighbours(Place place);
  bool join_next(Place place);
  void halve(Place place);
  void count(Place place);
  Place erase(Place place);

  port::Engine& engine_;
  port::Family family_;
  std::size_t bytes_max_;
  base::Budget* budget_;
  // Not before it is needed: a cache of records that is alone may have all of the budget.
  std::optional<base::BudgetShare> share_;
  Stretches stretches_;
  std::string hand_;  // where the search for an unused one goes on
  std::size_t bytes_ = 0;
};

// Walks the engine's rows of [lower, upper). Several walks may be under way.
class StoredRows {
 public:
  // `keeps`: through the cache. For rows with small values.
  StoredRows(RowCache& cache, std::string lower, std::string upper, bool forward, bool keeps);

  [[nodiscard]] bool valid() const { return engine_ ? engine_->valid() : begin_ < end_; }
  void step();
  // Valid until step().
  [[nodiscard]] base::ByteView key() const { return engine_ ? engine_->key() : page_->key(at()); }
  [[nodiscard]] base::ByteView value() const {
    return engine_ ? engine_->value() : page_->value(at());
  }
  // What ended the walk. Errors: io_error, corruption.
  [[nodiscard]] base::Status status() const { return engine_ ? engine_->status() : status_; }

 private:
  [[nodiscard]] std::size_t at() const { return forward_ ? begin_ : end_ - 1; }
  void turn_page();
  void go_on_in_engine();

  RowCache& cache_;
  std::string lower_;  // what is left behind the page
  std::string upper_;
  bool forward_;
  std::size_t loads_ = 0;
  std::shared_ptr<const RowPage> page_;
  std::size_t begin_ = 0;  // what is left of it
  std::size_t end_ = 0;
  std::unique_ptr<port::EngineIterator> engine_;
  base::Status status_;
};

}  // namespace ostraka::kv
