set(run ${in_python} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/bin)
# These cases do not depend on the machine's speed. They take a moment, so the long run does not leave them out.
set(cases a_key wrong_types a_condition_of_none numbers_lists_commands a_transaction the_keys_of_etcd_clients)
list(TRANSFORM cases PREPEND client_test.Operations.test_)
client_test(client_python system 600 ${run} ${cases} script_test.Scripts script_test.Operations)
client_test(client_python_long long 1200 ${run} SOURCES *.py)
