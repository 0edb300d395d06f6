kahuna_test(unit_node
  SOURCES
    ${CMAKE_CURRENT_SOURCE_DIR}/node/accepted_channel_test.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/node/audit_log_test.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/node/disk_watch_test.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/node/http_access_test.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/node/http_places_test.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/node/node_settings_test.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/node/prometheus_metrics_test.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/node/security_watch_test.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/node/stopped_node_test.cpp
    ${CMAKE_CURRENT_SOURCE_DIR}/node/web_channel_test.cpp
    ${CMAKE_SOURCE_DIR}/tests/support/process.cpp
  DEPENDS node LABELS unit)
target_compile_definitions(unit_node PRIVATE KAHUNA_BIN_DIR="${CMAKE_BINARY_DIR}/bin")
