set(javascript_client ${PROJECT_SOURCE_DIR}/client/javascript/kahuna.js)
client_test(client_javascript system 600 ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/client_test.mjs ${javascript_client})
client_test(client_javascript_long long 600 ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/client_test.mjs ${javascript_client} long)
client_test(client_javascript_subjects long 600
  ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/subjects_test.mjs ${javascript_client} ${PROJECT_BINARY_DIR}/bin SOURCES subjects/*.mjs)
