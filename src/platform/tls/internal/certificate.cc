#include "platform/tls/internal/certificate.h"

#include "base/text/hex.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509v3.h>

#include <array>
#include <ctime>
#include <memory>
#include <string_view>

namespace ostraka::tls::internal {
namespace {

// An IP address has 4 or 16 bytes; any other length is invalid.
std::string address_text(const ASN1_OCTET_STRING& bytes) {
  const int length = ASN1_STRING_length(&bytes);
  const int family = length == 4 ? AF_INET : AF_INET6;
  std::array<char, INET6_ADDRSTRLEN> text = {};
  if ((length != 4 && length != 16) ||
      ::inet_ntop(family, ASN1_STRING_get0_data(&bytes), text.data(), text.size()) == nullptr) {
    return {};
  }
  return text.data();
}

}  // namespace

std::vector<std::string> names_of(const X509& certificate) {
  std::vector<std::string> names;
  const std::unique_ptr<GENERAL_NAMES, void (*)(GENERAL_NAMES*)> all(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  for (int i = 0; all != nullptr && i < sk_GENERAL_NAME_num(all.get()); ++i) {
    const GENERAL_NAME& name = *sk_GENERAL_NAME_value(all.get(), i);
    std::string text;
    if (name.type == GEN_DNS) {
      const ASN1_STRING* const bytes = name.d.dNSName;
      const void* const data = ASN1_STRING_get0_data(bytes);
      text.assign(static_cast<const char*>(data),
                  static_cast<std::size_t>(ASN1_STRING_length(bytes)));
    } else if (name.type == GEN_IPADD) {
      text = address_text(*name.d.iPAddress);
    }
    if (!text.empty()) {
      names.push_back(std::move(text));
    }
  }
  return names;
}

std::string common_name_of(const X509& certificate) {
  const X509_NAME* const subject = X509_get_subject_name(&certificate);
  for (int i = X509_NAME_entry_count(subject) - 1; i >= 0; --i) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(subject, i);
    if (OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry)) != NID_commonName) {
      continue;
    }
    unsigned char* text = nullptr;
    const int length = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
    // The length counts, so that "root\0x" does not become "root".
    std::string name = length > 0 ? std::string(text, text + length) : std::string();
    OPENSSL_free(text);
    return name;
  }
  return {};
}

std::string fingerprint_of(const X509* certificate) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest = {};
  unsigned length = 0;
  if (certificate == nullptr ||
      X509_digest(certificate, EVP_sha256(), digest.data(), &length) != 1) {
    return {};
  }
  return base::to_hex(std::string(digest.begin(), digest.begin() + length));
}

base::WallTime time_of(const ASN1_TIME& time) {
  std::tm parts = {};
  ASN1_TIME_to_tm(&time, &parts);
  return base::WallTime::from_milliseconds(std::int64_t{::timegm(&parts)} * 1000);
}

std::string take_openssl_error() {
  const unsigned long code = ERR_get_error();
  ERR_clear_error();
  const char* const reason = code == 0 ? nullptr : ERR_reason_error_string(code);
  return reason == nullptr ? "no reason given" : reason;
}

}  // namespace ostraka::tls::internal
