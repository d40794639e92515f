FROM scratch
COPY billing /
USER 1000
ENTRYPOINT ["/billing"]
