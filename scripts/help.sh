# shellcheck shell=sh
# A script sources this file before it does anything else. If one of its arguments is --help or -h, it then prints the
# comment at its head, and ends. `usage` prints that comment, too.
usage() { sed -n '1d; /^#/!q; /^# shellcheck /d; s/^# \{0,1\}//p' "$0"; }

for help_argument in "$@"; do
  case $help_argument in --help | -h) usage && exit 0 ;; esac
done
