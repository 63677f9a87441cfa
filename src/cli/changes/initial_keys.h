// The first part of `ostraka changes --initial`: prints every key as of one timestamp.
//
// A scan has the writes at or before its timestamp, and the stream after the end of that timestamp
// has all others, so the two parts have no gap and no overlap. Threads: call from one thread.
#pragma once

#include "base/result.h"
#include "cli/changes/change_lines.h"
#include "cli/changes/upserts.h"
#include "cli/scan/scan_commands.h"
#include "codec/types/stream.h"

#include <functional>
#include <string>

namespace ostraka::cli {

// Returns the ID after which the changes continue. It has the tag of `issued`, which is any ID of
// the cluster. `check_cursor` gets that ID before anything is printed, so that no keyspace is
// copied in vain. `upserts` is null in the other formats. Errors: those of ScanClient and of
// `check_cursor`, and io_error.
[[nodiscard]] base::Result<std::string> print_initial_keys(
    const ScanRequest& request, const ChangeStyle& style, Upserts* upserts, codec::StreamId issued,
    const std::function<base::Status(const std::string&)>& check_cursor);

}  // namespace ostraka::cli
