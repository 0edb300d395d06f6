add_test(NAME client_javascript COMMAND ${in_node} ${CMAKE_CURRENT_SOURCE_DIR}/client_test.mjs ${PROJECT_SOURCE_DIR}/client/javascript/kahuna.js)
set_tests_properties(client_javascript PROPERTIES LABELS system TIMEOUT 300 COST 300 PROCESSORS 2)
