#include "cli/flags/tls_flags.h"

namespace ostraka::cli {

void TlsFlags::declare(CLI::App& app) {
  app.add_flag("--tls", is_on_, "Connect with TLS");
  app.add_option("--cacert", ca_certificates_,
                 "CA certificate file for verifying the server (default: the system CAs)");
  CLI::Option* const certificate =
      app.add_option("--cert", certificate_, "Client certificate file");
  CLI::Option* const key =
      app.add_option("--key", key_, "Private key file of the client certificate")
          ->needs(certificate);
  certificate->needs(key);
}

base::Result<std::shared_ptr<const tls::Credentials>> TlsFlags::load() const {
  return load_for({});
}

base::Result<std::shared_ptr<const tls::Credentials>> TlsFlags::load_for(
    const client::ListedEndpoint& endpoint) const {
  const bool uses_tls = is_on_ || endpoint.uses_tls.value_or(false);
  if (!uses_tls && (!ca_certificates_.empty() || !certificate_.empty())) {
    // Otherwise the password would be sent in plaintext while the user expects TLS.
    return base::fail(base::ErrorCode::invalid_argument,
                      "--cacert and --cert require --tls, or a rediss:// or https:// endpoint");
  }
  return load(uses_tls);
}

base::Result<std::shared_ptr<const tls::Credentials>> TlsFlags::load(bool uses_tls) const {
  if (!uses_tls) {
    return nullptr;
  }
  OSTRAKA_ASSIGN(
      tls::Credentials loaded,
      tls::Credentials::load({.certificate = {.flag = "cert", .path = certificate_},
                              .key = {.flag = "key", .path = key_},
                              .ca_certificates = {.flag = "cacert", .path = ca_certificates_}}));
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
