# Debian packages that nodes, tools and tests need besides client_dependencies.cmake, as imported targets. Their headers are
# SYSTEM, so that they cause no warnings.
find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS program_options)
# Flat hash tables, base64 and the case of ASCII.
find_package(absl REQUIRED)

# RocksDB and the allocator are linked statically: without jump tables for calls and thread-local variables a write takes 0.95
# of the time.
# The linker redirects RocksDB's calls of crc32c::Extend() to persistence/rocksdb/fast_checksum.cpp, and those of Status::CopyState() to
# persistence/rocksdb/dropped_errors.cpp. Without the latter, versions before 8.7 would hide damaged blocks.
set(rocksdb_crc32c _ZN7rocksdb6crc32c6ExtendEjPKcm)
set(rocksdb_copy_state _ZN7rocksdb6Status9CopyStateEPKc)
kahuna_import(rocksdb rocksdb/db.h LIBRARIES -l:librocksdb.a -lsnappy -lz -lbz2 -llz4 -lzstd Threads::Threads
  -Wl,--wrap=${rocksdb_crc32c},--undefined=__wrap_${rocksdb_crc32c}
  -Wl,--wrap=${rocksdb_copy_state},--undefined=__wrap_${rocksdb_copy_state})
# end_of_journal() reads RocksDB's write-ahead log itself. Before accepting a later version, compare its db/log_format.h and
# db/write_batch.cc, and read its history for the table in docs/internals/storage.md. That table also says why some are refused.
if(rocksdb_INCLUDE_DIR)
  file(READ ${rocksdb_INCLUDE_DIR}/rocksdb/version.h rocksdb_version)
  string(REGEX REPLACE ".*#define ROCKSDB_MAJOR ([0-9]+)\n#define ROCKSDB_MINOR ([0-9]+).*" "\\1.\\2" rocksdb_version "${rocksdb_version}")
  if(rocksdb_version VERSION_LESS 7.8 OR rocksdb_version VERSION_GREATER 9.10 OR rocksdb_version MATCHES "^8\\.[1-6]$")
    set(kahuna_missing "RocksDB ${rocksdb_version} is not supported. Install a version from 7.8 to 8.0, or from 8.7 to 9.10.")
  endif()
endif()
kahuna_import(isal isa-l/crc.h LIBRARIES -lisal)
kahuna_import(zstd zstd.h LIBRARIES -lzstd)
# Boost's HTTP parser: headers only.
kahuna_import(boost_beast boost/beast/http/basic_parser.hpp)
# HTTP/2 for gRPC.
kahuna_import(nghttp2 nghttp2/nghttp2.h LIBRARIES -lnghttp2)
# Lua's C++ build raises errors as exceptions, so that destructors run.
kahuna_import(lua lua5.4/lua.h LIBRARIES -llua5.4-c++)
kahuna_import(nlohmann_json nlohmann/json.hpp)
kahuna_import(spdlog spdlog/spdlog.h LIBRARIES -lspdlog -lfmt DEFINITIONS SPDLOG_COMPILED_LIB SPDLOG_FMT_EXTERNAL)
# The node's allocator returns unused memory to the system, which glibc's keeps. Sanitizers have their own.
if(NOT KAHUNA_SANITIZE)
  kahuna_import(jemalloc jemalloc/jemalloc.h LIBRARIES -l:libjemalloc.a -lm Threads::Threads)
endif()
kahuna_import(prometheus prometheus/registry.h LIBRARIES -lprometheus-cpp-core)
kahuna_import(readline readline/readline.h LIBRARIES -lreadline)
