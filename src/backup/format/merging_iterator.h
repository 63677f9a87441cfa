// A walk over runs that lie on each other: of rows with one key that of the first run counts.
//
// Holds one block and one index of each run. Threads: one.
#pragma once

#include "backup/format/sorted_run.h"
#include "port/engine.h"

#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

class MergedRows final : public port::EngineIterator {
 public:
  // The runs and the cache outlive this. An empty `upper`: to the end.
  MergedRows(std::span<const Run> runs, BlockCache& blocks, std::string lower = {},
             std::string upper = {});

  void seek(base::ByteView key) override;
  void seek_first() override { seek({}); }
  void seek_last() override { seek_below(upper_); }
  void next() override;
  void prev() override { seek_below(std::string(key())); }
  [[nodiscard]] bool valid() const override { return !heap_.empty(); }
  [[nodiscard]] base::ByteView key() const override { return top().key; }
  [[nodiscard]] base::ByteView value() const override { return *top().value; }
  [[nodiscard]] base::Status status() const override { return status_; }

 private:
  [[nodiscard]] const Row& top() const { return cursors_[heap_.front()].row(); }
  [[nodiscard]] auto heap_order() const {
    return [this](std::size_t a, std::size_t b) {
      const int order = cursors_[a].row().key.compare(cursors_[b].row().key);
      return order != 0 ? order > 0 : a > b;
    };
  }
  // False: the walk has ended with it.
  bool take(base::Status status);
  // Also on rows that are gone.
  void place(base::ByteView key);
  void skip_key();
  void skip_tombstones();
  void seek_below(std::string bound);

  std::vector<RunCursor> cursors_;
  std::vector<std::size_t> heap_;  // of the cursors that stand on a row
  std::string lower_;
  std::string upper_;
  std::string passed_;
  base::Status status_;
};

}  // namespace ostraka::backup
