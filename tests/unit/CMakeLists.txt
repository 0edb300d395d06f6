# The folders mirror those of the product.

# unit_test(NAME FOLDERS… [SOURCES…] …): the program unit_NAME, made of the folders' sources. Other arguments go to kahuna_test().
# Tests named planted_… need libraries with planted bugs, and have programs of their own.
function(unit_test name)
  cmake_parse_arguments(arg "" "TIMEOUT;PRECOMPILE" "FOLDERS;SOURCES;DEPENDS;LINK" ${ARGN})
  set(sources)
  foreach(folder ${arg_FOLDERS})
    file(GLOB found CONFIGURE_DEPENDS ${folder}/*.cpp)
    list(APPEND sources ${found})
  endforeach()
  list(FILTER sources EXCLUDE REGEX "/planted_[^/]*$")
  foreach(source ${arg_SOURCES})
    get_filename_component(source ${source} ABSOLUTE)
    list(APPEND sources ${source})
  endforeach()
  list(JOIN sources "\n" lines)
  set_property(GLOBAL APPEND_STRING PROPERTY KAHUNA_UNIT_SOURCES "${lines}\n")
  kahuna_test(unit_${name} SOURCES ${sources} DEPENDS ${arg_DEPENDS} LINK ${arg_LINK} LABELS unit TIMEOUT ${arg_TIMEOUT}
    PRECOMPILE ${arg_PRECOMPILE})
  target_compile_definitions(unit_${name} PRIVATE KAHUNA_SOURCE_DIR="${CMAKE_SOURCE_DIR}" KAHUNA_BIN_DIR="${CMAKE_BINARY_DIR}/bin")
endfunction()

set(support ${PROJECT_SOURCE_DIR}/tests/support)

unit_test(base FOLDERS core/base core/routing DEPENDS core_base core_routing TIMEOUT 180)
unit_test(access FOLDERS core/access DEPENDS core_access codec)
unit_test(raft FOLDERS core/raft DEPENDS core_raft)
unit_test(mvcc FOLDERS core/api core/kv/mvcc DEPENDS core_mvcc persistence)
unit_test(txn FOLDERS core/kv/txn DEPENDS core_partition persistence)
unit_test(coordination FOLDERS core/kv/coordination DEPENDS core_partition persistence)
unit_test(etcd FOLDERS core/etcd DEPENDS core_partition persistence)
unit_test(partition FOLDERS core/kv/partition DEPENDS core_partition persistence)
unit_test(script FOLDERS core/script SOURCES ${support}/scripts/random_script.cpp ${support}/scripts/script_model.cpp
  DEPENDS core_script LINK nlohmann_json)
unit_test(redis FOLDERS core/redis DEPENDS core_txn codec)
unit_test(replica FOLDERS core/replica SOURCES ${support}/raft_replica.cpp DEPENDS core_replica codec persistence)

# It specializes a Boost template, which only the global namespace allows.
set_source_files_properties(messages/codec_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
unit_test(messages FOLDERS messages SOURCES ../fuzz/message_samples.cpp DEPENDS messages connection core_replica PRECOMPILE client_test)
unit_test(json FOLDERS messages/json DEPENDS json)
unit_test(security FOLDERS messages/security DEPENDS security)
unit_test(persistence FOLDERS persistence SOURCES ${support}/process.cpp DEPENDS persistence TIMEOUT 180)
unit_test(backup FOLDERS persistence/backup DEPENDS backup)

unit_test(client FOLDERS client DEPENDS client PRECOMPILE client_test)
unit_test(cli FOLDERS cli cli/bench cli/run client/shell cli/transfer cli/transfer/formats SOURCES ${support}/process.cpp DEPENDS cli PRECOMPILE client_test)
unit_test(config FOLDERS config SOURCES ${support}/process.cpp DEPENDS config)
target_compile_definitions(unit_config PRIVATE KAHUNA_PROJECT_VERSION="${PROJECT_VERSION}")
unit_test(node FOLDERS actors node SOURCES ${support}/process.cpp DEPENDS node PRECOMPILE client_test)
set_property(TEST unit_node APPEND PROPERTY LABELS threads)
unit_test(ports FOLDERS ports ports/api ports/etcd ports/original DEPENDS ports_api ports_etcd ports_original core_script PRECOMPILE client_test)

# Each must catch the defects that are planted in its subject.
unit_test(planted_access SOURCES core/access/planted_needs_test.cpp core/access/needs_table.cpp ${support}/planted_bugs.cpp
  DEPENDS planted_core_access)
unit_test(planted_backup
  SOURCES persistence/backup/planted_backup_test.cpp persistence/backup/archive_trial.cpp persistence/backup/backup_trials.cpp
  ${support}/planted_bugs.cpp
  DEPENDS planted_backup)
unit_test(planted_leaders
  SOURCES core/routing/planted_leaders_test.cpp core/routing/drain_rounds.cpp ${support}/planted_bugs.cpp
  DEPENDS planted_core_replica)

# Tests of the tests' own parts.
unit_test(checkers FOLDERS checkers DEPENDS checkers core_base core_routing core_etcd)
unit_test(fuzz FOLDERS fuzz DEPENDS cli LINK fuzz_targets PRECOMPILE client_test)
get_target_property(fuzz_target_names fuzz_targets TARGET_NAMES)
list(JOIN fuzz_target_names " " fuzz_target_names)
target_compile_definitions(unit_fuzz PRIVATE KAHUNA_FUZZ_TARGETS="${fuzz_target_names}")

unit_test(layering FOLDERS layering DEPENDS core_base)
foreach(list LAYERS UNIT_SOURCES)
  get_property(lines GLOBAL PROPERTY KAHUNA_${list})
  file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/${list}.txt "${lines}")
  target_compile_definitions(unit_layering PRIVATE KAHUNA_${list}="${CMAKE_CURRENT_BINARY_DIR}/${list}.txt")
endforeach()
