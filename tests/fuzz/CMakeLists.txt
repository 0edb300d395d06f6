# Targets, which unit_fuzz always runs; KAHUNA_FUZZ makes each a libFuzzer program.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
list(FILTER sources EXCLUDE REGEX "/(libfuzzer_entry|write_seeds)\\.cpp$")
add_library(fuzz_targets STATIC ${sources})
target_link_libraries(fuzz_targets PUBLIC kahuna_options kahuna_cli kahuna_client kahuna_config kahuna_connection kahuna_persistence kahuna_ports
  kahuna_ports_api kahuna_ports_etcd kahuna_backup kahuna_core_script kahuna_ports_redis)
kahuna_precompile(fuzz_targets client)
if(KAHUNA_UNITY STREQUAL "ALL")
  kahuna_unite(fuzz_targets)
  # Its encoded_sample() has the name of another.
  set_source_files_properties(record_targets.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()

# As in all_targets() of fuzz_target.hpp; unit_fuzz compares them.
set(fuzz_target_names
  command_line
  frames handshake hello welcome refusal ping pong client_requests client_replies leaders cluster_request transfer_leader
  membership_request membership_reply map_news group_order group_report node_condition cluster_reply
  peer_messages forwarded_requests forwarded_replies
  login challenge proof verdict access_request access_reply access_news introduction leadership_question leadership_answer
  act_for relayed_order
  tls certificate
  version client_window write_batch log_entry hard_state log_start log_position configuration identity number synced_mark
  data_store raft_log_store
  client
  node_options
  shell_line json_request shell_options shell_output json_elements key_line
  http origin
  ticket transaction_order script_request conditions
  etcd_message etcd_request etcd_json http2
  backup import_file
  script
  resp lua redis_replies)
set_property(TARGET fuzz_targets PROPERTY TARGET_NAMES ${fuzz_target_names})

if(KAHUNA_FUZZ)
  add_executable(fuzz_seeds write_seeds.cpp)
  target_link_libraries(fuzz_seeds PRIVATE fuzz_targets)
  set(fuzz_programs fuzz_seeds)
  foreach(name ${fuzz_target_names})
    add_executable(fuzz_${name} libfuzzer_entry.cpp)
    target_compile_definitions(fuzz_${name} PRIVATE KAHUNA_FUZZ_TARGET="${name}")
    target_link_libraries(fuzz_${name} PRIVATE fuzz_targets)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    list(APPEND fuzz_programs fuzz_${name})
  endforeach()
  set_target_properties(${fuzz_programs} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  add_custom_target(fuzz_programs DEPENDS ${fuzz_programs})
endif()
