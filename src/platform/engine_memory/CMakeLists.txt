ostraka_module(
  NAME platform/engine_memory
  LAYER 2
  SOURCES engine_memory.cc internal/cache.cc internal/iterator.cc internal/recovery.cc
          internal/state.cc internal/table.cc internal/versioned_map.cc
  HEADERS engine_memory.h
  INTERNAL_HEADERS internal/batch.h internal/cache.h internal/engine.h internal/recovery.h
                   internal/state.h internal/table.h internal/versioned_map.h
  DEPS base model port platform/engine_write platform/engine_fetch)
