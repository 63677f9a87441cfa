# Tests of the laboratory's viewer and of the web console, in Node.js and in Chromium. A missing
# tool is reported as "skipped: reason"; scripts/install-deps --test installs it.
if(BUILD_TESTING)
  foreach(part logic story modules)
    add_test(NAME viewer.${part} COMMAND sh run.sh ${part}_test.mjs
             WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(viewer.${part} PROPERTIES LABELS unit SKIP_RETURN_CODE 77)
  endforeach()
endif()

if(NOT TARGET ostraka OR NOT BUILD_TESTING OR OSTRAKA_FUZZ OR OSTRAKA_SANITIZE)
  message(STATUS "browser tests are not registered: they need the program ostraka, no sanitizer")
  return()
endif()
foreach(name IN ITEMS
    load start play step drop link history faults keyboard hover wrong mistakes file open
    simulation simulation_file drag long export tour narrow motion opening verdicts outcomes shards
    folds cells pictures site overlaps_narrow overlaps_wide overlaps_large)
  add_test(NAME browser.${name}
           COMMAND sh run.sh browser_test.mjs ${name}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(
    browser.${name}
    PROPERTIES LABELS browser
               SKIP_RETURN_CODE 77
               TIMEOUT 600
               ENVIRONMENT "OSTRAKA_BINARY=$<TARGET_FILE:ostraka>")
endforeach()
# The default run keeps the viewer's basic functions.
foreach(name IN ITEMS
    drag long export tour narrow motion opening verdicts outcomes shards folds cells pictures site
    overlaps_narrow overlaps_wide overlaps_large wrong mistakes)
  ostraka_full_only(browser.${name})
endforeach()
foreach(name IN ITEMS cluster keys monitoring open replication roles scale)
  add_test(NAME browser.console_${name}
           COMMAND sh run.sh console_test.mjs ${name}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(
    browser.console_${name}
    PROPERTIES LABELS browser
               SKIP_RETURN_CODE 77
               TIMEOUT 600
               ENVIRONMENT "OSTRAKA_BINARY=$<TARGET_FILE:ostraka>")
endforeach()
ostraka_full_only(browser.console_replication)
