// Compiles the codec of what the logs carry: batches, and the system's own records (messages/codec/codec.hpp).
#include "core/access/access_record.hpp"
#include "core/kv/mvcc/write_batch.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/codec/portable_archive.hpp"

namespace kahuna::messages {

KAHUNA_COMPILE_RECORD(kv::write_batch)
KAHUNA_COMPILE_RECORD(routing::partition_map)
KAHUNA_COMPILE_RECORD(access::access_record)

}  // namespace kahuna::messages
