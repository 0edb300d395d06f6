// Defines rocksdb::Cache, which later releases of RocksDB have in another header. A test cannot choose the header itself,
// because cmake/unite_tests.cmake copies its includes without their conditions.
#pragma once

#include <rocksdb/cache.h>

#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>
#endif
