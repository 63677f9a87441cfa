# The pages are compiled into the program, so every file of web/console is listed here.
set(files
    index.html
    console.css
    icon.svg
    actions.js
    activity.js
    api.js
    backups.js
    charts.js
    command_help.js
    completion.js
    dom.js
    findings.js
    format.js
    history.js
    key_edits.js
    key_scan.js
    key_tree.js
    key_types.js
    key_value.js
    keys.js
    keyspaces.js
    main.js
    node_details.js
    nodes.js
    overview.js
    permissions.js
    prompt.js
    replication.js
    resp.js
    shards.js
    state.js
    usage.js
    value_text.js)
list(TRANSFORM files PREPEND ${CMAKE_SOURCE_DIR}/web/console/)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/console_assets.cc)
add_custom_command(
  OUTPUT ${generated}
  COMMAND ${CMAKE_COMMAND} "-DFILES=${files}" -DOUTPUT=${generated} -P
          ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${files} embed.cmake
  VERBATIM)

ostraka_module(
  NAME cluster/web_console
  LAYER 5a
  SOURCES
    command_request.cc
    directory_views.cc
    events.cc
    origin_policy.cc
    pages.cc
    redis_bridge.cc
    routes.cc
  HEADERS
    backup_runner.h
    routes.h
  INTERNAL_HEADERS
    command_request.h
    directory_views.h
    events.h
    origin_policy.h
    pages.h
    redis_bridge.h
  DEPS base model port codec gateway/http gateway/resp cluster cluster/admin
  EXTERNAL fmt::fmt nlohmann_json::nlohmann_json
  TESTS
    requests_test.cc
  TEST_DEPS platform/sim_ports
  FUZZ console_request_fuzz.cc)
target_sources(ostraka_cluster_web_console PRIVATE ${generated})
