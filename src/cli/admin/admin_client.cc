#include "cli/admin/admin_client.h"

#include "base/error_table.h"
#include "base/text/base64.h"
#include "cli/commands.h"
#include "cli/flags/password_flags.h"
#include "cli/help/sections.h"
#include "cli/terminal/printable.h"
#include "cluster/directory/contention.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <string_view>
#include <thread>
#include <utility>

namespace ostraka::cli {

namespace {

using Json = nlohmann::ordered_json;

const base::Duration kAdminLimit = base::Duration::seconds(15);
constexpr std::chrono::minutes kContentionLimit{5};
constexpr std::chrono::milliseconds kContentionPause{200};
const client::EndpointFlag kHttpFlag{.example = "127.0.0.1:8379", .kind = "HTTP"};

// Some queries use POST, because they have a body.
bool is_admin_change(const client::HttpCall& call) {
  return call.method != "GET" && call.path != "/admin/keyspace/show" &&
         call.path != "/admin/user/export";
}

// False also for a name that is not in the error table, such as a proxy's.
bool is_definite_error(std::string_view name) {
#define OSTRAKA_ERROR_CODE(code, ...) base::ErrorCode::code,
  constexpr std::array kErrorCodes{OSTRAKA_ERROR_TABLE(OSTRAKA_ERROR_CODE)};
#undef OSTRAKA_ERROR_CODE
  return std::ranges::any_of(kErrorCodes, [name](base::ErrorCode code) {
    return base::name_of(code) == name && base::certainty_of(code) == base::Certainty::definite;
  });
}

// The texts must be the whole error: one that goes on reports a change that was made in part.
bool has_met_contention(const Answer& answer) {
  return answer.code == kExitFailed && (answer.error_message == cluster::kDirectoryTooSlow ||
                                        answer.error_message == cluster::kDirectoryQueueFull);
}

// One request to one node.
class NodeRequest {
 public:
  NodeRequest(std::string address, std::string user, client::HttpCall call)
      : address_(std::move(address)), user_(std::move(user)), call_(std::move(call)) {}

  Answer run() {
    // A change may take a long time, so first check that the node is reachable.
    const bool reads = call_.method == "GET";
    if (!reads) {
      if (const auto alive = get("/health"); !alive.has_value()) {
        may_try_next_ = true;
        return {.code = kExitUnreachable, .error_message = error_message(alive.error())};
      }
    }
    const auto answer =
        http_call_as(user_, address_, call_, reads ? client::kResponseTimeout : kAdminLimit);
    if (answer.has_value()) {
      Answer judged = judge(*answer);
      may_try_next_ = reads && judged.code != kExitOk && judged.code != kExitFailed;
      return judged;
    }
    const base::ErrorCode code = answer.error().code;
    // Any other error may have come after the node received the request.
    const bool unsent = code == base::ErrorCode::connection_refused ||
                        code == base::ErrorCode::invalid_argument ||
                        code == base::ErrorCode::unauthenticated;
    may_try_next_ = unsent || !is_admin_change(call_);
    if (!may_try_next_ && code != base::ErrorCode::deadline_exceeded) {
      return lost_reply();
    }
    // The node may be alive but waiting for a leader that is down.
    const std::string quorum = code == base::ErrorCode::deadline_exceeded && call_.path != "/status"
                                   ? lost_quorum()
                                   : std::string();
    return {.code = may_try_next_ ? kExitUnreachable : kExitUnknown,
            .error_message =
                quorum.empty() ? error_message(answer.error()) : "request timed out; " + quorum};
  }

  // True if run() failed and retrying on another node cannot apply a change twice.
  [[nodiscard]] bool may_try_next() const { return may_try_next_; }

 private:
  [[nodiscard]] base::Result<client::HttpAnswer> get(const char* path) const {
    return client::http_call(address_, {.path = path, .tls = call_.tls}, client::kResponseTimeout);
  }

  [[nodiscard]] std::string error_message(const base::Error& error) const {
    client::EndpointFlag flag = kHttpFlag;
    flag.uses_tls = call_.tls != nullptr;
    return client::error_message_about(address_, error, flag);
  }

  [[nodiscard]] Answer lost_reply() const {
    return {.code = kExitUnknown, .error_message = "the reply of " + address_ + " was lost"};
  }

  [[nodiscard]] Answer judge(const client::HttpAnswer& answer) const {
    Json json = Json::parse(answer.body, nullptr, /*allow_exceptions=*/false);
    const bool may_have_changed =
        is_admin_change(call_) && (answer.status == 200 || answer.status >= 500);
    // The body was cut off, or a proxy has answered in place of the node.
    if (may_have_changed &&
        (!json.is_object() || (answer.status != 200 && !json.contains("text")))) {
      return lost_reply();
    }
    if (!json.is_object()) {
      return {.code = kExitFailed,
              .error_message = error_message({base::ErrorCode::malformed, {}})};
    }
    if (answer.status == 200) {
      return {.code = kExitOk, .json = std::move(json)};
    }
    const std::string error = cell(json, "error");
    std::string text = answer.status == 401
                           ? password_error(address_, !call_.password.empty(), "--password-file")
                           : cell(json, "text");
    const bool unknown = error == "unknown_outcome" || error == "deadline_exceeded" ||
                         error == "connection_closed" ||
                         (may_have_changed && !is_definite_error(error));
    const bool unreachable =
        error == "no_leader" || error == "no_quorum" || error == "connection_refused";
    if (unknown || unreachable || error == "not_leader") {
      const std::string quorum = lost_quorum();
      text += quorum.empty() ? "" : "; " + quorum;
    }
    return {.code = unreachable ? kExitUnreachable
                    : unknown   ? kExitUnknown
                                : kExitFailed,
            .json = std::move(json),
            .error_message = std::move(text)};
  }

  // Empty unless the node reports that it cannot reach a majority of the voters.
  [[nodiscard]] std::string lost_quorum() const {
    const auto answer = get("/status");
    const Json status = Json::parse(answer.has_value() ? answer->body : "", nullptr,
                                    /*allow_exceptions=*/false);
    if (!status.is_object()) {
      return {};
    }
    std::size_t voters = 0;
    std::vector<std::string> absent;
    for (const Json& node : status.value("nodes", Json::array())) {
      if (cell(node, "voter") == "yes") {
        ++voters;
        if (cell(node, "reachable") != "yes") {
          absent.push_back(cell(node, "name"));
        }
      }
    }
    if (absent.empty() || 2 * absent.size() < voters) {
      return {};
    }
    return fmt::format(
        "the cluster has no quorum: {} reaches only {} of {} voters. Start or reconnect {}; if "
        "they are permanently lost, see 'ostraka recover --help'",
        address_, voters - absent.size(), voters, fmt::join(absent, ", "));
  }

  std::string address_;
  std::string user_;
  client::HttpCall call_;
  bool may_try_next_ = false;
};

// Columns are named by their JSON field. Released fields keep their names, so a table shows the
// standard term where the two differ.
std::string_view heading_of(std::string_view field) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 8> kHeadings{{
      {"answers", "reachable"},
      {"copies", "replicas"},
      {"doing", "activity"},
      {"hands_off", "has_hints"},
      {"leads", "leaders"},
      {"led", "with_leader"},
      {"place", "ring_state"},
      {"processor_percent", "cpu_percent"},
  }};
  for (const auto& [name, heading] : kHeadings) {
    if (name == field) {
      return heading;
    }
  }
  return field;
}

}  // namespace

// One --user and one password may serve all commands: the user is then for the Redis port, and the
// password is also the node's. Nodes of older releases accept only that password.
base::Result<client::HttpAnswer> http_call_as(const std::string& user, const std::string& address,
                                              const client::HttpCall& call, base::Duration limit) {
  // A password from the environment may end like the file that it was read from.
  client::HttpCall as_node = call;
  as_node.password.erase(as_node.password.find_last_not_of("\r\n") + 1);
  if (user.empty()) {
    return client::http_call(address, as_node, limit);
  }
  client::HttpCall as_user = call;
  as_user.password.clear();
  as_user.token = "Basic ";
  base::append_base64(user + ":" + as_node.password, as_user.token);
  OSTRAKA_ASSIGN(client::HttpAnswer answer, client::http_call(address, as_user, limit));
  const bool lacks_any_role = answer.status == 403 && answer.body.contains("has no role");
  if (answer.status != 401 && !lacks_any_role) {
    return answer;
  }
  return client::http_call(address, as_node, limit);
}

std::string password_error(const std::string& address, bool was_given, const char* flag) {
  return fmt::format(
      "{} {}: give the node's --requirepass password with {}, or a user who has a role with --user",
      address, was_given ? "rejected the password" : "requires a password", flag);
}

void AdminEndpoint::declare(CLI::App& app) {
  declare_in_section(app, kConnectionSection, [&] {
    app.add_option("--endpoint", address,
                   "HTTP address or URL of any node, or a comma-separated list (default: "
                   "OSTRAKA_ENDPOINT or 127.0.0.1:8379)")
        ->envname("OSTRAKA_ENDPOINT");
    add_user_flag(app, user);
    add_password_flags(app, password);
    tls.declare(app);
  });
  app.add_flag("--json", json, "Print JSON");
}

std::string to_body(const Json& body) {
  return body.dump(-1, ' ', false, Json::error_handler_t::replace);
}

Json flat(Json rows) {
  for (Json& row : rows) {
    for (auto& [key, value] : row.items()) {
      if (!value.is_structured()) {
        continue;
      }
      std::string text;
      for (const auto& [name, item] : value.items()) {
        text += (text.empty() ? "" : ",") + (value.is_object() ? name + "=" : std::string()) +
                (item.is_string() ? item.get<std::string>() : item.dump());
      }
      value = text.empty() ? Json() : Json(text);
    }
  }
  return rows;
}

std::string cell(const Json& row, const char* key) {
  const auto at = row.find(key);
  if (at == row.end() || at->is_null()) {
    return "-";
  }
  if (at->is_boolean()) {
    return at->get<bool>() ? "yes" : "no";
  }
  return at->is_string() ? at->get<std::string>() : at->dump();
}

Answer request_quietly(const AdminEndpoint& endpoint, client::HttpCall call) {
  const auto listed =
      client::parse_endpoints(endpoint.address, client::PortKind::http, "--endpoint");
  if (!listed.has_value()) {
    return {.code = kExitUsage, .error_message = listed.error().context};
  }
  Answer answer;
  std::string complaints;
  for (const client::ListedEndpoint& each : *listed) {
    const auto credentials = endpoint.tls.load_for(each);
    if (!credentials.has_value()) {
      return {.code = kExitUsage, .error_message = credentials.error().context};
    }
    call.tls = credentials->get();
    call.password = each.password.empty() ? endpoint.password : each.password;
    NodeRequest request(each.address, each.user.empty() ? endpoint.user : each.user, call);
    const auto limit = std::chrono::steady_clock::now() + kContentionLimit;
    for (answer = request.run();
         has_met_contention(answer) && std::chrono::steady_clock::now() < limit;
         answer = request.run()) {
      std::this_thread::sleep_for(kContentionPause);
    }
    if (answer.code == kExitUnknown && is_admin_change(call)) {
      answer.error_message += "; the outcome is unknown, so check it before you repeat the command";
    }
    if (!request.may_try_next()) {
      return answer;
    }
    complaints += (complaints.empty() ? "" : "; ") + answer.error_message;
  }
  answer.error_message = std::move(complaints);
  return answer;
}

int ask(const AdminEndpoint& endpoint, client::HttpCall call, Json& out) {
  Answer answer = request_quietly(endpoint, std::move(call));
  if (answer.code != kExitOk) {
    print_error(answer.error_message);
  }
  out = std::move(answer.json);
  return answer.code;
}

void print_table(const Json& rows, const std::vector<const char*>& columns) {
  std::vector<std::size_t> widths;
  for (const char* column : columns) {
    std::size_t width = heading_of(column).size();
    for (const Json& row : rows) {
      width = std::max(width, console::printable(cell(row, column)).size());
    }
    widths.push_back(width);
  }
  for (std::size_t i = 0; i < columns.size(); ++i) {
    fmt::print("{:<{}}  ", heading_of(columns[i]), widths[i]);
  }
  fmt::print("\n");
  for (const Json& row : rows) {
    for (std::size_t i = 0; i < columns.size(); ++i) {
      fmt::print("{:<{}}  ", console::printable(cell(row, columns[i])), widths[i]);
    }
    fmt::print("\n");
  }
}

}  // namespace ostraka::cli
