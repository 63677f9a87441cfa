// Merging iterator over sorted runs. If several runs have a key, the first run wins.
//
// Holds one block and one index of each run. Threads: one.
#pragma once

#include "port/engine.h"
#include "storage/backup/format/sorted_run.h"

#include <cstddef>
#include <span>
#include <string>
#include <vector>

namespace ostraka::backup {

class MergedRows final : public port::EngineIterator {
 public:
  // The runs and the cache must outlive the iterator. An empty `upper` means no upper bound.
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
  // Records an error. Returns false if the error has ended the iteration.
  bool take(base::Status status);
  // Seeks without skipping tombstones.
  void place(base::ByteView key);
  void skip_key();
  void skip_tombstones();
  void seek_below(std::string bound);

  std::vector<RunCursor> cursors_;
  std::vector<std::size_t> heap_;  // indexes of the cursors that are on a row
  std::string lower_;
  std::string upper_;
  std::string passed_;
  base::Status status_;
};

}  // namespace ostraka::backup
