# The limits of a node, as its callers see them (README.md).
find_package(Python3 3.9 COMPONENTS Interpreter)
if(NOT Python3_FOUND)
  return()
endif()

# limits_test(NAME FILE ARGUMENT…)
function(limits_test name file)
  client_test(${name} long 800 sh -c [[KAHUNA_BIN=${KAHUNA_BIN:-$0} exec "$@"]] ${PROJECT_BINARY_DIR}/bin
    ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${ARGN})
  add_dependencies(${name} kahuna-bench)
endfunction()

limits_test(limits_of_size table_test.py Page Size)
limits_test(limits_of_nesting_and_rate table_test.py Nesting Rate)
limits_test(limits_of_cold_values cold_values_test.py OneNode Pressure)
limits_test(limits_of_cold_values_five_nodes cold_values_test.py FiveNodes)
limits_test(limits_conduct conduct_test.py)
limits_test(limits_of_large_etcd large_etcd_test.py)
limits_test(limits_slow_link slow_link_test.py)
limits_test(limits_threads threads_test.py)
set_property(TEST limits_threads APPEND PROPERTY LABELS threads)
