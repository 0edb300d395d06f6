# The Redis port, as its clients see it (README.md).
add_executable(redis_check check_history.cpp)
target_link_libraries(redis_check PRIVATE kahuna_options nlohmann_json)
set_target_properties(redis_check PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)

# Debian's Python has Debian's redis-py.
find_program(REDIS_TESTS_PYTHON python3 HINTS /usr/bin)
if(NOT REDIS_TESTS_PYTHON OR NOT COMMAND client_test)
  return()
endif()

# redis_test(NAME FILE ARGUMENT…)
function(redis_test name file)
  client_test(${name} long 800 sh -c [[KAHUNA_BIN=${KAHUNA_BIN:-$0} exec "$@"]] ${PROJECT_BINARY_DIR}/bin
    ${REDIS_TESTS_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${ARGN})
endfunction()

redis_test(redis_cache cache_test.py)
redis_test(redis_differences differences.py)
redis_test(redis_history history_test.py)
redis_test(redis_options port_test.py Options)
redis_test(redis_parts parts_test.py Parts Users)
redis_test(redis_full_disk parts_test.py FullDisk)
redis_test(redis_balancer libraries_test.py BehindBalancer SecuredBalancer)
redis_test(redis_stranded faults_test.py Stranded)
redis_test(redis_tools tools_test.py)
redis_test(redis_lost_answers faults_test.py Unknown Planted)
redis_test(redis_lost_answers_five_nodes faults_test.py Unknown)
foreach(shape "" _five_nodes)
  redis_test(redis_same_replies${shape} same_replies.py)
  redis_test(redis_port${shape} port_test.py Connections Keys Secured)
  redis_test(redis_cluster${shape} port_test.py SeveralNodes)
  redis_test(redis_faults${shape} faults_test.py Faults)

  foreach(name redis_lost_answers${shape} redis_faults${shape})
    add_dependencies(${name} redis_check)
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT KAHUNA_REDIS_CHECK=${PROJECT_BINARY_DIR}/tests/redis_check)
  endforeach()
endforeach()
