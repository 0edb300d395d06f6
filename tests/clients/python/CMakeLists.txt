add_test(NAME client_python COMMAND ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/bin)
set_tests_properties(client_python PROPERTIES LABELS system TIMEOUT 600 COST 300 PROCESSORS 2)
