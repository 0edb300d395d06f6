set(javascript_client ${PROJECT_SOURCE_DIR}/client/javascript/kahuna.js)
add_test(NAME client_javascript COMMAND ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/client_test.mjs ${javascript_client})
add_test(NAME client_javascript_subjects
  COMMAND ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/subjects_test.mjs ${javascript_client} ${PROJECT_BINARY_DIR}/bin)
set_tests_properties(client_javascript client_javascript_subjects PROPERTIES LABELS system TIMEOUT 300 COST 300 PROCESSORS 2)
