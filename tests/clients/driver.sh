# Sends the lines of its input with client/other/gongji.sh, for judge.py.
nodes=$1 fingerprint=${FINGERPRINT:-}
shift
. "$(dirname "$0")/../../client/other/gongji.sh"
while IFS= read -r line; do
  submit "$line"
  echo "$outcome"
done
