ostraka_module(
  NAME platform/object_store
  LAYER 2
  SOURCES
    files/object_files.cc
    files/read_ahead.cc
    files/writer_lock.cc
    folder_store.cc
    probe.cc
    s3/credentials/cache.cc
    s3/credentials/shell_command.cc
    s3/credentials/sources.cc
    s3/curl_client.cc
    s3/environment.cc
    s3/requester.cc
    s3/s3_store.cc
    s3/settings.cc
    s3/signature.cc
    s3/xml.cc
  HEADERS
    files/object_files.h
    folder_store.h
    probe.h
    s3/credentials/cache.h
    s3/credentials/shell_command.h
    s3/credentials/sources.h
    s3/environment.h
    s3/http.h
    s3/requester.h
    s3/s3_store.h
    s3/settings.h
    s3/signature.h
    s3/xml.h
  INTERNAL_HEADERS files/read_ahead.h files/writer_lock.h
  DEPS base port codec platform/process
  EXTERNAL fmt::fmt OpenSSL::Crypto pugixml::pugixml curl::headers nlohmann_json::nlohmann_json
  TESTS
    files/object_files_test.cc
    probe_test.cc
    s3/credentials/cache_test.cc
    s3/credentials/sources_test.cc
    s3/s3_store_test.cc
    s3/scripted_test.h
    s3/settings_test.cc
  TEST_DEPS platform/sim_ports
  TEST_DATA testdata
  FUZZ s3/s3_fuzz.cc)
