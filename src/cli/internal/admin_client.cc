#include "cli/internal/admin_client.h"

#include "cli/commands.h"
#include "cli/internal/password_flags.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace ostraka::cli {

namespace {

using Json = nlohmann::ordered_json;

const base::Duration kAdminLimit = base::Duration::seconds(15);
const EndpointFlag kHttpFlag{.example = "127.0.0.1:8379", .kind = "HTTP"};

// Labels are users' text, and a terminal would act on control characters. Other UTF-8 stays.
std::string escape_controls(std::string_view text) {
  std::string shown;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    const auto next = static_cast<unsigned char>(i + 1 < text.size() ? text[i + 1] : '\0');
    if (byte == 0xc2 && next >= 0x80 && next < 0xa0) {  // U+0080 to U+009F
      shown += fmt::format("\\x{:02x}\\x{:02x}", byte, next);
      ++i;
    } else if (byte < 0x20 || byte == 0x7f) {
      shown += fmt::format("\\x{:02x}", byte);
    } else {
      shown.push_back(text[i]);
    }
  }
  return shown;
}

}  // namespace

void AdminEndpoint::declare(CLI::App& app) {
  app.add_option("--endpoint", address, "HTTP address of any node (127.0.0.1:8379)");
  add_password_flags(app, password);
  tls.declare(app);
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

Answer ask_quietly(const AdminEndpoint& endpoint, HttpCall call) {
  call.password = endpoint.password;
  const auto credentials = endpoint.tls.load();
  if (!credentials.has_value()) {
    return {.code = kExitUsage, .complaint = credentials.error().context};
  }
  call.tls = credentials->get();
  // A change may take its time, so it is asked first whether anybody is there.
  const bool reads = call.method == "GET";
  if (!reads) {
    if (const auto alive =
            http_call(endpoint.address, {.path = "/health", .tls = call.tls}, kSilenceMax);
        !alive.has_value()) {
      return {.code = kExitUnreachable,
              .complaint = complaint_about(endpoint.address, alive.error(), kHttpFlag)};
    }
  }
  const base::Result<HttpAnswer> answer =
      http_call(endpoint.address, call, reads ? kSilenceMax : kAdminLimit);
  if (!answer.has_value()) {
    const base::ErrorCode code = answer.error().code;
    const bool unsent =
        code == base::ErrorCode::connection_refused || code == base::ErrorCode::invalid_argument ||
        code == base::ErrorCode::malformed || code == base::ErrorCode::unauthenticated;
    return {.code = unsent || reads ? kExitUnreachable : kExitUnknown,
            .complaint = complaint_about(endpoint.address, answer.error(), kHttpFlag)};
  }
  Json json = Json::parse(answer->body, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) {
    return {.code = kExitFailed,
            .complaint =
                complaint_about(endpoint.address, {base::ErrorCode::malformed, {}}, kHttpFlag)};
  }
  if (answer->status == 200) {
    return {.code = kExitOk, .json = std::move(json)};
  }
  const std::string code = cell(json, "error");
  std::string text = cell(json, "text");
  if (code == "no_leader" || code == "no_quorum" || code == "connection_refused") {
    return {.code = kExitUnreachable, .json = std::move(json), .complaint = std::move(text)};
  }
  const bool unknown =
      code == "unknown_outcome" || code == "deadline_exceeded" || code == "connection_closed";
  return {.code = unknown ? kExitUnknown : kExitFailed,
          .json = std::move(json),
          .complaint = std::move(text)};
}

int ask(const AdminEndpoint& endpoint, HttpCall call, Json& out) {
  if (!is_endpoint(endpoint.address, kHttpFlag)) {
    return kExitUsage;
  }
  Answer answer = ask_quietly(endpoint, std::move(call));
  if (answer.code != kExitOk) {
    complain(answer.complaint);
  }
  out = std::move(answer.json);
  return answer.code;
}

void print_table(const Json& rows, const std::vector<const char*>& columns) {
  std::vector<std::size_t> widths;
  for (const char* column : columns) {
    std::size_t width = std::string_view(column).size();
    for (const Json& row : rows) {
      width = std::max(width, escape_controls(cell(row, column)).size());
    }
    widths.push_back(width);
  }
  for (std::size_t i = 0; i < columns.size(); ++i) {
    fmt::print("{:<{}}  ", columns[i], widths[i]);
  }
  fmt::print("\n");
  for (const Json& row : rows) {
    for (std::size_t i = 0; i < columns.size(); ++i) {
      fmt::print("{:<{}}  ", escape_controls(cell(row, columns[i])), widths[i]);
    }
    fmt::print("\n");
  }
}

}  // namespace ostraka::cli
