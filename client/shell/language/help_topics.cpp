#include "client/shell/language/help_topics.hpp"

#include <algorithm>
#include <array>

namespace kahuna::shell {

namespace {

constexpr auto topic_rows = std::to_array<help_topic_row>({
    {"backups", "undo restore", "operate/backup.html",
     "backup saves the cluster as of one moment, and adds only the changes to a folder that has a backup. restore brings "
     "back some keys or a whole cluster. After a mistake, undo needs no backup, because it reads the history."},
    {"clients", "python javascript c++ sdk library", "start/quick_start.html",
     "Kahuna has clients for Python, JavaScript and C++, which switch nodes and retry by themselves. Other programs use "
     "the HTTP API, or a client of Redis or etcd."},
    {"consul", "", "migrate/consul.html", "Kahuna does not serve Consul's API. import reads the output of consul kv export."},
    {"containers", "docker podman compose", "operate/installing.html#containers",
     "The Containerfile makes an image from the Debian packages. The node in it reads its options from the environment. "
     "config/compose.yaml starts three nodes on one machine."},
    {"disks", "space full", "operate/failures.html#a-disk-fills-up",
     "A cluster whose disks are full refuses writes that add data, and still serves reads and deletions. status names the"
     " nodes that are short of space, and buckets shows what takes it. To free space, limit the history or enlarge the "
     "disks."},
    {"ephemeral", "cache eviction", "reference/operations.html#ephemeral-keys",
     "Ephemeral keys are kept only in the memory of a partition's leader, so a crash can lose them. Put an e in front of "
     "a command to use them, as in eset and eget."},
    {"errors", "retry retries timeout", "reference/errors.html",
     "Each error has a code, and says whether the request may have been applied. Kahuna's clients retry by themselves, "
     "and the cluster applies a retried write only once."},
    {"etcd", "etcdctl", "migrate/etcd.html",
     "Nodes serve etcd's API on their http port, with keys that are separate from Kahuna's own. Put the word etcd in "
     "front of a command to use those keys. import can copy a running etcd."},
    {"expiry", "expire expiration", "start/concepts.html#expiry",
     "The option ex of set gives a key an expiry, extend changes it, and ttl shows it. Write the time with a unit, as in "
     "60s or 500ms."},
    {"failures", "quorum damage corruption recovery rejoin", "operate/failures.html",
     "A partition serves as long as a majority of its replicas is up, and a node that returns catches up by itself. "
     "status says how many more nodes may fail. A node that has lost its data must be started with --rejoin."},
    {"growing", "grow scale scaling partition replica replication", "operate/growing.html",
     "Beyond three nodes, the data is spread by default, which adds capacity but makes transactions cost more. If you "
     "raise the replication factor to the number of nodes instead, the cluster survives more failures."},
    {"guarantees", "consistency durability", "start/guarantees.html",
     "An acknowledged write is on the disks of a majority of its replicas. Reads and writes are linearizable, and "
     "transactions are strictly serializable."},
    {"http", "api curl rest", "reference/http.html",
     "The HTTP API is on the port of the node's option --http, which is 4871 by default. For example, GET /v1/keys/KEY "
     "reads a key, and PUT writes it."},
    {"installing", "install installation package archive systemd", "operate/installing.html",
     "scripts/package builds Debian packages with a systemd service. With --archive, it also makes an archive that runs "
     "on any x86-64 Linux."},
    {"kubernetes", "k8s pod", "operate/kubernetes.html",
     "config/kubernetes.yaml describes a secured StatefulSet of three nodes. Kahuna can also take the place of etcd under"
     " Kubernetes itself, as migrate/kubernetes.html explains."},
    {"leaders", "leadership", "operate/membership.html#where-the-leaders-are",
     "One node leads all partitions as long as every node has a replica of each, because that makes transactions cheaper."
     " cluster set leaders spread divides them among the nodes."},
    {"limits", "size", "reference/limits.html",
     "A value has at most 1 MiB, unless you raise the nodes' option --max-value-size. Keys, transactions and lists have "
     "limits too."},
    {"load", "slow latency", "operate/load.html",
     "top shows which users, addresses and buckets cause the load, and which requests were the slowest. user limit sets a"
     " rate that a user cannot exceed."},
    {"locking", "fencing token election semaphore", "guides/locks.html",
     "Each holder of a lock gets a higher token. Check that token with require in a transaction, so that the writes of a "
     "former holder are refused."},
    {"manual", "doc documentation", "index.html",
     "The manual is a site with search that needs no network. A node serves it at /manual/ on its http port. The package "
     "kahuna-server installs it in /usr/share/doc/kahuna/html, and the archive has it in share/doc/kahuna/html. In a "
     "checkout, scripts/manual builds it from the folder docs."},
    {"members", "membership node replace", "operate/membership.html",
     "cluster add, cluster remove and cluster replace change the members while the cluster serves. Register a new node "
     "first, and then start it with the command that is printed, which sets it up from an invitation."},
    {"memory", "oom ram budget", "operate/memory.html",
     "A node with a memory budget refuses large requests when that budget is used up. It derives the budget from the "
     "limit of its container or service, unless you set one."},
    {"monitoring", "metric prometheus grafana alert health", "operate/monitoring.html",
     "status gives a verdict on the cluster, also as its exit status. Each node answers /ready and /metrics "
     "on its http port. Kahuna comes with alerts for Prometheus and a dashboard for Grafana."},
    {"options", "config configuration", "reference/node_options.html",
     "A node takes its options from the command line, the environment and a configuration file. kahuna-node --help lists "
     "them. cluster set shows the settings of the whole cluster."},
    {"performance", "sizing benchmark", "operate/performance.html",
     "Each write waits for the disks of a majority, so the time of a sync matters most. kahuna-bench measures your own "
     "cluster."},
    {"proxy", "proxies nginx haproxy balancer", "operate/proxy.html",
     "Kahuna's own clients need no load balancer. Clients of Redis need one, such as that of config/haproxy.cfg. A proxy "
     "must not retry requests."},
    {"redis", "valkey flushdb", "migrate/redis.html",
     "A node that is started with --redis HOST:PORT serves Redis's protocol for sessions, locks, rate limits and caches. "
     "The key k of database 0 is the key redis0:k in this shell. import can copy a running Redis."},
    {"restarting", "restart start stop drain", "operate/running.html#restarting-without-downtime",
     "Restart one node at a time. Run cluster drain first, so that other nodes take over as leaders. Wait until the "
     "node's /ready answers 200 before you go to the next."},
    {"retention", "history compaction", "operate/history.html",
     "By default, revisions stay readable as long as the disks allow, except in the Redis databases. cluster set history "
     "sets the history of a prefix, and cluster set history-max-age that of all other keys."},
    {"scripts", "scripting", "guides/scripts.html",
     "A script reads, decides and writes on the server, as one transaction. eval runs a text, and run a file."},
    {"security", "tls ssl certificate password right auth authentication", "operate/security.html",
     "Without certificates, every program that reaches a port has full access. cluster create sets up a cluster that has "
     "them, and certs creates and renews them. user, role and grant then say who may do what."},
    {"standby", "failover promote disaster", "operate/standby.html",
     "A standby is a second cluster that follows the backups of the first. After the loss of a site, cluster promote "
     "opens it, without the writes since the last backup. cluster move changes over without losing a write."},
    {"transactions", "", "guides/transactions.html",
     "The commands between begin and commit take effect together or not at all, and can use any keys. atomic sends a "
     "whole transaction in one request."},
    {"troubleshooting", "trouble problem log", "operate/troubleshooting.html",
     "Begin with status, which names what is wrong. The manual lists the causes of each symptom, and explains the "
     "messages in a node's log."},
    {"upgrades", "upgrading downgrade update", "operate/upgrades.html",
     "Read the changelog, and make a backup. Then upgrade the nodes one at a time, and the clients "
     "afterwards. A cluster older than 0.4.0 must be stopped as a whole instead."},
    {"zones", "region rack", "operate/zones.html",
     "A zone is a set of nodes that can fail together. Start each node with --zone NAME, and the cluster puts the "
     "replicas of each partition into different zones. status says whether a zone may fail."},
});

std::string_view without_plural(std::string_view word) { return word.ends_with('s') ? word.substr(0, word.size() - 1) : word; }

bool is_among_words(std::string_view word, std::string_view words) {
  while (!words.empty()) {
    const auto first = words.substr(0, words.find(' '));
    if (without_plural(first) == without_plural(word)) return true;
    words.remove_prefix(std::min(first.size() + 1, words.size()));
  }
  return false;
}

}  // namespace

std::span<const help_topic_row> help_topics() { return topic_rows; }

const help_topic_row* find_help_topic(std::string_view word) {
  for (const auto& row : topic_rows)
    if (is_among_words(word, row.name) || is_among_words(word, row.synonyms)) return &row;
  return nullptr;
}

}  // namespace kahuna::shell
