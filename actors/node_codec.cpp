// Compiles the codec of the frames that only nodes send or receive (messages/codec/codec.hpp).
#include "core/raft/leadership_rounds.hpp"
#include "messages/access_messages.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/connection/large_frame.hpp"
#include "messages/protocol.hpp"

namespace kahuna::messages {

KAHUNA_COMPILE_DECODING(client_requests)
KAHUNA_COMPILE_ENCODING(client_replies)
KAHUNA_COMPILE_FRAME(peer_messages)
KAHUNA_COMPILE_FRAME(forwarded_requests)
KAHUNA_COMPILE_FRAME(forwarded_replies)
KAHUNA_COMPILE_FRAME(group_order)
KAHUNA_COMPILE_FRAME(group_report)
KAHUNA_COMPILE_FRAME(node_condition)
KAHUNA_COMPILE_FRAME(access_news)
KAHUNA_COMPILE_FRAME(raft::leadership_question)
KAHUNA_COMPILE_FRAME(raft::leadership_answer)

// These may be sent in parts.
template void encode_to(gathered_bytes&, const peer_messages&, format_level);
template void encode_to(gathered_bytes&, const forwarded_requests&, format_level);
template void encode_to(gathered_bytes&, const forwarded_replies&, format_level);

}  // namespace kahuna::messages
