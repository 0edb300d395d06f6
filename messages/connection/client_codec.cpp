// Compiles the codec of the frames that clients send or receive (messages/codec/codec.hpp).
#include "messages/access_messages.hpp"
#include "messages/client_protocol.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/relayed_order.hpp"

namespace kahuna::messages {

KAHUNA_COMPILE_FRAME(hello)
KAHUNA_COMPILE_FRAME(welcome)
KAHUNA_COMPILE_FRAME(introduction)
KAHUNA_COMPILE_FRAME(refusal)
KAHUNA_COMPILE_FRAME(ping)
KAHUNA_COMPILE_FRAME(pong)
KAHUNA_COMPILE_FRAME(leaders)
KAHUNA_COMPILE_FRAME(cluster_request)
KAHUNA_COMPILE_FRAME(cluster_reply)
KAHUNA_COMPILE_FRAME(transfer_leader)
KAHUNA_COMPILE_FRAME(merge_files)
KAHUNA_COMPILE_FRAME(membership_request)
KAHUNA_COMPILE_FRAME(membership_reply)
KAHUNA_COMPILE_FRAME(map_news)
KAHUNA_COMPILE_FRAME(login)
KAHUNA_COMPILE_FRAME(challenge)
KAHUNA_COMPILE_FRAME(proof)
KAHUNA_COMPILE_FRAME(verdict)
KAHUNA_COMPILE_FRAME(act_for)
KAHUNA_COMPILE_FRAME(access_request)
KAHUNA_COMPILE_FRAME(access_reply)
KAHUNA_COMPILE_FRAME(relayed_order)
// Only nodes need the other direction of these two, which are the largest.
KAHUNA_COMPILE_ENCODING(client_requests)
KAHUNA_COMPILE_DECODING(client_replies)

}  // namespace kahuna::messages
