// Merges the rows of the change logs of a tracker's keyspaces into the order of MergedRowId.
//
// Each range of anchors is read page by page from the shard that holds it at that time. A range is
// divided when its shard has split. When the buffered rows exceed the budget, only the ID of a
// page's first row is kept, and that row is read again when its turn comes. Memory is therefore
// bounded by the budget and the pages in flight, however many ranges have large rows.
//
// Threads: one reactor. Destruction drops the callback, and is allowed within it.
#pragma once

#include "base/result.h"
#include "codec/changes/change_log.h"
#include "routing/changes/internal/requests.h"
#include "routing/changes/internal/tracker.h"
#include "routing/changes/merged_row.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::changes {

class RowMerge {
 public:
  // Covers the rows after `after` and their keyspace's start, up to the tracker's current frontier.
  // `on_ready` is called in a later turn, whenever is_ready() has become true or error() is set.
  RowMerge(const Tracker& tracker, MergedRowId after, const KeyspaceStarts& starts,
           std::size_t budget_bytes, std::function<void()> on_ready);

  // Whether the next row of every range is known.
  [[nodiscard]] bool is_ready() const { return unread_.empty() && requests_.unanswered() == 0; }
  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }
  // Null after the last row. Requires is_ready().
  [[nodiscard]] const MergedRowId* peek() const;
  // Removes the next row. Nothing if the row must be read first. Requires a non-null peek().
  [[nodiscard]] std::optional<MergedRow> pop();

  [[nodiscard]] codec::Timestamp until() const { return until_; }
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }
  [[nodiscard]] std::optional<Holdup> holdup() const { return requests_.holdup(); }

 private:
  struct Source {
    model::KeyspaceId keyspace;
    model::KeyspaceId stored_in;
    codec::Timestamp start = 0;
    std::string lower;
    std::string upper;
    std::list<MergedRow> rows = {};
    bool has_more = true;
    bool is_due = false;  // it has the next row of the merge, so its page must be kept
  };

  [[nodiscard]] codec::ChangeRowId cursor_of(const Source& source) const;
  void read_pages();
  [[nodiscard]] base::Status take_page(Source& source, const base::Result<std::string>& results);

  const codec::Timestamp until_;
  const std::size_t budget_bytes_;
  const codec::LogRowKind wanted_rows_;
  std::function<void()> on_ready_;
  MergedRowId after_;  // the row that was removed last
  std::list<Source> sources_;
  std::deque<Source*> unread_;            // these need a page
  std::map<MergedRowId, Source*> heads_;  // the next row of each other source
  std::size_t held_bytes_ = 0;
  std::optional<base::Error> error_;
  Requests requests_;
};

}  // namespace ostraka::changes
