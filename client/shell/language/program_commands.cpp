#include "client/shell/language/program_commands.hpp"

#include <string>
#include <utility>

namespace kahuna::shell {

namespace {

command_row described_row(std::string name, std::string_view arguments, std::string_view summary,
                          std::vector<command_option> choices, std::string_view details, std::string_view example) {
  command_row row;
  row.name = std::move(name);
  row.arguments.push_back({arguments});
  row.options = std::move(choices);
  row.summary = summary;
  row.from_outside = details;
  row.example = example;
  return row;
}

command_row import_row() {
  return described_row(
      "import", "[FILE]", "set the keys of a file: JSON lines, .env, CSV, JSON, or an export of Consul or etcd",
      {{"preview", "", "print the keys, and write nothing"},
       {"under", "PREFIX", "put PREFIX in front of every key"},
       {"prefix", "PREFIX", "import only the keys of the file that start with PREFIX"},
       {"nx", "", "skip the keys that already exist"},
       {"format", "FORMAT", "read the file as jsonl, env, csv, json, consul or etcd (default: recognize the format)"},
       {"key", "COLUMN", "take the keys from this column of a CSV file, or this field of a JSON array's objects"},
       {"value", "COLUMN", "take the values from this column or field"},
       {"fields", "", "store every column or field as a key of its own, named KEY/COLUMN"},
       {"separator", "SIGN", "split the rows of a CSV file at a comma, semicolon or tab"},
       {"literal", "", "keep $NAME in a .env file as it is written"},
       {"without", "FIELD", "ignore this field or column; \"without heading\" reads a CSV file that has no heading"},
       {"from", "N", "continue an interrupted import at this line or key"},
       {"exact", "", "also delete the keys that the file does not have; the file must be a complete export"},
       {"yes", "", "with exact, do not ask for confirmation"},
       {"anyway", "", "accept an empty input, only some lines of an export, or a quote that may be left open"}},
      "To read standard input, write - for FILE. To copy a running Redis, write: import from redis://HOST:PORT/DATABASE, "
      "followed as needed by preview, prefix PREFIX, into DATABASE and without unsupported. To copy a running etcd for its own "
      "clients, write: etcd import from URL. Both take cacert FILE, cert FILE, key FILE, user NAME and anyway.",
      "kahuna-cli import app.env under app/ preview");
}

}  // namespace

const std::vector<program_row>& program_rows() {
  static const std::vector<program_row> rows{
      {import_row()},
      {described_row("export", "[PREFIX]", "write a snapshot of the keys to standard output, as JSON lines",
                     {{"after", "KEY", "export only the keys after KEY"},
                      {"as of", "MOMENT", "export the keys as they were at this moment"},
                      {"format", "FORMAT", "jsonl, or env for lines of NAME=VALUE without the prefix's folder"},
                      {"anyway", "", "after format env: also write values that a shell would run as commands"}},
                     "An export has no users or rights. To protect a cluster against loss, use backup.",
                     "kahuna-cli export users/ > users.jsonl")},
      {described_row("backup", "FILE|DIR [PREFIX]", "back up the cluster to a file or a folder",
                     {{"full", "TIME", "write a full backup if the folder's last one is older than this (default: 1d)"},
                      {"keep", "TIME", "keep the folder's backups for this long (default: forever)"}},
                     "Between full backups, a folder receives only the changes. To write to standard output, give - for FILE.",
                     "kahuna-cli backup /backup keep 14d")},
      {described_row("backup list", "DIR", "show which moments a folder can restore", {}, {},
                     "kahuna-cli backup list /backup")},
      {described_row("backup verify", "FILE|DIR", "check that no backup file is damaged or missing", {},
                     "To read standard input, give - for FILE.", "kahuna-cli backup verify /backup")},
      {described_row(
          "backup show", "FILE|DIR [PREFIX]", "print the keys of a backup as JSON lines",
          {{"as of", "MOMENT", "print the keys as they were at this moment"}, {"etcd", "", "print the keys of etcd's clients"}},
          {}, "kahuna-cli backup show /backup services/")},
      {described_row("restore", "FILE|DIR",
                     "restore a whole backup into an empty cluster, or some keys into a cluster that is in service",
                     {{"etcd", "", "select among the keys of etcd's clients"},
                      {"key", "KEY", "restore only this key"},
                      {"by bucket", "BUCKET", "restore only the keys of this bucket"},
                      {"by prefix", "PREFIX", "restore only the keys that start with PREFIX"},
                      {"as of", "MOMENT", "restore the state at this moment (default: the latest)"},
                      {"follow", "", "keep the cluster closed as a standby, and restore each new backup of DIR into it"},
                      {"without users", "", "leave out the users and roles of a whole backup"},
                      {"without waiting", "", "open the cluster at once, if no client of the old cluster can reach it"},
                      {"anyway", "", "restore everything although the files are known to be incomplete"},
                      {"insecure", "", "restore the backup of a secured cluster into an open one"},
                      {"preview", "", "only show how the selected keys differ"},
                      {"yes", "", "restore the selected keys without asking for confirmation"}},
                     "To read standard input, give - for FILE.", "kahuna-cli restore /backup by prefix services/ as of 2h")},
      {described_row(
          "cluster create", "NODE=HOST[:PORT]...",
          "create the certificates of a new secured cluster, and an invitation for each node",
          {{"also", "ADDRESS...", "add these addresses to the certificates of all nodes, such as a load balancer's name"}},
          "The files go into the current folder. On each machine, run kahuna-node setup with its invitation. From then "
          "on, kahuna-cli connects to this cluster by default.",
          "kahuna-cli cluster create n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3")},
      {described_row("cluster move", "to HOST:PORT through DIR",
                     "close this cluster, and promote its standby without losing a write",
                     {{"certs", "DIR", "use these certificates for the standby (default: those of --certs)"},
                      {"wait", "TIME", "wait at most this long for each step (default: 2m)"}},
                     "DIR is the folder of backups that the standby follows. Repeat the command if it was interrupted.",
                     "kahuna-cli cluster move to standby:4870 through /backup")},
      {described_row("cluster move", "cancel", "open this cluster again after an unfinished move",
                     {{"certs", "DIR", "use these certificates for the standby (default: those of --certs)"},
                      {"anyway", "", "open it although the standby may be serving"}},
                     {}, "kahuna-cli cluster move cancel")},
      {described_row("elect", "NAME", "wait to become the leader, and run a program while leading",
                     {{"note", "TEXT", "attach a text, which the command observe shows (default: the host name)"},
                      {"wait", "TIME", "wait at most this long to become the leader"},
                      {"ttl", "TIME", "lose the leadership if no node answers for this long (default: 10s)"},
                      {"grace", "TIME", "wait this long between SIGTERM and SIGKILL (default: 5s)"},
                      {"delay", "TIME",
                       "let nobody else lead for this long after the leadership is lost (default: the grace period plus 2s)"}},
                     "If the leadership is lost, the program is stopped, and elect waits again.",
                     "kahuna-cli elect orders -- /usr/bin/orders --port 8080"),
       " -- COMMAND"},
      {described_row("console", "[PORT]", "serve the web console on this machine", {}, "Without PORT, a free port is chosen.",
                     "kahuna-cli console 8080")},
      {described_row("certs node", "NAME=ADDRESS...", "create or renew certificates for nodes, in the folder certs",
                     {{"also", "ADDRESS...", "add these addresses to all the certificates"}},
                     "Separate several addresses of one node with commas.", "kahuna-cli certs node n1=10.0.0.1 n2=10.0.0.2")},
      {described_row("certs user", "NAME...", "create or renew certificates for users, in the folder certs", {}, {},
                     "kahuna-cli certs user admin")}};
  return rows;
}

}  // namespace kahuna::shell
