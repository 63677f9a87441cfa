// Resolves and validates the --backup-… flags.
#include "codec/time_text.h"
#include "node/server/flags.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <tuple>
#include <utility>

namespace ostraka::server {

base::Status resolve_backups(const Flags& flags, Settings& out) {
  const auto refuse = [](std::string context) {
    return base::fail(base::ErrorCode::invalid_argument, std::move(context));
  };
  BackupSettings& backups = out.backups;
  backups.location = flags.backup_dir.value_or("");
  for (const auto& [flag, text, value] :
       {std::tuple{"backup-every", &flags.backup_every, &backups.every},
        {"backup-full-every", &flags.backup_full_every, &backups.full_every},
        {"backup-continuous", &flags.backup_continuous, &backups.continuous},
        {"backup-keep", &flags.backup_keep, &backups.keep}}) {
    *value = text->and_then([](const std::string& given) { return codec::parse_span(given); });
    if (text->has_value() && value->value_or(base::Duration()) < base::Duration::seconds(1)) {
      return refuse(fmt::format("--{} must be a duration of at least 1s, such as 30m or 7d", flag));
    }
  }
  if (flags.backup_every.has_value() && backups.location.empty()) {
    return refuse("--backup-every requires --backup-dir");
  }
  if (!flags.backup_every.has_value() &&
      (flags.backup_full_every || flags.backup_keep || flags.backup_rate_mb || flags.backup_user ||
       flags.backup_password_file || flags.backup_continuous)) {
    return refuse("all --backup-… flags but --backup-dir require --backup-every");
  }
  if (backups.continuous.has_value() && (backups.continuous <= backups.every ||
                                         backups.continuous > base::Duration::seconds(86'400))) {
    return refuse("--backup-continuous must be longer than --backup-every, and at most 24h");
  }
  if (flags.backup_user == "" || flags.backup_password_file == "" ||
      flags.backup_user.has_value() != flags.backup_password_file.has_value()) {
    return refuse("--backup-user and --backup-password-file must be given together, with values");
  }
  if (flags.backup_rate_mb.value_or(0) < 0 || flags.backup_rate_mb.value_or(0) > 1'000'000) {
    return refuse("--backup-rate-mb must be from 0 to 1000000");
  }
  backups.rate_mb = flags.backup_rate_mb;
  backups.login = {.user = flags.backup_user.value_or(""),
                   .password_file = flags.backup_password_file.value_or("")};
  return {};
}

}  // namespace ostraka::server
