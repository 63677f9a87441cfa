// Exports a record as JSON (docs/formats/lab-run.md), a ShiViz log, SVG or a terminal listing.
//
// Threads: pure functions.
#pragma once

#include "lab/core/catalogue.h"
#include "lab/core/record.h"

#include <cstdint>
#include <string>

namespace ostraka::lab {

// One JSON object, without a trailing newline.
[[nodiscard]] std::string to_json(const Record& record);
// A hash of the record's JSON, equal for equal runs.
[[nodiscard]] std::uint64_t hash_of(const Record& record);
// One line per event: {"host":…,"clock":{…},"event":…,…}. docs/formats/lab-run.md explains how to
// open it in ShiViz.
[[nodiscard]] std::string to_shiviz(const Record& record);
// A self-contained space-time diagram.
[[nodiscard]] std::string to_svg(const Record& record);
// A small looping SVG animation of the run, without scripts, for a page or a slide.
[[nodiscard]] std::string to_animation(const Record& record);
// A small SVG of the first messages, without text.
[[nodiscard]] std::string to_thumbnail(const Record& record);
// Space-time listing and verdicts.
[[nodiscard]] std::string to_listing(const Record& record);

// {"protocols":[{"name":…,"title":…,"family":…,"summary":…,"scenarios":[…]}]}
[[nodiscard]] std::string catalogue_json(const Catalogue& catalogue);
// A protocol's full declaration, with its page.
[[nodiscard]] std::string declaration_json(const Entry& entry);

}  // namespace ostraka::lab
