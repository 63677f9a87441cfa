ostraka_module(
  NAME cli/chunk_store
  LAYER 5b
  SOURCES chunk_store.cc connections.cc
  HEADERS chunk_store.h
  INTERNAL_HEADERS connections.h scripts.h
  DEPS base port cli/client
  EXTERNAL fmt::fmt)
