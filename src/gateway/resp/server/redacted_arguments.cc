#include "gateway/resp/server/redacted_arguments.h"

#include "gateway/resp/txn/handle_commands.h"

#include <algorithm>
#include <array>

namespace ostraka::gateway::resp {
namespace {

constexpr base::ByteView kHidden = "(redacted)";

// Redis settings that hold secrets, which a client may also try to set here.
bool names_secret(base::ByteView setting) {
  constexpr std::array<base::ByteView, 2> kParts = {"pass", "auth"};
  return std::ranges::any_of(kParts, [setting](base::ByteView part) {
    for (std::size_t i = 0; i + part.size() <= setting.size(); ++i) {
      if (equals_ignoring_case(setting.substr(i, part.size()), part)) {
        return true;
      }
    }
    return false;
  });
}

}  // namespace

std::vector<base::ByteView> redact_passwords(Arguments args) {
  std::vector<base::ByteView> shown(args.begin(), args.end());
  const auto hide = [&shown](std::size_t from, std::size_t count) {
    for (std::size_t i = from; i < std::min(from + count, shown.size()); ++i) {
      shown[i] = kHidden;
    }
  };
  const CommandSpec* const spec = args.empty() ? nullptr : resolve_command(args);
  if (spec == nullptr) {
    return shown;
  }
  if (spec->id == CommandId::auth) {
    hide(1, args.size());
  } else if (names_handle(*spec, args)) {
    // The handle's own connection shows the command of a step, after redacting it.
    shown.resize(std::min<std::size_t>(shown.size(), 4));
    hide(1, 1);
  } else if (spec->id == CommandId::acl_setuser) {
    hide(2, args.size());
  } else if (spec->id == CommandId::hello || spec->id == CommandId::migrate) {
    // A name may also be "auth"; hiding too much is safer than hiding too little.
    for (std::size_t i = 1; i < args.size(); ++i) {
      if (equals_ignoring_case(args[i], "auth") || equals_ignoring_case(args[i], "auth2")) {
        hide(i + 1, 2);
      }
    }
  } else if (spec->id == CommandId::config_set) {
    for (std::size_t i = 2; i + 1 < args.size(); i += 2) {
      if (names_secret(args[i])) {
        hide(i + 1, 1);
      }
    }
  }
  return shown;
}

}  // namespace ostraka::gateway::resp
