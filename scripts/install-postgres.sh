#!/bin/sh
# Installs PostgreSQL 14 to 18, the servers and programs of the longer suites, where `backup`, `restore` and `drill` find
# them, unless they are there. It uses our own command, as a user would.
set -eu
cd "$(dirname "$0")/.."
exec node dist/ledgerhold.js postgres install 14 15 16 17 18
