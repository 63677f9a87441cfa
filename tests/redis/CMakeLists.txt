# Black-box tests of the Redis front end. differential.py needs a running node: see its --server.
find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)

add_test(NAME redis.command_docs COMMAND ${Python3_EXECUTABLE} tests/redis/command_docs.py --check
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(redis.command_docs PROPERTIES LABELS style)

if(TARGET ostraka)
  add_test(NAME redis.differential
           COMMAND ${Python3_EXECUTABLE} tests/redis/differential.py --server $<TARGET_FILE:ostraka>
                   --count 60 --covers keys
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.stream_differential
           COMMAND ${Python3_EXECUTABLE} tests/redis/stream_differential.py
                   --server $<TARGET_FILE:ostraka> --count 60 --length 100 --covers streams
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.string_differential
           COMMAND ${Python3_EXECUTABLE} tests/redis/string_differential.py
                   --server $<TARGET_FILE:ostraka> --count 20 --length 80
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.event_differential
           COMMAND ${Python3_EXECUTABLE} tests/redis/event_differential.py
                   --server $<TARGET_FILE:ostraka> --count 60
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.shard_differential
           COMMAND ${Python3_EXECUTABLE} tests/redis/shard_differential.py
                   --server $<TARGET_FILE:ostraka>
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.script_differential
           COMMAND ${Python3_EXECUTABLE} tests/redis/script_differential.py
                   --server $<TARGET_FILE:ostraka>
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.field_differential
           COMMAND ${Python3_EXECUTABLE} tests/redis/field_differential.py
                   --server $<TARGET_FILE:ostraka>
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.command_table
           COMMAND ${Python3_EXECUTABLE} tests/redis/command_table.py --server $<TARGET_FILE:ostraka>
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.waiting
           COMMAND ${Python3_EXECUTABLE} tests/redis/waiting.py --server $<TARGET_FILE:ostraka>
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.channels
           COMMAND ${Python3_EXECUTABLE} tests/redis/channels.py --server $<TARGET_FILE:ostraka>
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME redis.dumps
           COMMAND ${Python3_EXECUTABLE} tests/redis/dumps.py --server $<TARGET_FILE:ostraka>
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(redis.differential redis.stream_differential redis.event_differential
                       redis.script_differential redis.field_differential redis.waiting redis.dumps
                       redis.command_table redis.channels redis.shard_differential
                       redis.string_differential
                       PROPERTIES LABELS net SKIP_RETURN_CODE 77 TIMEOUT 900)
endif()
if(TARGET ostraka AND NOT OSTRAKA_SANITIZE)
  # These tests run clusters, with the harness of the process tests.
  add_test(NAME process.transfer COMMAND ${Python3_EXECUTABLE} transfer.py
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  add_test(NAME process.follow_transfer COMMAND ${Python3_EXECUTABLE} follow_transfer.py
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  add_test(NAME process.rdb_stream COMMAND ${Python3_EXECUTABLE} rdb_stream.py
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  foreach(way own redis)
    add_test(NAME process.field_transfer_${way} COMMAND ${Python3_EXECUTABLE} field_transfer.py ${way}
             WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  endforeach()
  foreach(test aof_transfer cluster_transfer export_transfer lost_contact_transfer replicaof)
    add_test(NAME process.${test} COMMAND ${Python3_EXECUTABLE} ${test}.py
             WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  endforeach()
  set_tests_properties(
    process.transfer process.rdb_stream process.field_transfer_own process.field_transfer_redis
    process.follow_transfer process.aof_transfer process.cluster_transfer process.export_transfer
    process.lost_contact_transfer process.replicaof
    PROPERTIES LABELS process
               SKIP_RETURN_CODE 77
               TIMEOUT 600
               ENVIRONMENT "OSTRAKA_BINARY=$<TARGET_FILE:ostraka>;PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/process")
  ostraka_full_only(process.rdb_stream process.field_transfer_own)
endif()
