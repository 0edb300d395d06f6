// Kahuna's tools group the keys of the Redis port by `:`, as Redis's own tools do. A folder only concerns what is shown: unlike
// a bucket, it affects neither placement nor rights.
#pragma once

#include <string_view>

namespace kahuna::redis {

// Whether the key begins with the prefix of a database, such as "redis3:".
bool is_in_database(std::string_view key);

// Returns the folder under which a key is counted, such as "redis0:user:" for "redis0:user:7:cart". Later parts of a name tend
// to be identifiers, which would give each key a folder of its own. Empty: the key is in no database.
std::string_view top_folder_of(std::string_view key);

}  // namespace kahuna::redis
