#include "cluster/web_console/command_request.h"

#include "base/text/base64.h"
#include "codec/resp/resp_parser.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/command_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace ostraka::web_console {
namespace {

namespace resp = gateway::resp;

constexpr std::string_view kWaitingCommands =
    "subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe monitor sync psync "
    "replconf wait waitaof";
constexpr std::string_view kConnectionCommands =
    "auth hello select reset quit client|reply client|tracking";
// Harmless commands that lack Redis' flag `readonly`, because they read no key.
constexpr std::string_view kViewerCommands =
    "ping echo info time role readonly slowlog|get slowlog|len acl|whoami acl|dryrun command|docs";

std::string encoded(resp::Arguments arguments) {
  std::string out;
  codec::RespWriter writer(out, codec::RespProtocol::resp2);
  writer.array(arguments.size());
  for (const base::ByteView argument : arguments) {
    writer.bulk(argument);
  }
  return out;
}

std::string encoded_words(const std::vector<base::ByteView>& words) { return encoded(words); }

bool waits(const resp::CommandSpec& spec, resp::Arguments arguments) {
  if (!resp::has_flag(spec, "blocking")) {
    return resp::has_word(kWaitingCommands, spec.name);
  }
  // XREAD and its relatives block only on request.
  return !spec.arguments.contains("BLOCK") ||
         std::ranges::any_of(arguments, [](base::ByteView argument) {
           return resp::equals_ignoring_case(argument, "block");
         });
}

base::Status check_command(resp::Arguments arguments, bool is_read_only) {
  const resp::CommandSpec* const spec = resp::resolve_command(arguments);
  if (spec == nullptr) {
    return {};  // the front end has the proper error reply
  }
  if (waits(*spec, arguments)) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("'{}' blocks or subscribes, which the console does not support: use redis-cli",
                    spec->name));
  }
  if (resp::has_word(kConnectionCommands, spec->name)) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("'{}' changes the connection, and the console opens one for each request",
                    spec->name));
  }
  if (is_read_only && !resp::has_flag(*spec, "readonly") &&
      !resp::has_word(kViewerCommands, spec->name)) {
    return base::fail(base::ErrorCode::permission_denied,
                      fmt::format("'{}' needs the admin role: a viewer may only read", spec->name));
  }
  return {};
}

base::Result<std::vector<std::string>> setup_of(const codec::HttpRequest& request) {
  std::vector<std::string> setup;
  if (const RedisLogin login = login_of(request); login.is_given) {
    setup.push_back(login.user.empty() ? encoded_words({"AUTH", login.password})
                                       : encoded_words({"AUTH", login.user, login.password}));
  }
  if (request.query.empty() || request.query == "db=0") {
    return setup;
  }
  const std::string_view number = request.query.starts_with("db=") ? request.query.substr(3) : "";
  if (number.empty() || number.size() > 5 ||
      number.find_first_not_of("0123456789") != std::string_view::npos) {
    return base::fail(base::ErrorCode::invalid_argument, "the query must be db=NUMBER");
  }
  setup.push_back(encoded_words({"SELECT", number}));
  return setup;
}

}  // namespace

RedisLogin login_of(const codec::HttpRequest& request) {
  const std::string_view header = request.header("Authorization");
  const std::size_t space = header.find(' ');
  if (space == std::string_view::npos) {
    return {};
  }
  const std::string_view value = header.substr(space + 1);
  if (!resp::equals_ignoring_case(header.substr(0, space), "basic")) {
    return {.password = std::string(value), .is_given = true};
  }
  const std::string pair = base::decode_base64(value).value_or("");
  const std::size_t colon = std::min(pair.find(':'), pair.size());
  return {.user = pair.substr(0, colon),
          .password = pair.substr(std::min(colon + 1, pair.size())),
          .is_given = true};
}

base::Result<CommandRequest> read_command_request(const codec::HttpRequest& request,
                                                  bool is_read_only) {
  CommandRequest out;
  OSTRAKA_ASSIGN(out.setup, setup_of(request));
  const codec::RespLimits limits;
  codec::RespRequestParser parser(limits);
  base::ByteView rest = request.body;
  for (std::size_t count = 0; count == 0 || !rest.empty(); ++count) {
    if (count == kCommandsPerRequestMax) {
      return base::fail(base::ErrorCode::too_large,
                        fmt::format("a request takes at most {} commands", kCommandsPerRequestMax));
    }
    if (rest.empty() || parser.parse(rest) != codec::RespRequestParser::Status::request ||
        parser.arguments().empty()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        "the body must be complete Redis commands in RESP");
    }
    OSTRAKA_TRY(check_command(parser.arguments(), is_read_only));
    // Encoded again, so that the front end runs exactly the arguments that were checked.
    out.commands += encoded(parser.arguments());
    rest.remove_prefix(parser.consumed());
    parser.next();
  }
  out.commands += encoded_words({"QUIT"});
  return out;
}

}  // namespace ostraka::web_console
