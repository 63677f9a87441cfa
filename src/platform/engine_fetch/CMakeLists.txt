ostraka_module(
  NAME platform/engine_fetch
  LAYER 2
  SOURCES pooled_cache.cc
  HEADERS pooled_cache.h
  DEPS base model port)
