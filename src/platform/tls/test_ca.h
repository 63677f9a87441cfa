// A temporary CA for tests, and the certificate files that it issues.
#pragma once

#include "platform/tls/credentials.h"

#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cstdio>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::tls {

struct Order {
  std::string name = "node";
  std::string alternative_names = "DNS:localhost,IP:127.0.0.1";
  std::string purpose = "";  // such as "clientAuth"; empty: any
  long begins_in_seconds = -3600;
  long ends_in_seconds = 3600;
};

class TestCa {
 public:
  // The files are named after the CA, and are created in the test's temporary directory.
  explicit TestCa(const std::string& name)
      : prefix_(::testing::TempDir() + "ostraka-tls-" +
                ::testing::UnitTest::GetInstance()->current_test_info()->name() + "-" + name),
        key_(EVP_EC_gen("P-256"), &EVP_PKEY_free) {
    for (char& letter : prefix_) {
      letter = letter == '/' && &letter >= &prefix_[::testing::TempDir().size()] ? '-' : letter;
    }
    certificate_ = make({.name = name, .ends_in_seconds = 7200}, *key_, true);
    write_certificate(file(), *certificate_);
  }
  ~TestCa() {
    for (const std::string& made : files_) {
      static_cast<void>(std::remove(made.c_str()));
    }
  }
  TestCa(const TestCa&) = delete;
  TestCa& operator=(const TestCa&) = delete;

  [[nodiscard]] std::string file() const { return prefix_ + ".authority"; }
  // Returns the files of a new certificate, of its key, and of this CA.
  [[nodiscard]] Files issue(const Order& order = {}) {
    const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key(EVP_EC_gen("P-256"), &EVP_PKEY_free);
    const std::string stem = prefix_ + "." + order.name;
    write_certificate(stem + ".crt", *make(order, *key, false));
    const Opened out = open(stem + ".key");
    EXPECT_EQ(PEM_write_PrivateKey(out.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr), 1);
    return {.certificate = {.flag = "tls-cert-file", .path = stem + ".crt"},
            .key = {.flag = "tls-key-file", .path = stem + ".key"},
            .ca_certificates = {.flag = "tls-ca-cert-file", .path = file()}};
  }

 private:
  using Certificate = std::unique_ptr<X509, void (*)(X509*)>;
  using Opened = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

  [[nodiscard]] Opened open(const std::string& path) {
    files_.push_back(path);
    Opened out(std::fopen(path.c_str(), "wb"), &std::fclose);
    EXPECT_NE(out, nullptr) << path;
    return out;
  }
  void write_certificate(const std::string& path, X509& certificate) {
    const Opened out = open(path);
    EXPECT_EQ(PEM_write_X509(out.get(), &certificate), 1);
  }
  static void extend(X509& certificate, int kind, const std::string& value) {
    X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, nullptr, kind, value.c_str());
    ASSERT_NE(extension, nullptr) << value;
    X509_add_ext(&certificate, extension, -1);
    X509_EXTENSION_free(extension);
  }
  [[nodiscard]] Certificate make(const Order& order, EVP_PKEY& key, bool is_ca) {
    Certificate made(X509_new(), &X509_free);
    X509_set_version(made.get(), X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(made.get()), ++serial_);
    X509_gmtime_adj(X509_getm_notBefore(made.get()), order.begins_in_seconds);
    X509_gmtime_adj(X509_getm_notAfter(made.get()), order.ends_in_seconds);
    const std::basic_string<unsigned char> name(order.name.begin(), order.name.end());
    X509_NAME_add_entry_by_txt(X509_get_subject_name(made.get()), "CN", MBSTRING_ASC, name.c_str(),
                               -1, -1, 0);
    X509_set_issuer_name(made.get(),
                         X509_get_subject_name(is_ca ? made.get() : certificate_.get()));
    X509_set_pubkey(made.get(), &key);
    if (is_ca) {
      extend(*made, NID_basic_constraints, "critical,CA:TRUE");
    } else if (!order.alternative_names.empty()) {
      extend(*made, NID_subject_alt_name, order.alternative_names);
    }
    if (!order.purpose.empty()) {
      extend(*made, NID_ext_key_usage, order.purpose);
    }
    EXPECT_GT(X509_sign(made.get(), key_.get(), EVP_sha256()), 0);
    return made;
  }

  std::string prefix_;
  std::vector<std::string> files_;
  long serial_ = 0;
  std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key_;
  Certificate certificate_{nullptr, &X509_free};
};

}  // namespace ostraka::tls
