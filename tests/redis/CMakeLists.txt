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
  client_test(${name} long 400 2 sh -c [[KAHUNA_BIN=${KAHUNA_BIN:-$0} exec "$@"]] ${PROJECT_BINARY_DIR}/bin
    ${REDIS_TESTS_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${ARGN})
endfunction()

redis_test(redis_same_replies same_replies.py)
redis_test(redis_differences differences.py)
redis_test(redis_port port_test.py Connections Keys Secured Options)
redis_test(redis_three_nodes port_test.py ThreeNodes)
redis_test(redis_lost_answers faults_test.py Unknown)
# Only debug builds have planted bugs, so this test always runs this build's programs.
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  redis_test(redis_planted faults_test.py Planted)
  set_property(TEST redis_planted APPEND PROPERTY ENVIRONMENT KAHUNA_BIN=${PROJECT_BINARY_DIR}/bin)
  add_dependencies(redis_planted redis_check)
endif()
redis_test(redis_faults faults_test.py Faults)

foreach(name redis_lost_answers redis_faults)
  add_dependencies(${name} redis_check)
  set_tests_properties(${name} PROPERTIES ENVIRONMENT KAHUNA_REDIS_CHECK=${PROJECT_BINARY_DIR}/tests/redis_check)
endforeach()
# These require that no leader changes, and that a failover ends within the node's retries.
set_tests_properties(redis_three_nodes redis_faults PROPERTIES RUN_SERIAL TRUE)
