# shellcheck shell=bash disable=SC2154
# The scenario `restore` of run.sh. The national agency (11), Jiangsu (32) and Henan (41) each have their own inventory and keys.
is_revoked() { ! gongji query policy --certs stolen --addr "10.0.$1:7701" >said 2>&1 && grep -qi revoked said; }
has_metric() { grep -q "^$2" <<<"$(curl --silent --noproxy '*' --insecure "https://10.0.$1:7703/metrics")"; }
boot_henan() { boot 41.1 "$image" && cp -a "$packages/python3.7" host41.1/opt/; }
# The national operator runs so many of the commands that a playbook has printed, or all.
obey() { grep -o '"gongji cluster [^"]*' said | cut -c 2- | sort -u | head -n "${1:-9}" | GONGJI_CERTS=11/keys sh -ex; }

for host in 11.1 11.4 32.1 32.2 32.3; do boot $host "$image"; done
boot_henan

step "from nothing to a first payment"
prepare 32.2
cp person.key 11/
follow 11 'cp .*inventory.national.yml'
sed -i '/gongji_users/s/]/, platform]/' 11/inventory.yml
certify 11
play 11 deploy
follow 11 'gongji scheme start'
follow 32 'cp .*inventory.example.yml'
sed -i '/gongji_users/s|]|, institution/H32050000001]|' 32/inventory.yml
certify 32
for host in 32.2 32.3; do self_signed $host host$host/etc/gongji/gateway/tls/server; done
cat host32.?/etc/gongji/gateway/tls/server.crt >gateways.crt
self_signed 32.2 host32.2/etc/gongji/bridge/tls/client
refused 32 deploy 'gongji cluster add-learner --wait 32000001=10.0.32.1:7700,10.0.32.1:7701'
follow 11 'gongji cluster add-learner'
play 32 deploy
follow 11 'gongji send enrol-and-propose' -o json
RELATION=$(sed 's/.*"relation":"\([0-9-]*\)".*/\1/' said)
export RELATION
follow 11 'gongji send set-quota'
wait_for has_quota 500000
follow 32 'gongji send register-institution'
follow 32 'gongji send revise-bill'
echo first >paid
[ "$(wc -l <commands)" -le 18 ] || fail "it has taken $(wc -l <commands) commands"
pay 4
check_books

step "the daily job loads an export, and the bridge compares the book"
on 32.2 sh -c 'cd /var/lib/gongji-load; printf "institution,area,status\nH32050000002,320500,normal\n" >institutions.csv; touch institutions.csv.ok'
on 32.2 systemctl is-active gongji-load.timer
on 32.2 systemctl is-active gongji-bridge-compare.timer
# A run of the timer may have begun before the marker.
on 32.2 sh -c 'systemctl start gongji-load && systemctl start gongji-load gongji-bridge-compare'
gongji query institutions 32 | grep H32050000002
grep 'the books agree' host32.2/var/lib/gongji-bridge/compare.txt

step "a second run changes nothing"
play 32 request && is_unchanged
play 32 deploy && is_unchanged
play 11 deploy --limit host4 && is_unchanged
if type promtool >/dev/null; then
  sed "s|/etc/|$PWD/host32.2/etc/|" host32.2/etc/prometheus/gongji/prometheus.yml >prometheus.yml
  promtool check config prometheus.yml | grep '4 rule files'
fi
[ "$(grep -l 'scope: national' host*/etc/prometheus/gongji/prometheus.yml)" = host11.4/etc/prometheus/gongji/prometheus.yml ] ||
  fail "the national Prometheus, and no other, must watch all provinces"
sed -i 's/32000001/32000009/' 32/inventory.yml
refused 32 deploy 'does not have the data of node 32000009'
sed -i 's/32000009/32000001, gongji_voter: true/' 32/inventory.yml
refused 32 renew 'gongji cluster promote 32000001'
obey

step "Henan forgets to join"
cat >41/inventory.yml <<END
all:
  vars:
    gongji_province: 41
    gongji_package: gongji_0.8.0_amd64.deb
    ansible_python_interpreter: /opt/python3.7/bin/python3.7
nodes:
  hosts: { host1: { ansible_host: 10.0.41.1, gongji_node: 41000001, gongji_voter: true } }
backups: { hosts: { host1: {} } }
monitors: { hosts: { host1: {} } }
END
play 41 request --check
certify 41
refused 41 deploy 'there may be a cluster already'
on 41.1 sh -c 'rm /etc/gongji/backup/operator.*'
sed -i '/gongji_province/a\    gongji_join: ["10.0.11.1:7701"]' 41/inventory.yml

step "its joining is interrupted"
certify 41
refused 41 deploy 'add-learner --wait 41000001'
obey 1
refused 41 deploy 'promote 41000001'
obey
play 41 deploy
wait_for has_metric 41.1 'gongji_archive_last_timestamp_seconds{service="national"}'
wait_for has_metric 41.1 'gongji_archive_last_timestamp_seconds{service="province"}'

step "its voter dies"
destroy 41.1
for host in 11.1 32.1; do wait_for has_metric $host 'gongji_quorum_spare 0'; done
pay 4
boot_henan
sed -i 's/41000001/41000002/; /^backups/d' 41/inventory.yml
certify 41
refused 41 deploy 'gongji cluster replace 41000001 41000002='
obey
play 41 upgrade
wait_for has_metric 32.1 'gongji_quorum_spare 1'

step "a revocation"
client stolen reader/32
gongji query policy --certs stolen >/dev/null
gongji cert revoke reader/32
install -m 644 ca/ca.crl host11.1/etc/gongji/certs/
for host in 11.1 32.1 41.1; do wait_for is_revoked $host; done
pay 20
check_books
archive 11.4

step "the cluster is restored"
destroy 11.1
on 32.1 systemctl disable --now gongji
boot 11.1 "$image"
certify 11
# The list must come from the backup.
rm 11/certificates/ca.crl
refused 11 deploy 'no other is founded'
play 11 restore
refused 41 deploy 'node 41000002 is in cluster'
for office in 32 41; do
  refused $office restore add-learner
  obey
  play $office restore
done
play 11 restore && is_unchanged
wait_for has_metric 32.1 'gongji_quorum_spare 1'
wait_for has_metric 32.1 'gongji_catching_up{province="32"} 1'
check_books
for host in 11.1 32.1 41.1; do wait_for is_revoked $host; done
pay 4
check_books
