#include "messages/codec/receipts.hpp"

#include "messages/codec/portable_archive.hpp"

namespace kahuna::messages {

kv::receipt_codec receipts() {
  return {[](const kv::kept_answer& answer) { return encode(answer, format_level_min); },
          [](std::string_view receipt) { return decode<kv::kept_answer>(receipt); }};
}

}  // namespace kahuna::messages
