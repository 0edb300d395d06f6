# The parts of the simulations below. Planted defects (core/base/test_hooks/planted_bug.hpp) are built in, and off by default.
add_library(kahuna_simulation STATIC ../support/planted_bugs.cpp ../support/raft_replica.cpp raft/raft_simulation.cpp
  transactions/transaction_simulation.cpp transactions/transaction_workload.cpp)
target_link_libraries(kahuna_simulation PUBLIC
  kahuna_checkers kahuna_planted_core_raft kahuna_planted_core_partition kahuna_planted_codec kahuna_planted_persistence CAF::core)
kahuna_precompile(kahuna_simulation api OPTIMIZED)

# Groups of real cores, in one thread and virtual time, from a seed; then with defects in membership changes, which must be found.
kahuna_test(sim_raft SOURCES raft_simulation_test.cpp LINK kahuna_simulation LABELS sim TIMEOUT 120)
kahuna_test(sim_planted_raft SOURCES planted_raft_test.cpp LINK kahuna_simulation LABELS sim TIMEOUT 180)

# Partitions and their transaction managers over ideal logs; then with defects, which must be found.
kahuna_test(sim_transactions SOURCES transaction_simulation_test.cpp LINK kahuna_simulation LABELS sim TIMEOUT 180)
kahuna_test(sim_planted_transactions SOURCES planted_transactions_test.cpp LINK kahuna_simulation LABELS sim TIMEOUT 300)
# How often a transaction is overtaken, with the client library's rules for retries.
kahuna_test(sim_fairness SOURCES fairness_test.cpp ${PROJECT_SOURCE_DIR}/client/internal/transaction_attempts.cpp
  LINK kahuna_simulation LABELS sim TIMEOUT 180)

# Whole clusters from a seed: library and command. Counts of rare cases are built in too.
file(GLOB cluster_simulation_sources CONFIGURE_DEPENDS cluster/*.cpp cluster/clients/*.cpp cluster/faults/*.cpp cluster/move/*.cpp)
add_library(kahuna_cluster_simulation STATIC ${cluster_simulation_sources}
  # Parts of the client library, which itself links no planted bugs.
  ${PROJECT_SOURCE_DIR}/client/history_pin.cpp ${PROJECT_SOURCE_DIR}/client/internal/watch_core.cpp
  ${PROJECT_SOURCE_DIR}/client/cluster_overview.cpp ${PROJECT_SOURCE_DIR}/client/shell/output/cluster_verdict.cpp
  ${PROJECT_SOURCE_DIR}/client/internal/client_core.cpp ${PROJECT_SOURCE_DIR}/client/internal/client_identity.cpp
  ${PROJECT_SOURCE_DIR}/client/internal/replica_choice.cpp ${PROJECT_SOURCE_DIR}/client/prefix_reading.cpp
  ${PROJECT_SOURCE_DIR}/client/client_channel.cpp ${PROJECT_SOURCE_DIR}/client/process_mark.cpp
  ${PROJECT_SOURCE_DIR}/client/internal/callbacks.cpp
  # Likewise of `cluster move`.
  ${PROJECT_SOURCE_DIR}/cli/transfer/move_steps.cpp ${PROJECT_SOURCE_DIR}/client/shell/cluster_mode.cpp
  ${PROJECT_SOURCE_DIR}/client/shell/standby.cpp ${PROJECT_SOURCE_DIR}/client/shell/output/escape_text.cpp
  # Likewise of the node.
  ${PROJECT_SOURCE_DIR}/node/recovery/applied_logs.cpp)
target_link_libraries(kahuna_cluster_simulation PUBLIC kahuna_checkers kahuna_simulation kahuna_planted_core_replica kahuna_planted_backup
  Threads::Threads)
kahuna_precompile(kahuna_cluster_simulation api OPTIMIZED)
if(KAHUNA_UNITY)
  kahuna_unite(kahuna_cluster_simulation)
  set_source_files_properties(
    cluster/cluster_simulation.cpp cluster/clients/lock_client.cpp cluster/replica.cpp
    ${PROJECT_SOURCE_DIR}/client/history_pin.cpp ${PROJECT_SOURCE_DIR}/client/internal/watch_core.cpp
    ${PROJECT_SOURCE_DIR}/client/cluster_overview.cpp ${PROJECT_SOURCE_DIR}/client/shell/output/cluster_verdict.cpp
    PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()
set_source_files_properties(first_seeds.cpp PROPERTIES COMPILE_DEFINITIONS KAHUNA_FIRST_SEEDS="${CMAKE_CURRENT_SOURCE_DIR}/first_seeds.txt")
add_executable(kahuna-sim kahuna_sim.cpp all_cores.cpp first_seeds.cpp)
target_link_libraries(kahuna-sim PRIVATE kahuna_cluster_simulation Boost::program_options)
kahuna_precompile(kahuna-sim api)
set_target_properties(kahuna-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
kahuna_test(sim_cluster
  SOURCES cluster_simulation_test.cpp all_cores.cpp LINK kahuna_cluster_simulation LABELS sim TIMEOUT 120)

# With planted defects, which must be found.
kahuna_test(sim_planted_cluster
  SOURCES planted_cluster_test.cpp all_cores.cpp first_seeds.cpp LINK kahuna_cluster_simulation LABELS sim TIMEOUT 600)
