#include "cli/flags/tls_flags.h"

#include "port/address.h"

#include <fmt/format.h>

#include <cstdlib>
#include <string_view>

namespace ostraka::cli {
namespace {

// The variables are not read through CLI11, which would make them look like flags.
std::string tls_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

tls::Files files_of_environment() {
  return {.certificate = {.flag = "cert (OSTRAKA_CERT)", .path = tls_variable("OSTRAKA_CERT")},
          .key = {.flag = "key (OSTRAKA_KEY)", .path = tls_variable("OSTRAKA_KEY")},
          .ca_certificates = {.flag = "cacert (OSTRAKA_CACERT)",
                              .path = tls_variable("OSTRAKA_CACERT")}};
}

// Whether the address leads to another machine, and leaves open whether to use TLS.
bool is_remote_without_scheme(const client::ListedEndpoint& endpoint) {
  const std::string_view host = port::host_of(endpoint.address);
  return !endpoint.uses_tls.has_value() && !host.empty() && !host.starts_with("127.") &&
         host != "::1" && host != "localhost";
}

}  // namespace

void TlsFlags::declare(CLI::App& app) {
  app.add_flag("--tls", is_on_, "Connect with TLS");
  app.add_option("--cacert", ca_certificates_,
                 "CA certificate file for verifying the server (default: OSTRAKA_CACERT or the "
                 "system CAs)");
  CLI::Option* const certificate =
      app.add_option("--cert", certificate_, "Client certificate file (or OSTRAKA_CERT)");
  CLI::Option* const key =
      app.add_option("--key", key_, "Private key file of the client certificate (or OSTRAKA_KEY)")
          ->needs(certificate);
  certificate->needs(key);
}

base::Result<std::shared_ptr<const tls::Credentials>> TlsFlags::load() const {
  return load_for({});
}

base::Result<std::shared_ptr<const tls::Credentials>> TlsFlags::load_for(
    const client::ListedEndpoint& endpoint) const {
  if (is_on_ || endpoint.uses_tls.value_or(false)) {
    return load(true);
  }
  // Otherwise the password would be sent in plaintext while the user expects TLS.
  if (!ca_certificates_.empty() || !certificate_.empty()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "--cacert and --cert require --tls, or a rediss:// or https:// endpoint");
  }
  if (const tls::Files files = files_of_environment();
      is_remote_without_scheme(endpoint) &&
      !(files.ca_certificates.path.empty() && files.certificate.path.empty())) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("OSTRAKA_CACERT or OSTRAKA_CERT is set, but {} would be reached "
                                  "without TLS: add --tls, or give the endpoint as a URL",
                                  endpoint.address));
  }
  return nullptr;
}

base::Result<std::shared_ptr<const tls::Credentials>> TlsFlags::load(bool uses_tls) const {
  if (!uses_tls) {
    return nullptr;
  }
  tls::Files files = files_of_environment();
  if (!ca_certificates_.empty()) {
    files.ca_certificates = {.flag = "cacert", .path = ca_certificates_};
  }
  if (!certificate_.empty()) {
    files.certificate = {.flag = "cert", .path = certificate_};
    files.key = {.flag = "key", .path = key_};
  } else if (files.certificate.path.empty() != files.key.path.empty()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "OSTRAKA_CERT and OSTRAKA_KEY must be set together");
  }
  OSTRAKA_ASSIGN(tls::Credentials loaded, tls::Credentials::load(files));
  return std::make_shared<const tls::Credentials>(std::move(loaded));
}

void SourceTlsFlags::declare(CLI::App& app) {
  app.add_option("--source-cacert", ca_certificates_,
                 "CA certificate file for verifying a TLS source (default: as for --tls, "
                 "otherwise the system CAs)");
  CLI::Option* const certificate =
      app.add_option("--source-cert", certificate_, "Client certificate file for the source");
  certificate->needs(
      app.add_option("--source-key", key_, "Private key file of the client certificate")
          ->needs(certificate));
}

base::Result<std::shared_ptr<const tls::Credentials>> SourceTlsFlags::load() const {
  OSTRAKA_ASSIGN(tls::Credentials loaded,
                 tls::Credentials::load(
                     {.certificate = {.flag = "source-cert", .path = certificate_},
                      .key = {.flag = "source-key", .path = key_},
                      .ca_certificates = {.flag = "source-cacert", .path = ca_certificates_}}));
  return std::make_shared<const tls::Credentials>(std::move(loaded));
}

}  // namespace ostraka::cli
