// The class versions of what has got new fields since it was first written, and since which format level it has them.
//
// Older bytes are read with the new fields left out. What is written for an older reader is written as it was at that reader's
// level: the same lines of serialize() leave out what the class version did not have.
#pragma once

#include <array>
#include <cstddef>

#include "core/api/operation.hpp"
#include "core/base/format_level.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/codec/growth.hpp"

// Only named: a client includes nothing of Raft, nor of what is stored.
namespace kahuna::raft {
struct configuration;
}
namespace kahuna::routing {
struct set_history;
}
namespace kahuna::access {
struct user;
}
namespace kahuna::kv {
struct prepared_transaction;
struct transaction_record;
struct write_batch;
struct write_result;
}

BOOST_CLASS_VERSION(kahuna::raft::configuration, 1)
BOOST_CLASS_VERSION(kahuna::routing::member, 1)
BOOST_CLASS_VERSION(kahuna::routing::leader_setting, 1)
BOOST_CLASS_VERSION(kahuna::routing::history_rule, 1)
BOOST_CLASS_VERSION(kahuna::routing::history_setting, 2)
BOOST_CLASS_VERSION(kahuna::routing::set_history, 1)
BOOST_CLASS_VERSION(kahuna::routing::partition_map, 6)
BOOST_CLASS_VERSION(kahuna::kv::set_request, 1)
BOOST_CLASS_VERSION(kahuna::kv::add_request, 1)
BOOST_CLASS_VERSION(kahuna::kv::get_response, 1)
BOOST_CLASS_VERSION(kahuna::kv::exists_request, 2)
BOOST_CLASS_VERSION(kahuna::kv::read_clock_request, 1)
BOOST_CLASS_VERSION(kahuna::kv::changes_request, 2)
BOOST_CLASS_VERSION(kahuna::kv::changes_response, 1)
BOOST_CLASS_VERSION(kahuna::kv::key_change, 1)
BOOST_CLASS_VERSION(kahuna::kv::delete_request, 1)
BOOST_CLASS_VERSION(kahuna::kv::extend_request, 1)
BOOST_CLASS_VERSION(kahuna::kv::write_result, 2)
BOOST_CLASS_VERSION(kahuna::kv::write_batch, 3)
BOOST_CLASS_VERSION(kahuna::kv::version, 1)
BOOST_CLASS_VERSION(kahuna::kv::mutation, 1)
BOOST_CLASS_VERSION(kahuna::kv::listed_key, 2)
BOOST_CLASS_VERSION(kahuna::kv::observed_key, 1)
BOOST_CLASS_VERSION(kahuna::kv::intended_write, 1)
BOOST_CLASS_VERSION(kahuna::kv::vote, 3)
BOOST_CLASS_VERSION(kahuna::kv::participant_reserve, 1)
BOOST_CLASS_VERSION(kahuna::kv::participant_stop_waiting, 1)
BOOST_CLASS_VERSION(kahuna::kv::transaction_status, 3)
BOOST_CLASS_VERSION(kahuna::kv::participant_commit, 1)
BOOST_CLASS_VERSION(kahuna::kv::participant_resolve, 1)
BOOST_CLASS_VERSION(kahuna::kv::prepared_transaction, 1)
BOOST_CLASS_VERSION(kahuna::kv::transaction_record, 1)
BOOST_CLASS_VERSION(kahuna::kv::commit_response, 1)
BOOST_CLASS_VERSION(kahuna::kv::get_by_bucket_request, 3)
BOOST_CLASS_VERSION(kahuna::kv::scan_by_prefix_request, 3)
BOOST_CLASS_VERSION(kahuna::kv::script_step, 2)
BOOST_CLASS_VERSION(kahuna::kv::script_response, 1)
BOOST_CLASS_VERSION(kahuna::kv::participant_read, 2)
BOOST_CLASS_VERSION(kahuna::kv::read_answer, 2)
BOOST_CLASS_VERSION(kahuna::kv::etcd_watch_request, 1)
BOOST_CLASS_VERSION(kahuna::kv::mode_request, 1)
BOOST_CLASS_VERSION(kahuna::kv::mode_response, 1)
BOOST_CLASS_VERSION(kahuna::access::user, 3)

namespace kahuna::messages {

// The first form is written only in a directory's `identity`, which programs of all releases must be able to read.
template <>
inline constexpr std::array<growth, 2> growths_of<routing::partition_map>{{{format_level_first, 1}, {9, 6}}};
template <>
inline constexpr std::array<growth, 2> growths_of<routing::history_rule>{{{9, 0}, {10, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<routing::history_setting>{{{9, 1}, {10, 2}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::mutation>{{{9, 0}, {10, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::script_step>{{{9, 0}, {10, 2}}};
template <>
inline constexpr std::array<growth, 2> growths_of<access::user>{{{9, 2}, {10, 3}}};

namespace detail {

template <class T>
constexpr unsigned class_version() {
  return static_cast<unsigned>(boost::serialization::version<T>::value);
}

template <class T>
constexpr bool has_grown() {
  return growths_of<T>.size() != 0;
}

template <class T>
constexpr unsigned number_at(format_level level) {
  unsigned number = 0;
  for (const auto& step : growths_of<T>)
    if (step.level <= level) number = step.number;
  return number;
}

}  // namespace detail

}  // namespace kahuna::messages
