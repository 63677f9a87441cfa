// The subcommand `cert`: creates a CA, and certificates for nodes and clients.
#include "base/text/text_encoding.h"
#include "cli/commands.h"
#include "cli/terminal/printable.h"
#include "cli/tools/exclusive_file.h"
#include "platform/tls/issuing.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <string>
#include <string_view>

namespace ostraka::cli {
namespace {

constexpr const char* kCertHelp =
    "No file is ever overwritten, and keys get the mode 0600. Keep ca.key off the nodes: whoever\n"
    "has it can add a node to the cluster.\n"
    "Exit codes: 0 success, 1 a file exists or cannot be written, 2 invalid flags or CA files.\n"
    "Examples:\n"
    "  ostraka cert ca --dir certs\n"
    "  ostraka cert node n1 --dir certs --host 10.0.0.1 db1.example.com\n"
    "  ostraka cert client app --dir certs";

// The name becomes a file name, and a common name, which X.509 limits to 64 characters.
bool is_certificate_name(const std::string& name) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  return !name.empty() && name.size() <= 64 && name != "ca" && !name.starts_with('.') &&
         std::ranges::all_of(name, is_allowed);
}

// OpenSSL rejects the indentation, blank lines and line endings that pasting can add to PEM.
std::string without_layout(std::string_view text) {
  std::string lines;
  for (std::size_t at = text.find_first_not_of(" \t\r\n"); at != std::string_view::npos;) {
    const std::size_t end = std::min(text.find_first_of("\r\n", at), text.size());
    lines.append(text.substr(at, end - at)).push_back('\n');
    at = text.find_first_not_of(" \t\r\n", end);
  }
  return lines;
}

base::Result<std::string> read_ca_file(const std::string& path) {
  constexpr std::streamsize kBytesMax = 1 << 20;
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    const int error = errno;
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("cannot read {}: {}{}", path, std::strerror(error),
                                  error == ENOENT ? "; 'ostraka cert ca' creates the CA" : ""));
  }
  std::string text(kBytesMax, '\0');
  file.read(text.data(), kBytesMax);
  text.resize(static_cast<std::size_t>(file.gcount()));
  std::string pem = without_layout(base::to_utf8(text).value_or(text));
  if (!pem.contains("-----BEGIN ")) {
    return base::fail(base::ErrorCode::invalid_argument,
                      path + " is not in PEM format: it has no line that starts with -----BEGIN");
  }
  return pem;
}

class CertCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("cert", "Create a CA and TLS certificates");
    app->require_subcommand(1);
    ca_ = app->add_subcommand("ca", "Create a certificate authority: ca.crt and ca.key");
    node_ = app->add_subcommand("node", "Issue a node's certificate: NAME.crt and NAME.key");
    CLI::App* client =
        app->add_subcommand("client", "Issue a client's certificate: NAME.crt and NAME.key");
    node_->add_option("name", request_.name, "The node's --name")->required();
    node_
        ->add_option("--host", request_.hosts,
                     "DNS names and IP addresses at which clients reach the node; repeatable "
                     "(default: only the node's name)")
        ->delimiter(',');
    client->add_option("name", request_.name, "The client's name; for etcd clients, the user")
        ->required();
    for (CLI::App* each : {ca_, node_, client}) {
      each->add_option("--dir", folder_, "Directory of the CA, which also receives the new files")
          ->required();
      each->add_option("--days", each == ca_ ? ca_days_ : request_.days,
                       each == ca_ ? "Days until the CA expires (default: 3650)"
                                   : "Days until the certificate expires, at the latest with its "
                                     "CA (default: 365)")
          ->check(CLI::Range(1, 36'500));
      each->footer(kCertHelp);
    }
    app->footer(kCertHelp);
    return app;
  }

  int run() override {
    if (folder_.empty()) {
      print_error("--dir is empty");
      return kExitUsage;
    }
    const base::Result<tls::IssuedCertificate> issued =
        ca_->parsed() ? tls::create_ca(ca_days_) : issue();
    if (!issued.has_value()) {
      print_error(console::printable(issued.error().context));
      return kExitUsage;
    }
    if (ca_->parsed() && ::mkdir(folder_.c_str(), 0700) != 0 && errno != EEXIST) {
      print_error(fmt::format("cannot create --dir {}: {}", folder_, std::strerror(errno)));
      return kExitFailed;
    }
    return save(folder_ + "/" + (ca_->parsed() ? "ca" : request_.name), *issued);
  }

 private:
  base::Result<tls::IssuedCertificate> issue() {
    if (!is_certificate_name(request_.name)) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("the name '{}' must have 1 to 64 letters, digits, '.', '_' or "
                                    "'-', must not begin with '.', and must not be 'ca'",
                                    request_.name));
    }
    request_.is_node = node_->parsed();
    tls::PemPair ca;
    OSTRAKA_ASSIGN(ca.certificate, read_ca_file(folder_ + "/ca.crt"));
    OSTRAKA_ASSIGN(ca.key, read_ca_file(folder_ + "/ca.key"));
    return tls::issue_certificate(ca, request_);
  }

  // Writes both files or neither.
  static int save(const std::string& stem, const tls::IssuedCertificate& issued) {
    const std::string key = stem + ".key";
    const std::string certificate = stem + ".crt";
    base::Status saved = write_new_file(key, issued.pem.key, 0600);
    if (saved.has_value()) {
      saved = write_new_file(certificate, issued.pem.certificate, 0644);
      if (!saved.has_value()) {
        ::unlink(key.c_str());
      }
    }
    if (!saved.has_value()) {
      const bool exists = saved.error().code == base::ErrorCode::already_exists;
      print_error(
          saved.error().context +
          (exists ? " and was not changed; to replace it, move the .crt and .key away first" : ""));
      return kExitFailed;
    }
    fmt::print("created {} and {}, valid until {}\n", certificate, key, issued.expiry);
    return kExitOk;
  }

  CLI::App* ca_ = nullptr;
  CLI::App* node_ = nullptr;
  std::string folder_;
  int ca_days_ = 3650;
  tls::CertificateRequest request_;
};

}  // namespace

std::unique_ptr<Command> make_cert_command() { return std::make_unique<CertCommand>(); }

}  // namespace ostraka::cli
