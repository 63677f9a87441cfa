#include "node/server/secrets.h"

#include "base/text/text_encoding.h"

#include <fmt/format.h>

#include <fstream>
#include <iterator>
#include <string_view>
#include <utility>

namespace ostraka::server {

namespace {

constexpr std::size_t kPeerSecretMin = 16;

std::unexpected<base::Error> bad(const char* flag, const std::string& path,
                                 const std::string& what) {
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("--{} {}: {}", flag, path, what));
}

base::Result<std::string> read_file(const char* flag, const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  if (!file) {
    return bad(flag, path, "cannot be read");
  }
  return text;
}

// Strips the line ending that editors add.
std::string line_of(std::string text) {
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) {
    text.pop_back();
  }
  return text;
}

}  // namespace

std::string white_space_warning(const char* flag, const std::string& path,
                                const std::string& secret) {
  for (const std::string_view space : {" ", "\t", "\u00a0"}) {
    if (secret.starts_with(space) || secret.ends_with(space)) {
      return fmt::format(
          "--{} {}: the line {} with white space, which counts as part of the secret; remove it if "
          "that is not intended",
          flag, path, secret.ends_with(space) ? "ends" : "begins");
    }
  }
  return {};
}

// Users type the password elsewhere, so it must match what they see in the file.
base::Result<std::string> read_password(const char* flag, const std::string& path) {
  OSTRAKA_ASSIGN(const std::string bytes, read_file(flag, path));
  base::Result<std::string> text = base::to_utf8(bytes);
  if (!text.has_value()) {
    return bad(flag, path, text.error().context);
  }
  // Lines after the first may be blank.
  const std::size_t first_end = text->find('\n');
  if (first_end != std::string::npos &&
      text->find_first_not_of(" \t\r\n", first_end) == std::string::npos) {
    text->resize(first_end);
  }
  std::string password = line_of(std::move(*text));
  if (password.empty()) {
    return bad(flag, path, "is empty; it must contain the password on a single line");
  }
  if (password.find('\n') != std::string::npos) {
    return bad(flag, path, "has several lines; it must contain the password on a single line");
  }
  return password;
}

base::Result<Secrets> read_secrets(const Settings& settings) {
  Secrets out{.password = settings.requirepass, .peer = {}, .users = {}, .warnings = {}};
  const auto read = [&out](const char* flag, const std::string& path,
                           std::string& password) -> base::Status {
    if (!path.empty()) {
      OSTRAKA_ASSIGN(password, read_password(flag, path));
      out.warnings.push_back(white_space_warning(flag, path, password));
    }
    return {};
  };
  OSTRAKA_TRY(read("requirepass-file", settings.requirepass_file, out.password));
  OSTRAKA_TRY(
      read("standby-password-file", settings.standby_login.password_file, out.standby_password));
  OSTRAKA_TRY(read("lock-password-file", settings.lock_login.password_file, out.lock_password));
  std::string unused;  // each backup reads the file itself, but a mistake should show at the start
  OSTRAKA_TRY(read("backup-password-file", settings.backups.login.password_file, unused));
  if (!settings.peer_secret_file.empty()) {
    OSTRAKA_ASSIGN(std::string text, read_file("peer-secret", settings.peer_secret_file));
    out.peer = line_of(std::move(text));  // otherwise unchanged: all nodes must agree
    if (out.peer.size() < kPeerSecretMin) {
      return bad("peer-secret", settings.peer_secret_file,
                 "the secret has fewer than 16 characters");
    }
    out.warnings.push_back(white_space_warning("peer-secret", settings.peer_secret_file, out.peer));
  }
  if (!settings.aclfile.empty()) {
    OSTRAKA_ASSIGN(const std::string bytes, read_file("aclfile", settings.aclfile));
    base::Result<std::string> text = base::to_utf8(bytes);
    if (!text.has_value()) {
      return bad("aclfile", settings.aclfile, text.error().context);
    }
    out.users = std::move(*text);
  }
  std::erase(out.warnings, "");
  return out;
}

}  // namespace ostraka::server
