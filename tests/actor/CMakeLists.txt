# Real actors on CAF's test coordinator: one thread, virtual time, jobs in an order from a seed.
kahuna_test(actor_replica_group
  SOURCES replica_group_test.cpp
  DEPENDS actors LINK CAF::io PRECOMPILE client_test LABELS actor)
# Whole clusters, with the clients and checkers of the simulation of cores.
kahuna_test(actor_simulation
  SOURCES actor_simulation_test.cpp actor_cluster.cpp
    ../sim/cluster/clients/append_client.cpp ../sim/cluster/clients/client.cpp ../sim/cluster/clients/exchange.cpp
    ../sim/cluster/clients/client_library.cpp ../sim/cluster/clients/client_network.cpp
    ../sim/cluster/history.cpp ../sim/cluster/network.cpp ../sim/cluster/choices.cpp ../sim/cluster/options.cpp ../sim/cluster/world.cpp
  DEPENDS checkers actors client LINK CAF::io PRECOMPILE client_test LABELS actor TIMEOUT 180)
# Users and rights on three nodes, and at a gateway.
kahuna_test(actor_access
  SOURCES cluster_access_test.cpp client_rights_test.cpp
  DEPENDS actors LINK CAF::io PRECOMPILE client_test LABELS actor)
kahuna_test(actor_replica_host
  SOURCES replica_host_test.cpp
  DEPENDS actors LINK CAF::io PRECOMPILE client_test LABELS actor)
# A gateway is a broker, which the test coordinator cannot run: it gets a loopback port.
kahuna_test(actor_gateway
  SOURCES gateway_doors_test.cpp gateway_logins_test.cpp gateway_waiting_test.cpp
    ../support/process.cpp ../support/socket.cpp ../support/callers/wire_client.cpp
  DEPENDS actors connection security LINK CAF::io PRECOMPILE client_test LABELS actor)
target_compile_definitions(actor_gateway PRIVATE KAHUNA_BIN_DIR="${CMAKE_BINARY_DIR}/bin")
