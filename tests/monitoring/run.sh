#!/bin/sh
# Tests the alerts for Prometheus. Ends with 77 where there is no promtool.
set -eu
. "$(dirname "$0")/../../scripts/help.sh"
cd "$(dirname "$0")"
command -v promtool >/dev/null || { echo "needs promtool, which is in Debian's package prometheus"; exit 77; }
promtool check rules ../../docs/monitoring/*alerts.yml
promtool test rules alerts.yml bridge-alerts.yml desk-alerts.yml gateway-alerts.yml
