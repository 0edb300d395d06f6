// The receipts of transactions in one request, as they are stored.
#pragma once

#include "core/api/receipt_codec.hpp"

namespace kahuna::messages {

kv::receipt_codec receipts();

}  // namespace kahuna::messages
