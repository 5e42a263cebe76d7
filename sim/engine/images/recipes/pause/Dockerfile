# Owns a pod's network namespace and does nothing else. Process 1 has no default signal handlers, hence the trap.
ARG BASE
FROM ${BASE} AS base
FROM scratch
COPY --from=base /bin/busybox /bin/busybox
USER 65534:65534
CMD ["/bin/busybox", "sh", "-c", "trap 'exit 0' TERM INT; while :; do /bin/busybox sleep 2147483647 & wait $!; done"]
