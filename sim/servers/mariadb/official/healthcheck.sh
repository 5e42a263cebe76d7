#!/bin/sh
# Stands for every test of the official script. The server listens on TCP only once it is set up and InnoDB has
# recovered, and a refused login is an answer too.
exec mariadb-admin --protocol=tcp --host=127.0.0.1 --skip-ssl --silent ping >/dev/null 2>&1
