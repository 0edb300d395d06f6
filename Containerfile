# A node in a container, from the packages that scripts/package builds:
#
#   buildah build -t kahuna -f Containerfile build/package
#
# docs/operate/installing.md, "Containers", says how to run it.
ARG BASE=docker.io/library/debian:12-slim
FROM ${BASE}
# A number that does not change, for the owner of mounted disks.
RUN groupadd --system --gid 4870 kahuna && useradd --system --uid 4870 --gid 4870 --home-dir /var/lib/kahuna kahuna
COPY kahuna-server_*.deb kahuna-client_*.deb /tmp/
# A slim image leaves out /usr/share/doc, from where the node serves the manual.
RUN echo 'path-include /usr/share/doc/kahuna/*' >/etc/dpkg/dpkg.cfg.d/kahuna
RUN apt-get update && apt-get install -y --no-install-recommends /tmp/kahuna-*.deb && rm -rf /tmp/kahuna-*.deb /var/lib/apt/lists/*
USER 4870:4870
WORKDIR /var/lib/kahuna
# Without a mount, the data goes into an anonymous volume, which stays unless it is removed with its container.
VOLUME /var/lib/kahuna
EXPOSE 4870 4871
ENTRYPOINT ["kahuna-node", "--config", "/etc/kahuna/kahuna-node.conf"]
