#include "platform/object_store/s3/credentials/sources.h"

#include "base/text/text_encoding.h"
#include "codec/time_text.h"
#include "platform/object_store/s3/signature.h"
#include "platform/object_store/s3/xml.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <string_view>
#include <utility>

namespace ostraka::object_store {
namespace {

using Fields = std::map<std::string, std::string>;

constexpr std::size_t kCredentialReplyBytesMax = std::size_t{64} << 10;
// Keys in a file have no expiry. With this one, the cache reads the file every minute.
constexpr std::int64_t kFileKeysLifetimeMs = 120'000;

// A line break in a header would begin another header.
bool fits_in_header(std::string_view text, char least = '!') {
  return std::ranges::all_of(text, [least](char c) { return c >= least && c <= '~'; });
}

base::Result<S3Credentials> checked(S3Credentials credentials) {
  if (credentials.access_key.empty() || credentials.secret_key.empty()) {
    return bad_setting("the access key or the secret key is missing");
  }
  if (!fits_in_header(credentials.access_key + credentials.session_token)) {
    return bad_setting("the access key or session token has white space or special characters");
  }
  return credentials;
}

// The scalar members of a JSON object. Empty for any other text.
Fields json_fields(std::string_view text) {
  const auto json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  Fields fields;
  if (json.is_object()) {
    for (const auto& [name, value] : json.items()) {
      fields[name] = value.is_string()   ? value.get<std::string>()
                     : value.is_number() ? value.dump()
                                         : "";
    }
  }
  return fields;
}

base::Result<S3Credentials> credentials_in(Fields fields) {
  S3Credentials out{.access_key = fields["AccessKeyId"],
                    .secret_key = fields["SecretAccessKey"],
                    .session_token = first_of({fields["SessionToken"], fields["Token"]})};
  if (const std::string& expiration = fields["Expiration"]; !expiration.empty()) {
    // parse_time() would take a bare number for milliseconds.
    out.expires = expiration.contains(':') ? codec::parse_time(expiration, {}) : std::nullopt;
    if (!out.expires.has_value()) {
      return bad_setting("'Expiration' is not a time such as 2026-03-01T14:30:00Z");
    }
  }
  return checked(std::move(out));
}

// Kubernetes replaces these files, so they are read for each request.
base::Result<std::string> read_token(const S3Environment& environment, const std::string& path) {
  OSTRAKA_ASSIGN(const auto text, environment.read_file(path));
  OSTRAKA_ASSIGN(std::string token, base::to_utf8(text.value_or("")));
  token.erase(token.find_last_not_of(" \t\r\n") + 1);
  if (token.empty()) {
    return bad_setting(path + " is missing or empty");
  }
  return token;
}

// Returns the body of a successful reply.
base::Result<std::string> ask(HttpClient& http, const Endpoint& endpoint, HttpRequest request) {
  request.origin = endpoint.scheme + "://" + endpoint.host;
  request.path = first_of({endpoint.path + request.path, "/"});
  request.reply_bytes_max = kCredentialReplyBytesMax;
  OSTRAKA_ASSIGN(HttpReply reply, http.send(request));
  if (reply.status == 200) {
    return std::move(reply.body);
  }
  Fields fields = json_fields(reply.body);
  const S3Error in_json{
      .code = printable_text(first_of({fields["Code"], fields["code"]})),
      .message = printable_text(first_of({fields["Message"], fields["message"]}))};
  const S3Error error = parse_s3_error(reply.body).value_or(in_json);
  // STS reports both of the last two when it cannot reach the identity provider.
  const bool is_transient =
      reply.status >= 500 || reply.status == 429 || error.code.contains("Throttl") ||
      error.code == "IDPCommunicationError" || error.code == "InvalidIdentityToken";
  return base::fail(
      is_transient ? base::ErrorCode::connection_closed : base::ErrorCode::permission_denied,
      error.code.empty() ? fmt::format("HTTP status {}", reply.status)
                         : fmt::format("{} ({})", error.message, error.code));
}

CredentialSource named(std::string name, CredentialSource source) {
  return [name = std::move(name), source = std::move(source)](HttpClient& http) {
    base::Result<S3Credentials> fetched = source(http);
    if (!fetched.has_value()) {
      base::Error& error = fetched.error();
      if (error.code != base::ErrorCode::connection_closed &&
          error.code != base::ErrorCode::cancelled) {
        error.code = base::ErrorCode::permission_denied;
      }
      error.context = fmt::format("no credentials from {}: {}", name, error.context);
    }
    return fetched;
  };
}

base::Result<S3Credentials> keys_in(Profile profile) {
  return checked(
      {.access_key = profile["aws_access_key_id"],
       .secret_key = profile["aws_secret_access_key"],
       .session_token = first_of({profile["aws_session_token"], profile["aws_security_token"]})});
}

CredentialSource from_files(const S3Environment& environment) {
  return named("the AWS profile", [environment](HttpClient&) -> base::Result<S3Credentials> {
    OSTRAKA_ASSIGN(Profile profile, read_profile(environment));
    OSTRAKA_ASSIGN(S3Credentials keys, keys_in(std::move(profile)));
    keys.expires = base::WallTime::from_milliseconds(environment.now().as_milliseconds() +
                                                     kFileKeysLifetimeMs);
    return keys;
  });
}

CredentialSource from_process(const S3Environment& environment, const std::string& command) {
  // The errors omit the command, because its arguments may be secret.
  return named("credential_process",
               [environment, command](HttpClient&) -> base::Result<S3Credentials> {
                 OSTRAKA_ASSIGN(const std::string output, environment.run(command));
                 Fields fields = json_fields(output);
                 if (fields["Version"] != "1") {
                   return bad_setting(R"(its output is not a JSON object with "Version": 1)");
                 }
                 return credentials_in(std::move(fields));
               });
}

base::Result<CredentialSource> from_web_identity(const S3Environment& environment, Profile& profile,
                                                 const std::string& region,
                                                 const std::string& token_file) {
  const auto& variable = environment.variable;
  Query form{{"Action", "AssumeRoleWithWebIdentity"},
             {"Version", "2011-06-15"},
             {"RoleArn", first_of({variable("AWS_ROLE_ARN"), profile["role_arn"]})},
             {"RoleSessionName", first_of({variable("AWS_ROLE_SESSION_NAME"),
                                           profile["role_session_name"], "ostraka"})}};
  if (form["RoleArn"].empty()) {
    return bad_setting("a web identity token needs AWS_ROLE_ARN, or 'role_arn' in the profile");
  }
  OSTRAKA_ASSIGN(std::string url, configured_url(environment, profile, "sts"));
  if (url.empty()) {
    OSTRAKA_ASSIGN(const std::string host, aws_host(environment, profile, "sts", region));
    url = "https://" + host;
  }
  OSTRAKA_ASSIGN(const Endpoint endpoint, parse_endpoint(url, "the STS endpoint"));
  return named(
      "STS at " + endpoint.host,
      [environment, endpoint, form, token_file](HttpClient& http) -> base::Result<S3Credentials> {
        Query fields = form;
        OSTRAKA_ASSIGN(fields["WebIdentityToken"], read_token(environment, token_file));
        const std::string body = encode_query(fields);
        const HttpHeaders headers{{"content-type", "application/x-www-form-urlencoded"}};
        OSTRAKA_ASSIGN(const std::string reply,
                       ask(http, endpoint, {.method = "POST", .headers = headers, .body = body}));
        return credentials_in(parse_role_credentials(reply));
      });
}

// Without TLS, AWS allows only loopback and the agents of ECS and EKS.
bool is_container_host(const std::string& host_and_port) {
  const std::size_t bracket = host_and_port.find(']');
  const std::string host =
      host_and_port.substr(0, host_and_port.find(':', bracket == std::string::npos ? 0 : bracket));
  constexpr auto kHosts = std::to_array<std::string_view>(
      {"localhost", "[::1]", "169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"});
  in_addr address{};
  return std::ranges::find(kHosts, host) != kHosts.end() ||
         (host.starts_with("127.") && ::inet_pton(AF_INET, host.c_str(), &address) == 1);
}

base::Result<CredentialSource> from_container(const S3Environment& environment,
                                              const std::string& url) {
  // The path and the query are sent as they are.
  const std::size_t path_at = std::min(url.find_first_of("/?", url.find("://") + 3), url.size());
  const std::string path = url.substr(path_at);
  OSTRAKA_ASSIGN(const Endpoint endpoint,
                 parse_endpoint(url.substr(0, path_at), "the container's credentials URI"));
  if (!fits_in_header(path) || (endpoint.scheme == "http" && !is_container_host(endpoint.host))) {
    return bad_setting(
        "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, a loopback address, or the address of "
        "the ECS or EKS agent");
  }
  const auto fetch = [environment, endpoint,
                      path](HttpClient& http) -> base::Result<S3Credentials> {
    std::string token = environment.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
    if (const std::string file = environment.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
        !file.empty()) {
      OSTRAKA_ASSIGN(token, read_token(environment, file));
    }
    if (!fits_in_header(token, ' ')) {
      return bad_setting("the authorization token has special characters");
    }
    HttpRequest request{.method = "GET", .path = path, .bypasses_proxy = endpoint.scheme == "http"};
    if (!token.empty()) {
      request.headers["authorization"] = token;
    }
    OSTRAKA_ASSIGN(const std::string reply, ask(http, endpoint, std::move(request)));
    return credentials_in(json_fields(reply));
  };
  return named("the container's endpoint " + endpoint.host, fetch);
}

// Uses only version 2 of the protocol, in which a session token precedes the other requests.
base::Result<CredentialSource> from_instance(const S3Environment& environment, Profile& profile) {
  const auto& variable = environment.variable;
  const std::string mode = first_of({variable("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"),
                                     profile["ec2_metadata_service_endpoint_mode"]});
  const std::string url = first_of(
      {variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"), profile["ec2_metadata_service_endpoint"],
       mode.ends_with('6') ? "http://[fd00:ec2::254]" : "http://169.254.169.254"});
  OSTRAKA_ASSIGN(const Endpoint endpoint, parse_endpoint(url, "the metadata service's endpoint"));
  const auto fetch = [endpoint](HttpClient& http) -> base::Result<S3Credentials> {
    HttpRequest request{.method = "PUT",
                        .path = "/latest/api/token",
                        .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "300"}},
                        .bypasses_proxy = true};
    OSTRAKA_ASSIGN(const std::string token, ask(http, endpoint, request));
    if (!fits_in_header(token)) {
      return bad_setting("its session token has special characters");
    }
    request.method = "GET";
    request.path = "/latest/meta-data/iam/security-credentials/";
    request.headers = {{"x-aws-ec2-metadata-token", token}};
    OSTRAKA_ASSIGN(const std::string roles, ask(http, endpoint, request));
    const std::string role = roles.substr(0, roles.find_first_of("\r\n"));
    if (role.empty() || !has_only(role, "+=,.@_-")) {
      return bad_setting("the instance has no role");
    }
    request.path += role;
    OSTRAKA_ASSIGN(const std::string reply, ask(http, endpoint, request));
    return credentials_in(json_fields(reply));
  };
  return named("the instance metadata service", fetch);
}

std::unexpected<base::Error> no_credentials(std::string_view why) {
  return bad_setting(fmt::format("no S3 credentials: {}", why));
}

// Each of these settings selects an identity that only the AWS tools can obtain.
base::Status refuse_any_of(const Profile& profile, std::initializer_list<const char*> settings) {
  for (const char* const setting : settings) {
    if (profile.contains(setting)) {
      return no_credentials(fmt::format(
          "the AWS profile assumes a role or uses single sign-on ('{}'). Use another profile with "
          "'credential_process = aws configure export-credentials --format process --profile NAME'",
          setting));
    }
  }
  return {};
}

}  // namespace

// Unlike in the AWS tools, a profile's keys precede a web identity token. Kubernetes adds the token
// to a pod by itself, and that must not change the identity of a node that has keys.
base::Result<CredentialSource> choose_credential_source(const S3Environment& environment,
                                                        Profile profile,
                                                        const std::string& region) {
  const auto& variable = environment.variable;
  if (!variable("AWS_ACCESS_KEY_ID").empty() || !variable("AWS_SECRET_ACCESS_KEY").empty()) {
    const auto keys =
        checked({.access_key = variable("AWS_ACCESS_KEY_ID"),
                 .secret_key = variable("AWS_SECRET_ACCESS_KEY"),
                 .session_token =
                     first_of({variable("AWS_SESSION_TOKEN"), variable("AWS_SECURITY_TOKEN")})});
    if (!keys.has_value()) {
      return no_credentials("in the AWS_ variables, " + keys.error().context);
    }
    return [keys](HttpClient&) { return keys; };
  }
  OSTRAKA_TRY(refuse_any_of(profile, {"sso_account_id", "sso_role_name"}));
  // The keys of a profile with a role belong to another identity than the user intends.
  const bool has_role = profile.contains("role_arn");
  if (!has_role && profile.contains("aws_access_key_id")) {
    if (const auto keys = keys_in(profile); !keys.has_value()) {
      return no_credentials("in the AWS profile, " + keys.error().context);
    }
    return from_files(environment);
  }
  const std::string token_file =
      first_of({variable("AWS_WEB_IDENTITY_TOKEN_FILE"), profile["web_identity_token_file"]});
  OSTRAKA_TRY(refuse_any_of(profile, {"source_profile", "credential_source"}));
  if (!token_file.empty()) {
    return from_web_identity(environment, profile, region, token_file);
  }
  OSTRAKA_TRY(refuse_any_of(profile, {"role_arn", "login_session"}));
  if (const std::string& command = profile["credential_process"]; !command.empty()) {
    return from_process(environment, command);
  }
  OSTRAKA_TRY(refuse_any_of(profile, {"sso_session", "sso_start_url"}));
  const std::string relative = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  if (!relative.empty() && !relative.starts_with('/')) {
    return bad_setting("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with '/'");
  }
  if (const std::string url = relative.empty() ? variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                                               : "http://169.254.170.2" + relative;
      !url.empty()) {
    return from_container(environment, url);
  }
  if (variable("OSTRAKA_STORE_INSTANCE_ROLE") == "true") {
    return from_instance(environment, profile);
  }
  return no_credentials(
      "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or put both keys in ~/.aws/credentials. To "
      "use the role of an EC2 instance, set OSTRAKA_STORE_INSTANCE_ROLE=true");
}

}  // namespace ostraka::object_store
