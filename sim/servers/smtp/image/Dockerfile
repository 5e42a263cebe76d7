# Mailpit from conda-forge, laid out like axllent/mailpit.
ARG BASE
FROM ${BASE}
COPY mailpit /mailpit
EXPOSE 1025 8025
ENTRYPOINT ["/mailpit"]
CMD []
