#include "node/server/security/tls_files.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <optional>
#include <utility>

namespace ostraka::server {
namespace {

// Also how long the files must stay unchanged. A chain or a list of CAs that is still being written
// can be valid, and yet lack its last certificate.
constexpr base::Duration kTlsPollInterval = base::Duration::seconds(1);
// A lane of its own, so that a hung file system delays nothing else.
constexpr unsigned kTlsFilesLane = 56;

// Blocks. The text changes whenever a file is written, replaced or removed. Empty without files.
std::string version_of(const TlsSettings& settings) {
  std::string version;
  for (const std::string* path : {&settings.cert_file, &settings.key_file, &settings.ca_cert_file,
                                  &settings.standby_ca_cert_file, &settings.lock_ca_cert_file}) {
    if (path->empty()) {
      continue;
    }
    struct stat file{};
    version += ::stat(path->c_str(), &file) != 0
                   ? "missing,"
                   : fmt::format("{} {} {} {} {},", file.st_dev, file.st_ino, file.st_size,
                                 file.st_ctim.tv_sec, file.st_ctim.tv_nsec);
  }
  return version;
}

// Blocks.
base::Result<TlsCredentials> load_credentials(const TlsSettings& settings) {
  tls::Files files{.certificate = {.flag = "tls-cert-file", .path = settings.cert_file},
                   .key = {.flag = "tls-key-file", .path = settings.key_file},
                   .ca_certificates = {.flag = "tls-ca-cert-file", .path = settings.ca_cert_file}};
  TlsCredentials out;
  if (!settings.cert_file.empty()) {
    OSTRAKA_ASSIGN(out.own, tls::Credentials::load(files));
    // A server for which client certificates are optional would reject an unsuitable one.
    if (!out.own.allows_client_auth()) {
      files = {};
    }
  }
  const auto load_trusting = [&files](const char* flag, const std::string& path) {
    files.ca_certificates = {.flag = flag, .path = path};
    return path.empty() ? tls::Credentials() : tls::Credentials::load(files);
  };
  OSTRAKA_ASSIGN(out.standby, load_trusting("standby-ca-cert-file", settings.standby_ca_cert_file));
  OSTRAKA_ASSIGN(out.lock, load_trusting("lock-ca-cert-file", settings.lock_ca_cert_file));
  return out;
}

}  // namespace

struct TlsFiles::Poll {
  std::string version;
  std::optional<base::Result<TlsCredentials>> loaded;  // none: unchanged, or still changing
};

TlsFiles::TlsFiles(port::Executor& executor, const TlsSettings& settings, node::Log& log,
                   std::function<void(TlsCredentials)> on_read)
    : executor_(executor),
      settings_(settings),
      log_(log),
      on_read_(std::move(on_read)),
      timer_(executor.make_timer([this] { poll(); })) {}

base::Status TlsFiles::read() {
  std::string version = version_of(settings_);  // first, so that no later change is missed
  OSTRAKA_ASSIGN(TlsCredentials loaded, load_credentials(settings_));
  version_in_use_ = std::move(version);
  logged_problem_.clear();
  on_read_(std::move(loaded));
  return {};
}

void TlsFiles::watch() {
  if (!version_in_use_.empty()) {
    timer_->arm(executor_.now() + kTlsPollInterval);
  }
}

void TlsFiles::poll() {
  const auto polled = std::make_shared<Poll>();
  executor_.run_blocking(
      kTlsFilesLane,
      [polled, &settings = settings_, in_use = version_in_use_, before = version_polled_] {
        polled->version = version_of(settings);
        if (polled->version != in_use && polled->version == before) {
          base::Result<TlsCredentials> loaded = load_credentials(settings);
          if (version_of(settings) == before) {
            polled->loaded = std::move(loaded);
          }
        }
      },
      [this, polled] { on_polled(*polled); });
}

void TlsFiles::on_polled(Poll& polled) {
  watch();
  version_polled_ = polled.version;
  // SIGHUP may have read the same files meanwhile.
  if (!polled.loaded.has_value() || polled.version == version_in_use_) {
    return;
  }
  if (!polled.loaded->has_value()) {
    const std::string& problem = polled.loaded->error().context;
    if (std::exchange(logged_problem_, problem) != problem) {
      log_.write(node::LogLevel::error,
                 fmt::format("TLS: the files have changed, but {}; the previous files stay in use "
                             "until this is corrected",
                             problem));
    }
    return;
  }
  version_in_use_ = polled.version;
  logged_problem_.clear();
  log_.write(node::LogLevel::info, "TLS: the files have changed, and were reloaded");
  on_read_(**std::move(polled.loaded));
}

}  // namespace ostraka::server
