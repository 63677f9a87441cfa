# Rules for `cmake --install` and the Debian package (`cpack`, run by scripts/package). The systemd
# units contain CMAKE_INSTALL_PREFIX, so set it at configure time.

include(GNUInstallDirs)
set(units lib/systemd/system)

install(TARGETS ostraka RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
# Not on PATH, because `ostraka` runs it.
install(TARGETS ostraka-lab RUNTIME DESTINATION libexec/ostraka)

file(READ packaging/systemd/common.conf OSTRAKA_UNIT_COMMON)
foreach(unit IN ITEMS ostraka.service ostraka@.service)
  configure_file(packaging/systemd/${unit}.in ${CMAKE_BINARY_DIR}/packaging/${unit} @ONLY)
  install(FILES ${CMAKE_BINARY_DIR}/packaging/${unit} DESTINATION ${units})
endforeach()
install(FILES packaging/ostraka.toml DESTINATION ${CMAKE_INSTALL_FULL_SYSCONFDIR}/ostraka)
install(FILES packaging/completion/ostraka.bash RENAME ostraka
        DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES packaging/completion/_ostraka
        DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)
install(FILES packaging/grafana/ostraka.json DESTINATION ${CMAKE_INSTALL_DATADIR}/ostraka/grafana)
install(FILES packaging/prometheus/alerts.yml
        DESTINATION ${CMAKE_INSTALL_DATADIR}/ostraka/prometheus)
install(FILES README.md DESTINATION ${CMAKE_INSTALL_DOCDIR})

# Generates the manual pages from the programs' flags at install time.
install(
  CODE "
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/packaging/man)
  execute_process(
    COMMAND $<TARGET_FILE:ostraka-lab> manual --all ${CMAKE_BINARY_DIR}/packaging/man
    COMMAND_ERROR_IS_FATAL ANY)
  execute_process(
    COMMAND ${CMAKE_SOURCE_DIR}/packaging/notices.sh ${CMAKE_SOURCE_DIR}/LICENSE
    OUTPUT_FILE ${CMAKE_BINARY_DIR}/packaging/copyright COMMAND_ERROR_IS_FATAL ANY)")
install(DIRECTORY ${CMAKE_BINARY_DIR}/packaging/man/ DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${CMAKE_BINARY_DIR}/packaging/copyright DESTINATION ${CMAKE_INSTALL_DOCDIR})

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME ostraka)
set(CPACK_PACKAGE_CONTACT "The Ostraka authors <ostraka@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "distributed key-value database behind the Redis protocol")
set(CPACK_PACKAGE_DESCRIPTION
    "Ostraka is a sharded, transactional key-value database. Each keyspace chooses\n"
    "its replication: consensus (the default), primary-backup, chain or leaderless.\n"
    "Any node accepts any command.")
string(CONCAT CPACK_PACKAGE_DESCRIPTION ${CPACK_PACKAGE_DESCRIPTION})
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR}/packages)
set(CPACK_PACKAGING_INSTALL_PREFIX ${CMAKE_INSTALL_PREFIX})
set(CPACK_SET_DESTDIR ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "passwd, libcurl4 | libcurl4t64, ca-certificates")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA
    ${CMAKE_SOURCE_DIR}/packaging/debian/postinst ${CMAKE_SOURCE_DIR}/packaging/debian/prerm
    ${CMAKE_SOURCE_DIR}/packaging/debian/postrm ${CMAKE_SOURCE_DIR}/packaging/debian/conffiles)
include(CPack)
