// Resolves and validates the logins to the paired cluster and to the failover lock.
#include "node/server/flags.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

namespace ostraka::server {

base::Status resolve_standby(const Flags& flags, Settings& out) {
  const auto refuse = [](std::string context) {
    return base::fail(base::ErrorCode::invalid_argument, std::move(context));
  };
  // An unset shell variable must not silently turn off TLS or the login.
  for (const auto& [flag, value] : {std::pair{"standby-user", &flags.standby_user},
                                    {"standby-password-file", &flags.standby_password_file},
                                    {"standby-ca-cert-file", &flags.standby_ca_cert_file},
                                    {"lock-user", &flags.lock_user},
                                    {"lock-password-file", &flags.lock_password_file},
                                    {"lock-ca-cert-file", &flags.lock_ca_cert_file}}) {
    if (*value == "") {
      return refuse(fmt::format("--{} is empty: give it a value or omit it", flag));
    }
  }
  if (flags.standby_user.has_value() && !flags.standby_password_file.has_value()) {
    return refuse("--standby-user requires --standby-password-file");
  }
  if (flags.lock_user.has_value() != flags.lock_password_file.has_value()) {
    return refuse("--lock-user and --lock-password-file must be given together");
  }
  out.standby_login = {.user = flags.standby_user.value_or("default"),
                       .password_file = flags.standby_password_file.value_or("")};
  out.lock_login = {.user = flags.lock_user.value_or(""),
                    .password_file = flags.lock_password_file.value_or("")};
  return {};
}

}  // namespace ostraka::server
