#include "cli/internal/tls_flags.h"

namespace ostraka::cli {

void TlsFlags::declare(CLI::App& app) {
  CLI::Option* const on = app.add_flag("--tls", is_on_, "Speak TLS");
  app.add_option("--cacert", authorities_,
                 "File with the authority of the server's certificate (those of the system)")
      ->needs(on);
  CLI::Option* const certificate =
      app.add_option("--cert", certificate_, "File with a certificate to show")->needs(on);
  CLI::Option* const key = app.add_option("--key", key_, "File with its key")->needs(certificate);
  certificate->needs(key);
}

base::Result<std::shared_ptr<const tls::Credentials>> TlsFlags::load() const {
  if (!is_on_) {
    return nullptr;
  }
  OSTRAKA_ASSIGN(tls::Credentials loaded,
                 tls::Credentials::load({.certificate = {.flag = "cert", .path = certificate_},
                                         .key = {.flag = "key", .path = key_},
                                         .authorities = {.flag = "cacert", .path = authorities_}}));
  return std::make_shared<const tls::Credentials>(std::move(loaded));
}

void SourceTlsFlags::declare(CLI::App& app) {
  app.add_option(
      "--source-cacert", authorities_,
      "File with the authority of a rediss:// source (as --tls, or those of the system)");
  CLI::Option* const certificate =
      app.add_option("--source-cert", certificate_, "File with a certificate to show to it");
  certificate->needs(app.add_option("--source-key", key_, "File with its key")->needs(certificate));
}

base::Result<std::shared_ptr<const tls::Credentials>> SourceTlsFlags::load() const {
  OSTRAKA_ASSIGN(
      tls::Credentials loaded,
      tls::Credentials::load({.certificate = {.flag = "source-cert", .path = certificate_},
                              .key = {.flag = "source-key", .path = key_},
                              .authorities = {.flag = "source-cacert", .path = authorities_}}));
  return std::make_shared<const tls::Credentials>(std::move(loaded));
}

}  // namespace ostraka::cli
