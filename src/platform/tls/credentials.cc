#include "platform/tls/credentials.h"

#include "base/assert.h"
#include "platform/tls/internal/alpn.h"
#include "platform/tls/internal/certificate.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <utility>

namespace ostraka::tls {
namespace {

std::unexpected<base::Error> bad(const NamedFile& file, const std::string& what) {
  return base::fail(base::ErrorCode::invalid_argument,
                    std::string("--") + file.flag + " " + file.path + ": " + what);
}

base::Status check_readable(const NamedFile& file) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> opened(std::fopen(file.path.c_str(), "rb"),
                                                               &std::fclose);
  if (opened == nullptr || std::fgetc(opened.get()) == EOF) {
    return bad(file, opened != nullptr && std::feof(opened.get()) != 0
                         ? "is empty"
                         : std::string("cannot be read: ") + std::strerror(errno));
  }
  return {};
}

// Whether a CRL in the CA file lists the certificate. The file is trusted, so the CRL counts even
// if the key that signed it is unknown.
bool is_listed(X509_STORE_CTX& chain, X509& certificate) {
  STACK_OF(X509_CRL)* const lists =
      X509_STORE_CTX_get1_crls(&chain, X509_get_issuer_name(&certificate));
  bool is_found = false;
  for (int i = 0; i < sk_X509_CRL_num(lists) && !is_found; ++i) {
    X509_REVOKED* entry = nullptr;
    is_found = X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, i), &entry, &certificate) == 1;
  }
  sk_X509_CRL_pop_free(lists, &X509_CRL_free);
  return is_found;
}

// The certificate under examination, if it is a trusted intermediate CA at the top of the chain.
X509* intermediate_anchor(X509_STORE_CTX& chain) {
  const int depth = X509_STORE_CTX_get_error_depth(&chain);
  X509* const current = X509_STORE_CTX_get_current_cert(&chain);
  const bool is_trusted_top = depth == sk_X509_num(X509_STORE_CTX_get0_chain(&chain)) - 1 &&
                              depth >= X509_STORE_CTX_get_num_untrusted(&chain);
  return is_trusted_top && X509_self_signed(current, 0) == 0 ? current : nullptr;
}

// OpenSSL checks neither the dates nor the revocation of an anchor whose issuer it lacks.
int error_of_anchor(X509_STORE_CTX& chain, X509& anchor) {
  if (X509_cmp_current_time(X509_get0_notBefore(&anchor)) >= 0) {
    return X509_V_ERR_CERT_NOT_YET_VALID;
  }
  if (X509_cmp_current_time(X509_get0_notAfter(&anchor)) <= 0) {
    return X509_V_ERR_CERT_HAS_EXPIRED;
  }
  return is_listed(chain, anchor) ? X509_V_ERR_CERT_REVOKED : X509_V_OK;
}

// A chain may end at the highest trusted CA, even if that is no root. X509_V_FLAG_PARTIAL_CHAIN
// would end it at the lowest, and so ignore the CRLs of the CAs above.
int verify_callback(int is_good, X509_STORE_CTX* chain) {
  if (is_good != 0) {
    return is_good;
  }
  int error = X509_STORE_CTX_get_error(chain);
  switch (error) {
    // Revocation checks are soft-fail: a CA with a missing or expired CRL must not stop a node.
    case X509_V_ERR_UNABLE_TO_GET_CRL:
    case X509_V_ERR_CRL_HAS_EXPIRED:
      error = X509_V_OK;
      break;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    // OpenSSL may try the anchor's own key on a CRL of the absent issuer.
    case X509_V_ERR_CRL_SIGNATURE_FAILURE:
    case X509_V_ERR_KEYUSAGE_NO_CRL_SIGN:
      if (X509* const anchor = intermediate_anchor(*chain); anchor != nullptr) {
        error = error_of_anchor(*chain, *anchor);
        ERR_clear_error();  // the failed signature check would otherwise end the handshake
      }
      break;
    default:
      return 0;
  }
  X509_STORE_CTX_set_error(chain, error);
  return error == X509_V_OK ? 1 : 0;
}

int refuse_passphrase(char* /*room*/, int /*size*/, int /*for_writing*/, void* /*data*/) {
  return -1;
}

base::Status use_certificate(SSL_CTX& context, const NamedFile& file) {
  OSTRAKA_TRY(check_readable(file));
  if (SSL_CTX_use_certificate_chain_file(&context, file.path.c_str()) != 1) {
    return bad(file, "contains no PEM certificate: " + internal::take_openssl_error());
  }
  const X509& own = *SSL_CTX_get0_certificate(&context);
  if (X509_cmp_current_time(X509_get0_notAfter(&own)) < 0) {
    return bad(file, "the certificate expired on " +
                         date_of(internal::time_of(*X509_get0_notAfter(&own))));
  }
  if (X509_cmp_current_time(X509_get0_notBefore(&own)) > 0) {
    return bad(file, "the certificate is not valid before " +
                         date_of(internal::time_of(*X509_get0_notBefore(&own))));
  }
  return {};
}

base::Status use_key(SSL_CTX& context, const NamedFile& file, const NamedFile& certificate) {
  OSTRAKA_TRY(check_readable(file));
  const std::unique_ptr<BIO, int (*)(BIO*)> bytes(BIO_new_file(file.path.c_str(), "rb"), &BIO_free);
  const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key(
      bytes == nullptr ? nullptr
                       : PEM_read_bio_PrivateKey(bytes.get(), nullptr, &refuse_passphrase, nullptr),
      &EVP_PKEY_free);
  if (key == nullptr) {
    const bool is_locked = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_BAD_PASSWORD_READ;
    const std::string reason = internal::take_openssl_error();
    return bad(file, is_locked ? "is protected by a passphrase: use an unencrypted key"
                               : "contains no PEM private key: " + reason);
  }
  if (X509_check_private_key(SSL_CTX_get0_certificate(&context), key.get()) != 1 ||
      SSL_CTX_use_PrivateKey(&context, key.get()) != 1) {
    ERR_clear_error();
    return bad(file, std::string("is not the key of the certificate in --") + certificate.flag +
                         " " + certificate.path);
  }
  return {};
}

base::Status use_ca_certificates(SSL_CTX& context, const NamedFile& file) {
  OSTRAKA_TRY(check_readable(file));
  X509_STORE* const store = SSL_CTX_get_cert_store(&context);
  STACK_OF(X509_NAME)* const names = SSL_load_client_CA_file(file.path.c_str());
  if (names == nullptr || X509_STORE_load_file(store, file.path.c_str()) != 1) {
    sk_X509_NAME_pop_free(names, &X509_NAME_free);
    return bad(file, "contains no PEM certificate: " + internal::take_openssl_error());
  }
  SSL_CTX_set_client_CA_list(&context, names);  // helps clients select a certificate
  STACK_OF(X509_OBJECT)* const all = X509_STORE_get0_objects(store);
  for (int i = 0; i < sk_X509_OBJECT_num(all); ++i) {
    if (X509_OBJECT_get_type(sk_X509_OBJECT_value(all, i)) == X509_LU_CRL) {
      // Check the whole chain, because an intermediate CA can be revoked too.
      X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
    }
  }
  return {};
}

std::shared_ptr<SSL_CTX> make_context() {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_method()), &SSL_CTX_free);
  OSTRAKA_ASSERT(context != nullptr, "OpenSSL has no memory or no configuration");
  // The context already has the system's policy, which may be stricter. 0 means no minimum.
  if (SSL_CTX_get_min_proto_version(context.get()) < TLS1_2_VERSION) {
    SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  }
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  // A connection without traffic holds no buffers.
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  // Sessions resume with tickets, so the server keeps no session cache.
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  constexpr std::array<unsigned char, 7> kName{'o', 's', 't', 'r', 'a', 'k', 'a'};
  SSL_CTX_set_session_id_context(context.get(), kName.data(), kName.size());
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_NONE, &verify_callback);
  internal::enable_protocol_selection(*context);
  return context;
}

base::WallTime end_of_chain(SSL_CTX& context) {
  base::WallTime end = internal::time_of(*X509_get0_notAfter(SSL_CTX_get0_certificate(&context)));
  STACK_OF(X509)* between = nullptr;
  // NOLINTNEXTLINE(bugprone-multi-level-implicit-pointer-conversion): in OpenSSL's macro
  SSL_CTX_get0_chain_certs(&context, &between);
  for (int i = 0; i < sk_X509_num(between); ++i) {
    end = std::min(end, internal::time_of(*X509_get0_notAfter(sk_X509_value(between, i))));
  }
  return end;
}

}  // namespace

base::Result<Credentials> Credentials::load(const Files& files) {
  Credentials out;
  out.context_ = make_context();
  SSL_CTX& context = *out.context_;
  ERR_clear_error();
  if (!files.certificate.path.empty()) {
    OSTRAKA_TRY(use_certificate(context, files.certificate));
    OSTRAKA_TRY(use_key(context, files.key, files.certificate));
    out.names_ = internal::names_of(*SSL_CTX_get0_certificate(&context));
    out.expires_at_ = end_of_chain(context);
  }
  if (files.ca_certificates.path.empty()) {
    SSL_CTX_set_default_verify_paths(&context);
  } else {
    OSTRAKA_TRY(use_ca_certificates(context, files.ca_certificates));
  }
  return out;
}

bool Credentials::allows_client_auth() const {
  X509* const own = SSL_CTX_get0_certificate(context_.get());
  // Without the extension every usage is reported as allowed.
  return own != nullptr && (X509_get_extended_key_usage(own) & XKU_SSL_CLIENT) != 0;
}

std::string date_of(base::WallTime time) {
  const std::time_t seconds = time.as_milliseconds() / 1000;
  std::tm parts = {};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 64> text = {};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M UTC", &parts)};
}

}  // namespace ostraka::tls
