ostraka_module(
  NAME platform/encryption
  LAYER 2
  SOURCES
    backup_locations.cc
    directory.cc
    encrypted_store.cc
    internal/authenticated_file.cc
    internal/ciphers.cc
    internal/encrypted_file_system.cc
    internal/file_header.cc
    internal/sector_file.cc
    internal/stream_file.cc
    internal/wrapped_keys.cc
    key_file.cc
    keyring.cc
    master_keys.cc
    store_keyring.cc
  HEADERS
    backup_locations.h
    directory.h
    encrypted_store.h
    key_file.h
    keyring.h
    keys.h
    master_keys.h
    store_keyring.h
  INTERNAL_HEADERS
    internal/ciphers.h
    internal/encrypted_file_system.h
    internal/file_header.h
    internal/files.h
    internal/wrapped_keys.h
  DEPS base port
  EXTERNAL fmt::fmt OpenSSL::Crypto
  TESTS directory_test.cc encrypted_store_test.cc files_test.cc test_keys.h
  TEST_DEPS platform/sim_ports
  TEST_DATA testdata
  FUZZ encryption_fuzz.cc)
