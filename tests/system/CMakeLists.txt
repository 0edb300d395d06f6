# Tests with real clusters on loopback.
add_library(kahuna_system_support STATIC
  ${CMAKE_SOURCE_DIR}/tests/support/loads/append_load.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/cluster/certificates.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/cluster/cluster_fixture.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/callers/curl.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/callers/https.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/cluster/metrics_page.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/cluster/network_lab.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/cluster/partition_probe.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/cluster/powered_disk.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/preload/preload.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/process.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/loads/recorded_load.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/loads/reference_model.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/loads/register_load.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/cluster/small_disk.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/socket.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/terminal.cpp
  ${CMAKE_SOURCE_DIR}/tests/support/callers/wire_client.cpp)
target_link_libraries(kahuna_system_support PUBLIC kahuna_checkers kahuna_client kahuna_connection kahuna_core_replica nlohmann_json)
kahuna_precompile(kahuna_system_support client)
target_compile_definitions(kahuna_system_support PUBLIC
  KAHUNA_BIN_DIR="${CMAKE_BINARY_DIR}/bin"
  KAHUNA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
if(KAHUNA_UNITY STREQUAL "ALL")
  kahuna_unite(kahuna_system_support)
endif()

# Nodes preload these, so they are built without our code and sanitizers.
foreach(name changed_clock failing_network failing_sync slow_reads)
  add_library(kahuna_${name} MODULE ${CMAKE_SOURCE_DIR}/tests/support/preload/${name}.cpp)
  target_include_directories(kahuna_${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_compile_options(kahuna_${name} PRIVATE -Wall -Wextra)
  target_link_libraries(kahuna_${name} PRIVATE ${CMAKE_DL_LIBS})
endforeach()

# Without libfuse, system_power_cut is skipped.
find_path(FUSE_INCLUDE_DIR fuse.h PATH_SUFFIXES fuse3)
find_library(FUSE_LIBRARY fuse3)
if(FUSE_INCLUDE_DIR AND FUSE_LIBRARY)
  add_executable(volatile_cache ${CMAKE_SOURCE_DIR}/tests/support/cluster/volatile_cache.cpp)
  target_include_directories(volatile_cache SYSTEM PRIVATE ${FUSE_INCLUDE_DIR})
  target_link_libraries(volatile_cache PRIVATE kahuna_core_base ${FUSE_LIBRARY})
  set_target_properties(volatile_cache PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
else()
  add_custom_target(volatile_cache)
endif()

# A CTest entry for some cases of a suite, and the target of the same name that builds what it runs.
function(system_entry entry suite timeout label)
  string(REGEX REPLACE "^system_" "" name ${suite})
  file(GLOB source */${name}_test.cpp)
  kahuna_test_entry(${entry} ${timeout} ${label} PROGRAM ${suite} SOURCES ${source} ARGUMENTS ${ARGN})
  if(NOT entry STREQUAL suite)
    add_custom_target(${entry})
    add_dependencies(${entry} ${suite})
  endif()
endfunction()

# system_test(NAME TIMEOUT …): the suite system_NAME of the file NAME_test.cpp. It has the label `long`, unless one of the first two is given.
#
#   DEFAULT CASES         These cases, or ALL, have the label `system`, and the others are system_NAME_long.
#   DEFAULT_EXCEPT CASES  All cases but these have the label `system`.
#   UPGRADES              Cases whose names contain "previous release" are system_NAME_previous, with the label `upgrade`.
#   SOURCES, LINK, DEFINITIONS, PRELOAD, RUNS  What it needs; RUNS names programs other than the node and the shell.
#
# CASES are parts of names, separated by |. With KAHUNA_UNITY=ALL each suite is a link to one of two programs, system_tests and
# long_tests, which run the suite that they are called by (test_main.cpp).
function(system_test name timeout)
  cmake_parse_arguments(arg "UPGRADES" "DEFAULT;DEFAULT_EXCEPT;PRELOAD" "SOURCES;LINK;DEFINITIONS;RUNS" ${ARGN})
  set(suite system_${name})
  file(GLOB source */${name}_test.cpp)
  if(arg_PRELOAD)
    string(TOUPPER KAHUNA_${arg_PRELOAD} macro)
    list(APPEND arg_DEFINITIONS ${macro}="$<TARGET_FILE:kahuna_${arg_PRELOAD}>")
    list(APPEND arg_RUNS kahuna_${arg_PRELOAD})
  endif()

  if(KAHUNA_UNITY STREQUAL "ALL")
    set(program long_tests)
    if(arg_DEFAULT OR arg_DEFAULT_EXCEPT)
      set(program system_tests)
    endif()
    set_property(DIRECTORY APPEND PROPERTY ${program}_sources ${source} ${arg_SOURCES})
    set_property(DIRECTORY APPEND PROPERTY ${program}_libraries ${arg_LINK})
    set_property(DIRECTORY APPEND PROPERTY ${program}_definitions ${arg_DEFINITIONS})
    add_custom_target(${suite})
    add_dependencies(${suite} ${program})
    file(CREATE_LINK ${program} ${CMAKE_BINARY_DIR}/tests/${suite} SYMBOLIC)
  else()
    kahuna_test_program(${suite} SOURCES ${source} ${arg_SOURCES} DEPENDS system_support LINK ${arg_LINK} PRECOMPILE client_test)
    target_compile_definitions(${suite} PRIVATE ${arg_DEFINITIONS})
  endif()
  add_dependencies(${suite} kahuna-node kahuna-cli ${arg_RUNS})

  # A filter that matches nothing would pass.
  string(REPLACE "|" ";" cases "${arg_DEFAULT}|${arg_DEFAULT_EXCEPT}")
  list(REMOVE_ITEM cases ALL)
  if(arg_UPGRADES)
    list(APPEND cases "previous release")
  endif()
  foreach(case ${cases})
    file(STRINGS ${source} found REGEX "^CAF_TEST\\(.*${case}")
    if(NOT found)
      message(FATAL_ERROR "${source} has no case '${case}'; correct its line in tests/system/CMakeLists.txt")
    endif()
  endforeach()

  if(arg_DEFAULT STREQUAL "ALL")
    system_entry(${suite} ${suite} ${timeout} system)
  elseif(arg_DEFAULT)
    system_entry(${suite} ${suite} ${timeout} system -t "${arg_DEFAULT}")
    system_entry(${suite}_long ${suite} ${timeout} long -T "${arg_DEFAULT}")
  elseif(arg_DEFAULT_EXCEPT)
    system_entry(${suite} ${suite} ${timeout} system -T "${arg_DEFAULT_EXCEPT}")
    system_entry(${suite}_long ${suite} ${timeout} long -t "${arg_DEFAULT_EXCEPT}")
  elseif(arg_UPGRADES)
    system_entry(${suite} ${suite} ${timeout} long -T "previous release")
    system_entry(${suite}_previous ${suite} ${timeout} upgrade -t "previous release")
  else()
    system_entry(${suite} ${suite} ${timeout} long)
  endif()
endfunction()

# These suites have cases in the default run.
system_test(session 60 DEFAULT "the same session gives|what one node was told")
system_test(backup 300 DEFAULT "undo restores keys|a lost cluster comes back|a cluster that is formed again")
system_test(contract_table 120 DEFAULT ALL)
system_test(client_closing 120 DEFAULT ALL)
system_test(fixture 60 DEFAULT ALL)
system_test(http_api 120 SOURCES ${CMAKE_SOURCE_DIR}/tests/support/callers/web_caller.cpp LINK kahuna_ports_api kahuna_ports_original
  DEFAULT "of the original Kahuna|conditional requests|a repeated write|lists can be read|a watch continues|history is read")
system_test(http_retries 120 DEFAULT "a transaction in one request is applied once")
system_test(original 120 LINK kahuna_json DEFAULT "a transaction holds its locks")
system_test(http_scripts 120 LINK kahuna_json DEFAULT "each outcome of a script|a transaction that reads too much")
system_test(shell_scripts 120 DEFAULT ALL)
system_test(etcd 120 LINK kahuna_core_etcd kahuna_json DEFAULT "every node answers by JSON")
system_test(transaction_anomaly 120
  DEFAULT_EXCEPT "a deadlock ends at once|what runs past its deadline|a commit with writes is all")
system_test(one_request 240 DEFAULT_EXCEPT "long scripts change no leader|while leaders are killed"
  SOURCES ${CMAKE_SOURCE_DIR}/tests/support/scripts/random_script.cpp ${CMAKE_SOURCE_DIR}/tests/support/scripts/script_model.cpp)
system_test(security_rights 120 LINK kahuna_json DEFAULT "each client can do exactly")

# These are for the long run only.
system_test(shell 180)
system_test(shell_data 120 LINK kahuna_shell)
system_test(standby 240)
system_test(shell_terminal 120)
system_test(contract_product 120)
system_test(differential 240)
system_test(bucket 180)
system_test(expiry 240)
system_test(history_setting 180)
system_test(limits 120)
# Beside other tests, a slow machine can take longer than an election timeout for one of its largest values.
set_tests_properties(system_limits PROPERTIES RUN_SERIAL ON)
system_test(startup 120)
system_test(failover 120)
system_test(sequence 120)
system_test(watch 180)
system_test(coordination 240)
system_test(rolling_restart 120)
system_test(http_rules 120)
system_test(service 60 LINK kahuna_node)
system_test(upgrade 480 UPGRADES)
system_test(membership 180)
system_test(five_nodes 240 LINK kahuna_json)
system_test(shared_log 60 LINK kahuna_backup)
system_test(leader_placement 240)
system_test(bad_addresses 90 LINK kahuna_persistence)
system_test(disks_in_turn 120)
system_test(moved_members 240)
system_test(snapshot 180)
system_test(whole_logs 120)
system_test(crash 120)
system_test(pause 120)
system_test(quorum_loss 90 LINK kahuna_backup)
system_test(partial_quorum 120)
system_test(hostile_input 180)
system_test(idle 60)
system_test(metrics 120)
system_test(monitoring 60)
system_test(transaction_faults 300)
system_test(transaction_fault_points 180)
system_test(transaction_shell 120)
system_test(links 180)
system_test(full_disk 180)
system_test(short_history 400)
system_test(disk_faults 240 PRELOAD failing_sync)
system_test(disk_hang 120 PRELOAD failing_sync)
system_test(slow_reads 120 PRELOAD slow_reads)
system_test(failed_reads 240 PRELOAD slow_reads)
system_test(power_cut 240 PRELOAD failing_sync RUNS volatile_cache)
system_test(clock 120 PRELOAD changed_clock)
system_test(connections 180 PRELOAD failing_network)
system_entry(system_connection_threads system_connections 180 long)
set_property(TEST system_connection_threads APPEND PROPERTY ENVIRONMENT KAHUNA_TEST_THREADS=8)
system_test(http_port 120 PRELOAD failing_network LINK kahuna_node)
system_test(server 60 LINK kahuna_ports_common)
system_test(signals 90)
system_test(damaged_files 300 LINK kahuna_persistence)
system_test(flipped_bits 120)
system_test(automatic_rejoin 180)
system_test(integrity 240 LINK kahuna_persistence)
system_test(bounded_disk 700)
system_test(benchmark_history 120 RUNS kahuna-bench)
system_test(security_certificates 120)
system_test(security_refusals 120 RUNS kahuna-bench)
system_test(security_revocation 120)
system_test(security_logins 120)
system_test(audit_log 60)
system_test(security_upgrade 120 UPGRADES)
system_test(security_many 90)
system_test(client_library 240 RUNS examples
  DEFINITIONS KAHUNA_CMAKE="${CMAKE_COMMAND}" KAHUNA_CXX="${CMAKE_CXX_COMPILER}"
    # A program needs the same standard library as the client library, and the same sanitizer.
    KAHUNA_EXTERNAL_FLAGS="${CMAKE_CXX_FLAGS} ${kahuna_sanitizer_flag}")
system_test(guarantees 300)

# These long tests keep many threads busy, so they also run under ThreadSanitizer.
set_property(TEST system_transaction_faults system_watch system_membership system_crash system_backup_long system_http_retries_long
  system_etcd_long system_integrity system_rolling_restart system_audit_log system_bucket APPEND PROPERTY LABELS threads)

if(KAHUNA_UNITY STREQUAL "ALL")
  foreach(program system_tests long_tests)
    foreach(part sources libraries definitions)
      get_property(${part} DIRECTORY PROPERTY ${program}_${part})
    endforeach()
    kahuna_test_program(${program} SOURCES ${sources} DEPENDS system_support LINK ${libraries} PRECOMPILE client_test)
    target_compile_definitions(${program} PRIVATE ${definitions})
  endforeach()
endif()

# These measure and assert nothing: scripts/failover.
foreach(name measure_failover measure_waits)
  add_executable(${name} cluster/${name}.cpp)
  target_link_libraries(${name} PRIVATE kahuna_options kahuna_system_support)
  kahuna_precompile(${name} client)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  add_dependencies(${name} kahuna-node kahuna-cli)
endforeach()
target_compile_definitions(measure_waits PRIVATE KAHUNA_FAILING_SYNC="$<TARGET_FILE:kahuna_failing_sync>")
add_dependencies(measure_waits kahuna_failing_sync)
