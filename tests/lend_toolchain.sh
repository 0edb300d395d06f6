# shellcheck shell=bash
# Sourced by the tests that build in a separate Debian, never run.

# lend_toolchain ROOT: Debian has no packages of the required GCC, CMake and Node.js, so that system gets those of this machine, from
# /opt and /usr/local. The caller must have a mount namespace of its own.
lend_toolchain() {
  local folder
  for folder in /opt /usr/local; do mount --bind -o ro "$folder" "$1$folder" || return; done
}
