// The class versions of what has got new fields since it was first written, and since which format level it has them.
//
// Older bytes are read with the new fields left out. What is written for an older reader is written as it was at that reader's
// level: the same lines of serialize() leave out what the class version did not have.
#pragma once

#include <array>
#include <cstddef>

#include "core/api/operation.hpp"
#include "core/base/errc.hpp"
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
BOOST_CLASS_VERSION(kahuna::routing::history_setting, 1)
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
BOOST_CLASS_VERSION(kahuna::kv::script_response, 1)
BOOST_CLASS_VERSION(kahuna::kv::participant_read, 2)
BOOST_CLASS_VERSION(kahuna::kv::read_answer, 2)
BOOST_CLASS_VERSION(kahuna::kv::etcd_watch_request, 1)
BOOST_CLASS_VERSION(kahuna::kv::mode_request, 1)
BOOST_CLASS_VERSION(kahuna::kv::mode_response, 1)
BOOST_CLASS_VERSION(kahuna::access::user, 2)

namespace kahuna::messages {

template <>
inline constexpr std::array<growth, 6> growths_of<routing::partition_map>{{{1, 1}, {2, 2}, {3, 3}, {5, 4}, {7, 5}, {9, 6}}};
template <>
inline constexpr std::array<growth, 2> growths_of<routing::leader_setting>{{{5, 0}, {7, 1}}};
// Rules for the history of prefixes.
template <>
inline constexpr std::array<growth, 2> growths_of<routing::history_setting>{{{1, 0}, {8, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<routing::set_history>{{{1, 0}, {8, 1}}};

// Conditions on delete and extend. Who sends a request asks kv::level_of() first.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::delete_request>{{{1, 0}, {3, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::extend_request>{{{1, 0}, {3, 1}}};
// `add`; digests of requests and receipts of commits.
template <>
inline constexpr std::array<growth, 3> growths_of<kv::write_result>{{{1, 0}, {3, 1}, {6, 2}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::commit_response>{{{1, 0}, {6, 1}}};
template <>
inline constexpr std::array<growth, 4> growths_of<kv::operation>{{{1, 10}, {3, 11}, {4, 19}, {5, 26}}};
template <>
inline constexpr std::array<growth, 6> growths_of<kv::operation_response>{{{1, 14}, {3, 15}, {4, 24}, {5, 28}, {6, 30}, {7, 31}}};
template <>
inline constexpr std::array<growth, 3> growths_of<kv::step_operation>{{{1, 6}, {3, 7}, {7, 8}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::step_answer>{{{1, 6}, {3, 7}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::write_request>{{{1, 3}, {3, 4}}};
template <>
inline constexpr std::array<growth, 5> growths_of<kv::transaction_step>{{{1, 11}, {3, 12}, {4, 13}, {6, 16}, {7, 17}}};
// Sessions and locks; the time in which a partition has not served; the history of prefixes.
template <>
inline constexpr std::array<growth, 4> growths_of<kv::write_batch>{{{1, 0}, {4, 1}, {7, 2}, {8, 3}}};
// Locks that a transaction requires, by their tokens.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::observed_key>{{{1, 0}, {5, 1}}};
template <>
inline constexpr std::array<growth, 4> growths_of<kv::vote>{{{1, 0}, {5, 1}, {7, 2}, {8, 3}}};
template <>
inline constexpr std::array<growth, 4> growths_of<kv::transaction_status>{{{1, 0}, {5, 1}, {6, 2}, {7, 3}}};
// Reservations, and reads at followers.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::participant_reserve>{{{7, 0}, {8, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::participant_stop_waiting>{{{1, 0}, {8, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::participant_commit>{{{1, 0}, {7, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::participant_resolve>{{{1, 0}, {7, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::prepared_transaction>{{{1, 0}, {7, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::transaction_record>{{{1, 0}, {7, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::participant_body>{{{1, 10}, {7, 12}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::participant_response>{{{1, 4}, {7, 5}}};
// Keys that stay in their session.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::intended_write>{{{1, 0}, {5, 1}}};
// Keys that are deleted with a session.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::version>{{{1, 0}, {5, 1}}};
template <>
inline constexpr std::array<growth, 3> growths_of<kv::listed_key>{{{1, 0}, {5, 1}, {8, 2}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::get_response>{{{1, 0}, {5, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::key_change>{{{4, 0}, {5, 1}}};
// Restored versions, and extensions among the changes.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::set_request>{{{1, 0}, {5, 1}}};
template <>
inline constexpr std::array<growth, 3> growths_of<kv::changes_request>{{{4, 0}, {5, 1}, {8, 2}}};
// How long changes are held back.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::changes_response>{{{4, 0}, {6, 1}}};
// The size of a page; the end and the order of a list; names alone.
// Version 1 of a bucket's list is left out (core/api/request_digest.cpp).
template <>
inline constexpr std::array<growth, 4> growths_of<kv::scan_by_prefix_request>{{{1, 0}, {6, 1}, {7, 2}, {8, 3}}};
template <>
inline constexpr std::array<growth, 3> growths_of<kv::get_by_bucket_request>{{{1, 0}, {7, 2}, {8, 3}}};
// The last revision of an absent key; the keys whose history is held. Version 1 of `exists` is left out likewise.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::exists_request>{{{1, 0}, {9, 2}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::read_clock_request>{{{1, 0}, {9, 1}}};
// Remarks on scripts.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::script_response>{{{6, 0}, {7, 1}}};
// Locks of whole buckets; reads without their values.
template <>
inline constexpr std::array<growth, 3> growths_of<kv::participant_read>{{{1, 0}, {7, 1}, {9, 2}}};
template <>
inline constexpr std::array<growth, 3> growths_of<kv::read_answer>{{{1, 0}, {7, 1}, {9, 2}}};
// Pages within a revision.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::etcd_watch_request>{{{5, 0}, {6, 1}}};
// Verifications and standbys.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::mode_request>{{{5, 0}, {6, 1}}};
template <>
inline constexpr std::array<growth, 2> growths_of<kv::mode_response>{{{5, 0}, {6, 1}}};
// The lower bound of `add`.
template <>
inline constexpr std::array<growth, 2> growths_of<kv::add_request>{{{3, 0}, {6, 1}}};
// Rate limits, and then a second secret.
template <>
inline constexpr std::array<growth, 3> growths_of<access::user>{{{1, 0}, {6, 1}, {8, 2}}};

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

namespace kahuna {

// The enumerator to write at a level: an error that its reader does not know becomes the nearest older one.
constexpr errc enumerator_at(errc code, format_level level) {
  if (code == errc::lost && level < 4) return errc::aborted;
  if (code == errc::history_collected && level < 4) return errc::unavailable;
  return code == errc::read_only && level < 2 ? errc::unavailable : code;
}

}  // namespace kahuna
