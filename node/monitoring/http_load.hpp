// Counts what the http port serves, for `top`: its addresses, and its slowest requests. The gateways count users and buckets.
#pragma once

#include "actors/shared_load_meter.hpp"
#include "ports/served_call.hpp"

namespace kahuna::node {

void count_http_load(actors::shared_load_meter& load, const ports::served_call& call);

}  // namespace kahuna::node
