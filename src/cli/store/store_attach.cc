#include "cli/store/store_attach.h"

#include "cli/admin/recovery_steps.h"
#include "cli/commands.h"

#include <fmt/format.h>

namespace ostraka::cli {
namespace {

using Json = nlohmann::ordered_json;

void print_attached(const Json& answer) {
  for (const Json& keyspace : answer.value("keyspaces", Json::array())) {
    fmt::print("keyspace {} (database {}, {} shard(s)): {}\n", cell(keyspace, "name"),
               cell(keyspace, "database"), keyspace.value("shards", Json::array()).size(),
               loss_text(keyspace));
  }
  for (const Json& skipped : answer.value("skipped", Json::array())) {
    fmt::print("skipped {}\n", cell(Json{{"text", skipped}}, "text"));
  }
}

}  // namespace

void StoreAttach::declare(CLI::App& store) {
  app_ = store.add_subcommand(
      "attach", "Recover the keyspaces that a lost cluster has left in a store (may lose data)");
  app_->add_option("url", url_, "URL of the store, as every node reaches it")->required();
  app_->add_option("--name", name_, "Name of the store (default: its name in the old cluster)");
  app_->add_option("--folder", folder_, "The old cluster's folder, if the store has several");
  app_->add_option("--skip-keyspace", skipped_, "Leave out this keyspace; may be repeated")
      ->allow_extra_args(false);
  app_->add_flag("--read-only", is_read_only_,
                 "Change nothing in the store, for a rehearsal; writes stay on the nodes");
  app_->add_flag(
      "--allow-plaintext", allows_plaintext_,
      "Confirm that tables are uploaded unencrypted, although the nodes encrypt their disks");
  app_->add_flag("--yes", confirmed_, "Skip the confirmation prompt");
  app_->add_flag("--dry-run", dry_run_, "Only report what would be recovered");
  endpoint_.declare(*app_);
  app_->footer(
      "Use this command in a new cluster, after the loss of every node of the old one. Each shard\n"
      "starts from its last checkpoint. The cluster writes to a folder of its own, and copies the\n"
      "old tables in the background. If the old cluster returns, it deletes nothing in the store.\n"
      "Exit codes: 0 success, 1 rejected or cancelled, 3 no server or leader, 4 outcome unknown.\n"
      "Examples:\n"
      "  ostraka store attach s3://data/ostraka\n"
      "  ostraka store attach s3://data/ostraka --read-only --yes");
}

Answer StoreAttach::request(bool is_confirmed) const {
  const Json body{{"url", url_},
                  {"name", name_},
                  {"folder", folder_},
                  {"skip_keyspaces", skipped_},
                  {"read_only", is_read_only_},
                  {"allow_plaintext", allows_plaintext_},
                  {"attach", is_confirmed}};
  Answer answer = request_until_done(
      endpoint_, {.method = "POST", .path = "/admin/store/attach", .body = to_body(body)});
  if (answer.code != kExitOk) {
    print_error(answer.error_message);
  }
  return answer;
}

int StoreAttach::run() {
  const Answer found = request(/*is_confirmed=*/false);
  if (found.code != kExitOk) {
    return found.code;
  }
  folder_ = cell(found.json, "folder");  // only the folder that was shown
  if (dry_run_ && endpoint_.json) {
    fmt::print("{}\n", found.json.dump());
  } else if (dry_run_ || !confirmed_) {
    print_attached(found.json);
  }
  if (dry_run_) {
    return kExitOk;
  }
  if (!confirmed_ && !is_confirmed_by_operator(fmt::format(
                         "These keyspaces will be recovered from the folder {}", folder_))) {
    return kExitFailed;
  }
  const Answer attached = request(/*is_confirmed=*/true);
  if (attached.code != kExitOk) {
    return attached.code;
  }
  Json shards = Json::array();
  for (const Json& keyspace : attached.json.value("keyspaces", Json::array())) {
    std::ranges::copy(keyspace.value("shards", Json::array()), std::back_inserter(shards));
  }
  if (!await_leaders(endpoint_, shards)) {
    return kExitUnknown;
  }
  if (endpoint_.json) {
    fmt::print("{}\n", attached.json.dump());
  } else {
    print_attached(attached.json);
    fmt::print("the store '{}' is attached{}\n", cell(attached.json, "name"),
               is_read_only_ ? " read-only" : "");
  }
  return kExitOk;
}

}  // namespace ostraka::cli
