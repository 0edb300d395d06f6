#include "persistence/rocksdb/dropped_errors.hpp"

#include <memory>

#include <rocksdb/version.h>

namespace kahuna::persistence {

namespace {

constexpr bool are_errors_dropped = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 807;

thread_local std::string* recorded_error = nullptr;

}  // namespace

using status_message = std::unique_ptr<const char[]>;
status_message copy_status_message(const char* message) asm("__real__ZN7rocksdb6Status9CopyStateEPKc");
status_message record_status_message(const char* message) asm("__wrap__ZN7rocksdb6Status9CopyStateEPKc");

status_message record_status_message(const char* message) {
  if (recorded_error != nullptr && recorded_error->empty()) *recorded_error = message;
  return copy_status_message(message);
}

dropped_errors::dropped_errors() {
  if (are_errors_dropped) recorded_error = &first_;
}

dropped_errors::~dropped_errors() { recorded_error = nullptr; }

bool dropped_errors::has_other_than(const rocksdb::Status& reported) const {
  return has_any() && (reported.getState() == nullptr || first_ != reported.getState());
}

}  // namespace kahuna::persistence
