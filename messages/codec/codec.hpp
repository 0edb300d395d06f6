// Encodes and decodes the records and frames of messages/codec/portable_archive.hpp, without compiling the codec again.
//
// One file compiles the codec of each shared type: messages/connection/client_codec.cpp, actors/node_codec.cpp, or
// persistence/entry_codec.cpp. A file that has types of its own includes portable_archive.hpp instead.
#pragma once

#include <string>
#include <string_view>

#include "core/base/errc.hpp"
#include "core/base/format_level.hpp"

namespace kahuna::messages {

// Appends the encoding of `x` at a level.
template <class Buffer, class T>
void encode_to(Buffer& out, const T& x, format_level level = format_level_max);

template <class T>
std::string encode(const T& x, format_level level = format_level_max);

// Returns the object that the bytes hold, all of them. Error: data_corrupted, with what is wrong.
template <class T>
result<T> decode(std::string_view bytes);

}  // namespace kahuna::messages
