#include "lab/web/static_site.h"

#include "base/assert.h"
#include "base/hash.h"
#include "lab/core/export.h"
#include "lab/web/api.h"
#include "lab/web/assets.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

namespace ostraka::lab {
namespace {

using SiteJson = nlohmann::ordered_json;

constexpr std::string_view kSitePlace = "<!-- site -->";
// The policy of `lab serve`, as far as a page can set it without an HTTP header.
constexpr std::string_view kSiteHead =
    R"(<meta http-equiv="Content-Security-Policy" content="default-src 'self'; )"
    R"(style-src 'self' 'unsafe-inline'; img-src 'self' data: blob:; base-uri 'none'; )"
    R"(form-action 'none'">)"
    "\n"
    R"(<meta id="site" name="ostraka-site" content="data/site.json">)";

base::Result<RunRequest> request_of_link(std::string_view link) {
  link.remove_prefix(link.find('?') + 1);  // no-op for a bare query
  OSTRAKA_ASSIGN(Query query, parse_query(link.substr(0, link.find('#'))));
  // The cursor position and the tour stop do not affect the run.
  query.erase("t");
  query.erase("tour");
  return request_of(query);
}

void add_scenarios(const Declaration& declaration, std::vector<RunRequest>& runs) {
  for (const Scenario& scenario : declaration.scenarios) {
    runs.push_back(
        {.protocol = std::string(declaration.name), .scenario = std::string(scenario.name)});
  }
}

base::Status add_choice(const Catalogue& catalogue, const std::string& choice,
                        std::vector<RunRequest>& runs) {
  const std::size_t slash = choice.find('/');
  if (choice.find_first_of("?=") != std::string::npos) {
    OSTRAKA_ASSIGN(RunRequest request, request_of_link(choice));
    runs.push_back(std::move(request));
  } else if (slash != std::string::npos) {
    runs.push_back({.protocol = choice.substr(0, slash), .scenario = choice.substr(slash + 1)});
  } else {
    OSTRAKA_ASSIGN(const Entry entry, catalogue.find(choice));
    add_scenarios(*entry.declaration, runs);
  }
  return {};
}

// Uses the request instead of the record, because links keep their author's spelling.
SiteJson line_of(const RunRequest& request, const Record& record, const std::string& path) {
  SiteJson set = SiteJson::array();
  for (const auto& [name, value] : request.set) {
    set.push_back(SiteJson::array({name, value}));
  }
  return {{"protocol", record.protocol},
          {"scenario", record.scenario},
          {"seed", std::to_string(record.seed)},
          {"set", std::move(set)},
          {"interventions", request.interventions},
          {"file", path}};
}

std::string page_of_site() {
  std::string page(all_assets().front().text);
  const std::size_t at = page.find(kSitePlace);
  OSTRAKA_ASSERT(at != std::string::npos, "index.html has a place for the head of a site");
  return page.replace(at, kSitePlace.size(), kSiteHead);
}

}  // namespace

base::Result<std::vector<RunRequest>> chosen_runs(const Catalogue& catalogue,
                                                  std::span<const std::string> choices) {
  std::vector<RunRequest> runs;
  for (const std::string& choice : choices) {
    OSTRAKA_TRY(add_choice(catalogue, choice, runs));
  }
  if (choices.empty()) {
    for (const Entry& entry : catalogue.entries()) {
      add_scenarios(*entry.declaration, runs);
    }
  }
  return runs;
}

base::Result<std::vector<SiteFile>> site_of(const Catalogue& catalogue,
                                            std::span<const RunRequest> runs,
                                            std::size_t bytes_max) {
  std::vector<SiteFile> files;
  std::vector<Entry> entries;
  SiteJson lines = SiteJson::array();
  std::set<std::string> paths;
  std::size_t bytes = 0;
  for (const RunRequest& request : runs) {
    OSTRAKA_ASSIGN(const Entry entry, catalogue.find(request.protocol));
    OSTRAKA_ASSIGN(const Record record, catalogue.run(request));
    if (std::ranges::find(entries, entry.declaration, &Entry::declaration) == entries.end()) {
      entries.push_back(entry);
      files.push_back({fmt::format("data/{}.json", record.protocol), declaration_json(entry)});
      files.push_back({fmt::format("data/{}.svg", record.protocol), to_thumbnail(record)});
    }
    std::string text = to_json(record);
    const std::string path =
        fmt::format("data/{}-{:016x}.json", record.protocol, base::hash64(text));
    if (SiteJson line = line_of(request, record, path);
        std::find(lines.begin(), lines.end(), line) == lines.end()) {
      lines.push_back(std::move(line));
    }
    if (paths.insert(path).second) {
      bytes += text.size();
      files.push_back({path, std::move(text)});
    }
    if (bytes > bytes_max) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("the first {} runs have more than {} bytes, the most for one "
                                    "site: choose fewer",
                                    paths.size(), bytes_max));
    }
  }
  SiteJson site = SiteJson::parse(catalogue_json(Catalogue(std::move(entries))));
  site["runs"] = std::move(lines);
  files.push_back(
      {"data/site.json", site.dump(-1, ' ', false, SiteJson::error_handler_t::replace)});
  for (const Asset& asset : all_assets().subspan(1)) {
    files.push_back({fmt::format("static/{}", asset.name), std::string(asset.text)});
  }
  files.push_back({"index.html", page_of_site()});
  return files;
}

}  // namespace ostraka::lab
