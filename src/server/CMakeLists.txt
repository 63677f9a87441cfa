ostraka_module(
  NAME server
  LAYER 5b
  SOURCES
    config_file.cc
    flags.cc
    internal/encryption.cc
    internal/exposure.cc
    internal/linux_process.cc
    internal/memory_limit.cc
    internal/service_manager.cc
    internal/stderr_log.cc
    recover.cc
    internal/stop_limit.cc
    run.cc
    secrets.cc
    tls_settings.cc
  HEADERS
    flags.h
    recover.h
    run.h
    secrets.h
  INTERNAL_HEADERS
    internal/encryption.h
    internal/exposure.h
    internal/linux_process.h
    internal/memory_limit.h
    internal/service_manager.h
    internal/stderr_log.h
    internal/stop_limit.h
  DEPS base model port net tls file engine_rocksdb gateway/auth gateway/resp cluster node script
       protocol/engines
  EXTERNAL fmt::fmt spdlog::spdlog tomlplusplus::tomlplusplus
  TESTS exposure_test.cc flags_test.cc lanes_test.cc memory_limit_test.cc secrets_test.cc
  FUZZ config_fuzz.cc)
