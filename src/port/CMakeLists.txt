ostraka_module(
  NAME port
  LAYER 1a
  SOURCES cold_read.cc executor.cc file_system.cc object_store.cc task/task_group.cc task/wait.cc
  HEADERS address.h cold_read.h engine.h engine_cache.h executor.h file_ciphers.h file_reader.h
    chunk_store_keys.h
    file_system.h http2.h interpreter.h log_store.h network.h object_store.h reactor_group.h
    script.h secrets.h task/callback_guard.h task/combine.h task/task.h task/task_group.h
    task/wait.h
  INTERNAL_HEADERS durable_write_contract.h file_system_contract.h
  DEPS base model protocol/core
  TESTS task/task_test.cc
  TEST_DEPS platform/sim_ports)
