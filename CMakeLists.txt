cmake_minimum_required(VERSION 4.4)
project(kahuna VERSION 0.4.0 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 23)
# No source is a module, and scanning for modules would read each of them twice.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  option(BUILD_TESTING "Build the tests and examples" ON)
  set(KAHUNA_UNITY OFF CACHE STRING
    "Compile in few pieces, which is quicker for everything and slower after a change: OFF, ON for the libraries, ALL for the tests too")
  set(KAHUNA_EDITED "" CACHE STRING "Libraries that are compiled file by file nevertheless, such as core_partition;actors")
  option(KAHUNA_OPTIMIZE_CORES "Compile with -O1 what the simulations run, in a build that is otherwise unoptimized" OFF)
  set(KAHUNA_PROGRAM_VERSION "" CACHE STRING "What the programs call their version, if not the project's; packages give theirs")
  if(NOT KAHUNA_PROGRAM_VERSION)
    set(KAHUNA_PROGRAM_VERSION ${PROJECT_VERSION})
  endif()
  set(KAHUNA_SANITIZE OFF CACHE STRING "ON for AddressSanitizer and UndefinedBehaviorSanitizer, THREAD for ThreadSanitizer")
  set(KAHUNA_BORROWED_FROM "" CACHE PATH "A build of the preset release, whose objects replace those that have no test hooks")
  option(KAHUNA_FUZZ "Build the fuzz targets, and everything with libFuzzer's coverage; needs clang and KAHUNA_SANITIZE" OFF)
else()
  # A program that fetches the library does not edit it.
  set(KAHUNA_UNITY ON)
endif()

# By their paths: a program that has this tree as a part of it may have modules of the same names.
set(kahuna_cmake ${CMAKE_CURRENT_SOURCE_DIR}/cmake)
find_package(Threads REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
include(${kahuna_cmake}/client_dependencies.cmake)
# Only the library's sources include these, so the programs that link it do not need them.
kahuna_import(kahuna::xxhash xxhash.h)
kahuna_import(kahuna::utfcpp utf8.h FOLDER utf8cpp)
kahuna_import(kahuna::boost_text boost/locale/encoding_utf.hpp)
if(PROJECT_IS_TOP_LEVEL)
  include(${kahuna_cmake}/dependencies.cmake)
  include(${kahuna_cmake}/profile.cmake)
  include(${kahuna_cmake}/run_path.cmake)
endif()
if(kahuna_missing)
  message(FATAL_ERROR "${kahuna_missing}")
endif()
include(${kahuna_cmake}/targets.cmake)

# Each line is a layer: a folder with the SUBFOLDERS that group its files. Its files may include the headers of the layers that it
# DEPENDS on, directly or not, and of the packages that it LINKs itself. The test unit_layering checks that.
#
# First the client library and what it is made of. A program that has this tree as a part of its own, by FetchContent or add_subdirectory, gets
# these alone.
kahuna_library(core_base DIRECTORY core/base SUBFOLDERS clocks test_hooks text
  LINK $<BUILD_INTERFACE:kahuna::boost_text> $<BUILD_INTERFACE:kahuna::utfcpp> PLANTED PRECOMPILE std)
kahuna_library(core_routing DIRECTORY core/routing SUBFOLDERS membership DEPENDS core_base LINK $<BUILD_INTERFACE:kahuna::xxhash> PLANTED PRECOMPILE std)
kahuna_library(core_api DIRECTORY core/api DEPENDS core_base core_routing PLANTED PRECOMPILE std)
kahuna_library(codec DIRECTORY messages/codec DEPENDS core_base core_api LINK kahuna::boost_serialization PLANTED)
kahuna_library(core_access DIRECTORY core/access DEPENDS core_api PLANTED)
kahuna_layer(os DIRECTORY messages/os)
kahuna_library(security DIRECTORY messages/security DEPENDS core_base core_routing core_access HEADERS_OF messages/os LINK OpenSSL::SSL)
kahuna_library(connection DIRECTORY messages/connection DEPENDS codec security HEADERS_OF messages LINK CAF::io PRECOMPILE caf)
kahuna_library(client DIRECTORY client SUBFOLDERS internal DEPENDS connection LINK CAF::io PRECOMPILE caf)
include(${kahuna_cmake}/client_library.cmake)
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

kahuna_library(core_raft DIRECTORY core/raft DEPENDS core_base PLANTED PRECOMPILE std)
kahuna_library(core_mvcc DIRECTORY core/kv/mvcc SUBFOLDERS operations DEPENDS core_api core_raft
  LINK absl::flat_hash_map absl::flat_hash_set PLANTED)
kahuna_library(core_script DIRECTORY core/script DEPENDS core_api PLANTED)
include(${kahuna_cmake}/script_parser.cmake)
kahuna_library(core_redis DIRECTORY core/redis DEPENDS core_api LINK absl::strings lua PLANTED)
kahuna_library(core_txn DIRECTORY core/kv/txn DEPENDS core_mvcc core_redis core_script LINK absl::node_hash_map PLANTED)
kahuna_library(core_coordination DIRECTORY core/kv/coordination DEPENDS core_txn PLANTED)
kahuna_library(core_etcd DIRECTORY core/etcd DEPENDS core_coordination PLANTED)
kahuna_library(core_partition DIRECTORY core/kv/partition SUBFOLDERS parts DEPENDS core_etcd LINK absl::flat_hash_map PLANTED)
kahuna_library(core_replica DIRECTORY core/replica SUBFOLDERS leaders logs DEPENDS core_partition PLANTED)
kahuna_library(messages DIRECTORY messages DEPENDS codec core_access core_raft)
kahuna_library(persistence DIRECTORY persistence SUBFOLDERS index migration rocksdb DEPENDS core_access core_raft core_mvcc codec HEADERS_OF messages/os
  LINK rocksdb isal PLANTED)
kahuna_library(actors DIRECTORY actors SUBFOLDERS cluster disk gateway partition DEPENDS messages connection core_replica persistence
  LINK CAF::io absl::flat_hash_map PRECOMPILE caf)
kahuna_library(config DIRECTORY config DEPENDS core_base core_routing LINK Boost::program_options PRECOMPILE std)
# Only this file is compiled anew for another version.
set_source_files_properties(config/version.cpp PROPERTIES COMPILE_DEFINITIONS KAHUNA_VERSION="${KAHUNA_PROGRAM_VERSION}")
kahuna_library(json DIRECTORY messages/json DEPENDS core_api core_routing core_access LINK absl::strings nlohmann_json PLANTED)
kahuna_library(backup DIRECTORY persistence/backup DEPENDS core_access codec json LINK zstd PLANTED)
kahuna_library(shell DIRECTORY client/shell SUBFOLDERS language output DEPENDS client json backup core_redis LINK nlohmann_json PRECOMPILE client)

kahuna_library(ports DIRECTORY ports DEPENDS connection json LINK CAF::io absl::strings boost_beast nghttp2 PRECOMPILE caf)
include(${kahuna_cmake}/console.cmake)
kahuna_library(ports_common DIRECTORY ports/common DEPENDS ports client LINK absl::strings OpenSSL::SSL nlohmann_json PRECOMPILE client)
kahuna_library(ports_api DIRECTORY ports/api DEPENDS ports_common shell LINK absl::strings CAF::io OpenSSL::SSL nlohmann_json PRECOMPILE client)
kahuna_library(ports_etcd DIRECTORY ports/etcd DEPENDS ports_common shell core_etcd LINK CAF::io nlohmann_json PRECOMPILE client)
kahuna_library(ports_original DIRECTORY ports/original DEPENDS ports_common PRECOMPILE client)
kahuna_library(ports_redis DIRECTORY ports/redis DEPENDS ports_common core_redis LINK absl::strings OpenSSL::SSL PRECOMPILE client)

kahuna_executable(node DIRECTORY node SUBFOLDERS monitoring recovery setup startup DEPENDS actors backup config json ports ports_api ports_etcd ports_original ports_redis
  LINK CAF::io nlohmann_json prometheus spdlog stdc++exp PRECOMPILE client)
kahuna_executable(cli DIRECTORY cli SUBFOLDERS run setup transfer transfer/etcd transfer/formats transfer/redis transfer/remote DEPENDS core_etcd shell ports ports_api
  LINK absl::strings Boost::program_options OpenSSL::SSL nghttp2 nlohmann_json readline PRECOMPILE client)
kahuna_executable(bench DIRECTORY cli/bench DEPENDS client LINK Boost::program_options nlohmann_json PRECOMPILE client)

if(TARGET jemalloc)
  target_link_libraries(kahuna-node PRIVATE jemalloc)
  target_link_libraries(kahuna-bench PRIVATE jemalloc)
endif()
kahuna_finish_borrowing()
include(${kahuna_cmake}/install.cmake)

if(NOT BUILD_TESTING)
  return()
endif()

# Each file of client/examples is a program of its own.
file(GLOB examples CONFIGURE_DEPENDS client/examples/*.cpp)
foreach(example ${examples})
  get_filename_component(name ${example} NAME_WE)
  add_executable(example_${name} ${example})
  target_link_libraries(example_${name} PRIVATE kahuna_client)
  target_include_directories(example_${name} SYSTEM PRIVATE ${PROJECT_BINARY_DIR}/public_headers)
  add_dependencies(example_${name} public_headers)
  set_target_properties(example_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/examples)
  list(APPEND example_programs example_${name})
endforeach()
add_custom_target(examples DEPENDS ${example_programs})

set(microbench DEPENDS core_partition connection persistence LINK benchmark::benchmark)
kahuna_layer(microbench DIRECTORY tests/measurements/micro ${microbench})
# Only where Google Benchmark is there, and only when it is asked for by name (scripts/microbench).
find_package(benchmark QUIET)
if(benchmark_FOUND)
  add_executable(kahuna-microbench EXCLUDE_FROM_ALL ${layer_sources})
  kahuna_configure_target(kahuna-microbench ${microbench})
  set_target_properties(kahuna-microbench PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
  if(TARGET jemalloc)
    target_link_libraries(kahuna-microbench PRIVATE jemalloc)
  endif()
endif()

enable_testing()
add_subdirectory(tests)
