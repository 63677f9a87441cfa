#include "platform/tls/issuing.h"

#include <arpa/inet.h>
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <ctime>
#include <memory>
#include <string_view>
#include <utility>

namespace ostraka::tls {
namespace {

using OwnedX509 = std::unique_ptr<X509, decltype(&X509_free)>;
using OwnedKey = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using OwnedBio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using Extension = std::pair<int, std::string>;  // the value is in OpenSSL's configuration syntax

struct KeyedCertificate {
  OwnedX509 certificate{nullptr, &X509_free};
  OwnedKey key{nullptr, &EVP_PKEY_free};
};

auto refuse_request(std::string message) {
  ERR_clear_error();
  return base::fail(base::ErrorCode::invalid_argument, std::move(message));
}

auto openssl_failure(const std::string& action) {
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  return refuse_request("OpenSSL cannot " + action + ": " +
                        (reason == nullptr ? "no reason given" : reason));
}

bool is_ip_address(const std::string& host) {
  std::array<unsigned char, sizeof(in6_addr)> bytes{};
  return ::inet_pton(AF_INET, host.c_str(), bytes.data()) == 1 ||
         ::inet_pton(AF_INET6, host.c_str(), bytes.data()) == 1;
}

// Also keeps the separators of OpenSSL's configuration syntax out of the extension.
bool is_dns_name(std::string_view name) {
  constexpr std::size_t kBytesMax = 253;
  return !name.empty() && name.size() <= kBytesMax && !name.starts_with('.') &&
         !name.ends_with('.') && !name.contains("..") && std::ranges::all_of(name, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  c == '-' || c == '_' || c == '.';
         });
}

base::Result<std::string> alternative_names_of(const CertificateRequest& request) {
  if (!is_dns_name(request.name)) {
    return refuse_request("the node name '" + request.name + "' is not a valid DNS name");
  }
  std::string names = "DNS:" + request.name;
  for (const std::string& host : request.hosts) {
    // A mistyped IPv4 address would otherwise pass for a name.
    const bool is_numeric = host.find_first_not_of("0123456789.") == std::string::npos;
    if (is_ip_address(host)) {
      names += ",IP:" + host;
    } else if (is_numeric || !is_dns_name(host.substr(host.starts_with("*.") ? 2 : 0))) {
      return refuse_request("the host '" + host +
                            "' is neither a DNS name nor an IP address; give it without a port");
    } else if (host != request.name) {
      names += ",DNS:" + host;
    }
  }
  return names;
}

base::Result<KeyedCertificate> read_ca(const PemPair& pem) {
  const auto open = [](const std::string& text) {
    return OwnedBio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free);
  };
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };  // instead of a prompt
  KeyedCertificate ca;
  ca.certificate.reset(
      PEM_read_bio_X509(open(pem.certificate).get(), nullptr, no_passphrase, nullptr));
  ca.key.reset(PEM_read_bio_PrivateKey(open(pem.key).get(), nullptr, no_passphrase, nullptr));
  if (ca.certificate == nullptr || X509_check_ca(ca.certificate.get()) != 1) {
    return refuse_request("the CA's certificate is not a CA certificate in PEM format");
  }
  if (ca.key == nullptr) {
    return refuse_request("the CA's key is not an unencrypted private key in PEM format");
  }
  if (X509_check_private_key(ca.certificate.get(), ca.key.get()) != 1) {
    return refuse_request("the CA's key does not match its certificate");
  }
  if (X509_cmp_current_time(X509_get0_notAfter(ca.certificate.get())) <= 0) {
    return refuse_request("the CA has expired; create a new CA");
  }
  return ca;
}

// A new key, and its certificate without issuer, extensions and signature.
base::Result<KeyedCertificate> begin_certificate(const std::string& common_name, int days) {
  constexpr int kSerialBits = 127;  // random, so that no file must count them
  constexpr long kBackdatedSeconds = 3600;
  KeyedCertificate made{.certificate = OwnedX509(X509_new(), &X509_free),
                        .key = OwnedKey(EVP_EC_gen("P-256"), &EVP_PKEY_free)};
  X509* const x509 = made.certificate.get();
  const std::unique_ptr<BIGNUM, decltype(&BN_free)> serial(BN_new(), &BN_free);
  const bool is_done =
      x509 != nullptr && made.key != nullptr && serial != nullptr &&
      BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
      BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(x509)) != nullptr &&
      X509_set_version(x509, X509_VERSION_3) == 1 &&
      X509_gmtime_adj(X509_getm_notBefore(x509), -kBackdatedSeconds) != nullptr &&
      X509_time_adj_ex(X509_getm_notAfter(x509), days, 0, nullptr) != nullptr &&
      X509_NAME_add_entry_by_NID(X509_get_subject_name(x509), NID_commonName, MBSTRING_UTF8,
                                 reinterpret_cast<const unsigned char*>(common_name.c_str()), -1,
                                 -1, 0) == 1 &&
      X509_set_pubkey(x509, made.key.get()) == 1;
  if (!is_done) {
    return openssl_failure("create the certificate");
  }
  return made;
}

std::string text_in(BIO& memory) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(&memory, &data);
  return {data, static_cast<std::size_t>(size)};
}

base::Result<IssuedCertificate> sign_certificate(const KeyedCertificate& made,
                                                 const KeyedCertificate& issuer,
                                                 const std::vector<Extension>& extensions) {
  X509* const x509 = made.certificate.get();
  if (X509_set_issuer_name(x509, X509_get_subject_name(issuer.certificate.get())) != 1) {
    return openssl_failure("set the issuer");
  }
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer.certificate.get(), x509, nullptr, nullptr, 0);
  for (const auto& [kind, value] : extensions) {
    const std::unique_ptr<X509_EXTENSION, decltype(&X509_EXTENSION_free)> extension(
        X509V3_EXT_nconf_nid(nullptr, &context, kind, value.c_str()), &X509_EXTENSION_free);
    if (extension == nullptr || X509_add_ext(x509, extension.get(), -1) != 1) {
      return openssl_failure(std::string("add ") + OBJ_nid2sn(kind));
    }
  }
  const OwnedBio certificate(BIO_new(BIO_s_mem()), &BIO_free);
  const OwnedBio key(BIO_new(BIO_s_mem()), &BIO_free);
  std::tm end{};
  // Without a digest, OpenSSL chooses the default for the key: SHA-256, or none for Ed25519.
  if (X509_sign(x509, issuer.key.get(), nullptr) <= 0 || certificate == nullptr || key == nullptr ||
      PEM_write_bio_X509(certificate.get(), x509) != 1 ||
      PEM_write_bio_PrivateKey(key.get(), made.key.get(), nullptr, nullptr, 0, nullptr, nullptr) !=
          1 ||
      ASN1_TIME_to_tm(X509_get0_notAfter(x509), &end) != 1) {
    return openssl_failure("sign the certificate");
  }
  std::array<char, 16> date{};
  const std::size_t date_size = std::strftime(date.data(), date.size(), "%F", &end);
  return IssuedCertificate{.pem = {.certificate = text_in(*certificate), .key = text_in(*key)},
                           .expiry = std::string(date.data(), date_size)};
}

}  // namespace

base::Result<IssuedCertificate> create_ca(int days) {
  // During a rotation two CAs are trusted, and some verifiers find an issuer by its name alone.
  std::uint32_t suffix = 0;
  if (RAND_bytes(reinterpret_cast<unsigned char*>(&suffix), sizeof suffix) != 1) {
    return openssl_failure("generate random bytes");
  }
  OSTRAKA_ASSIGN(const KeyedCertificate ca,
                 begin_certificate("Ostraka CA " + std::to_string(suffix), days));
  return sign_certificate(ca, ca,
                          {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                           {NID_key_usage, "critical,keyCertSign,cRLSign"},
                           {NID_subject_key_identifier, "hash"}});
}

base::Result<IssuedCertificate> issue_certificate(const PemPair& ca,
                                                  const CertificateRequest& request) {
  std::vector<Extension> extensions{
      {NID_basic_constraints, "critical,CA:FALSE"},
      {NID_key_usage, "critical,digitalSignature"},
      {NID_ext_key_usage, request.is_node ? "serverAuth,clientAuth" : "clientAuth"},
      {NID_subject_key_identifier, "hash"},
      {NID_authority_key_identifier, "keyid,issuer"}};
  if (request.is_node) {
    OSTRAKA_ASSIGN(std::string names, alternative_names_of(request));
    extensions.emplace_back(NID_subject_alt_name, std::move(names));
  }
  OSTRAKA_ASSIGN(const KeyedCertificate issuer, read_ca(ca));
  OSTRAKA_ASSIGN(const KeyedCertificate made, begin_certificate(request.name, request.days));
  const ASN1_TIME* const ca_end = X509_get0_notAfter(issuer.certificate.get());
  if (ASN1_TIME_compare(X509_get0_notAfter(made.certificate.get()), ca_end) > 0 &&
      X509_set1_notAfter(made.certificate.get(), ca_end) != 1) {
    return openssl_failure("set the expiry");
  }
  return sign_certificate(made, issuer, extensions);
}

}  // namespace ostraka::tls
