ostraka_module(
  NAME protocol/testing
  LAYER 1b
  SOURCES cluster.cc cluster_directory.cc cluster_io.cc conformance.cc hostile_run.cc
          random_run.cc schedule_run.cc script.cc fuzz_target.cc
  HEADERS cluster.h conformance.h conformance_stage.h
          engine_checks.h hostile_run.h random_run.h schedule_run.h
          script.h fuzz_target.h
  DEPS base model protocol/core
  EXTERNAL fmt::fmt)
