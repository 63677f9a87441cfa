#include "cli/admin/change_preview.h"

#include "cli/admin/keyspace_report.h"
#include "cli/commands.h"
#include "cli/terminal/printable.h"

#include <fmt/format.h>

#include <cstdio>
#include <iostream>
#include <string>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

void print_each(std::FILE* to, const Json& preview, const char* field, const char* prefix) {
  for (const Json& line : preview.value(field, Json::array())) {
    fmt::print(to, "{}{}\n", prefix,
               console::printable(line.is_string() ? line.get<std::string>() : line.dump()));
  }
}

void print_preview(const Json& preview) {
  for (const char* when : {"before", "after"}) {
    const Json keyspace = preview.value(when, Json::object());
    fmt::print("{}: {}, {}\n", when, replication_cell(keyspace),
               keyspace.contains("replicas") ? "replication factor " + cell(keyspace, "replicas")
                                             : "unsharded");
    print_guarantees(keyspace);
  }
  if (const Json space = preview.value("space", Json()); space.is_object()) {
    constexpr double kMega = 1 << 20;
    fmt::print(
        "the copy needs about {:.1f} MB on the nodes' disks and {:.1f} MB in an object store\n",
        space.value("disk_bytes", 0.0) / kMega, space.value("store_bytes", 0.0) / kMega);
  }
  print_each(stdout, preview, "weakens", "weaker: ");
  print_each(stdout, preview, "shortcomings", "");
  fmt::print("dry run: nothing was changed\n");
}

bool is_accepted_by_user(const Json& preview) {
  print_each(stderr, preview, "weakens", "weaker: ");
  fmt::print(stderr, "This change weakens the keyspace's guarantees. Type 'yes' to continue: ");
  std::string typed;
  return std::getline(std::cin, typed) && typed == "yes";
}

}  // namespace

void ChangePreview::declare(CLI::App& command) {
  command.add_flag("--dry-run", is_dry_run_,
                   "Print the guarantees before and after the change, and change nothing");
  command.add_flag("--yes", is_confirmed_,
                   "Skip the confirmation prompt of a change that weakens a guarantee");
}

std::optional<int> ChangePreview::review(const AdminEndpoint& endpoint, const char* path,
                                         Json& body) const {
  Json trial = body;
  trial["dry_run"] = true;
  const Answer preview =
      request_quietly(endpoint, {.method = "POST", .path = path, .body = to_body(trial)});
  // Earlier releases reject a dry run. If the change itself is invalid, its reply says so again.
  if (preview.code == kExitFailed && !is_dry_run_) {
    return std::nullopt;
  }
  if (preview.code != kExitOk) {
    print_error(preview.error_message);
    return preview.code;
  }
  if (is_dry_run_ && endpoint.json) {
    fmt::print("{}\n", preview.json.dump());
    return kExitOk;
  }
  if (is_dry_run_) {
    print_preview(preview.json);
    return kExitOk;
  }
  if (preview.json.value("needs_confirmation", Json()) == true) {
    if (!is_confirmed_ && !is_accepted_by_user(preview.json)) {
      print_error("nothing was changed; --yes accepts the weaker guarantees");
      return kExitFailed;
    }
    body["confirm"] = true;
  }
  return std::nullopt;
}

}  // namespace ostraka::cli
