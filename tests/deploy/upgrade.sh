# shellcheck shell=bash disable=SC2154
# The scenario `upgrade` of run.sh. Its inventory is the example of the last release, with three voters and backups of its own.
old() { released/usr/bin/gongji "$@"; }
settings() { cat host32.?/etc/gongji/{node,bridge}.toml host32.?/etc/default/gongji* 2>/dev/null | cksum || true; }
runs_old_program() { grep -q 'gongji.*deleted' <<<"$(on "$1" sh -c 'ls -l /proc/[0-9]*/exe' 2>/dev/null)"; }

# The nation opens two areas, and a daughter gives her father 5,000 yuan in the app.
open_scheme() {
  local from
  from=$(date -d '+15 seconds' --iso-8601=seconds)
  old scheme areas --province 32 | old submit
  old scheme key person.key
  for area in 320100 320500; do old send set-area-open --caller national --area $area --from "$from"; done
  old send set-account-keeping --caller province:32 --province 32 --outside --effective "$from"
  old send register-institution --caller province:32 --institution H32050000001 --kind hospital --area 320500 --wallet-open
  until [ "$(date +%s)" -gt "$(date -d "$from" +%s)" ]; do sleep 1; done
  RELATION=$(old send enrol-and-propose --caller "person:$DAUGHTER" --donor "$DAUGHTER" --beneficiary "$FATHER" \
    --kinship parent --donor-enrolment-insurance employee --donor-enrolment-area 320100 --beneficiary-enrolment-insurance resident \
    --beneficiary-enrolment-area 320500 -o json | sed 's/.*"relation":"\([0-9-]*\)".*/\1/')
  old send set-quota --caller "person:$DAUGHTER" --relation "$RELATION" --amount 4000
  wait_for has_quota 400000
}

step "deploy the last release"
export GATEWAYS="10.0.32.1 10.0.32.2"
for host in 32.{1..4}; do boot "$host" "$image"; done
dpkg-deb --extract "$packages/$release.deb" released
ln -s "$packages/$release.deb" 32/gongji_0.7.0_amd64.deb
prepare 32.3
client everybody national province/32 platform operator
export GONGJI_ADDR=10.0.32.1:7701,10.0.32.2:7701,10.0.32.3:7701 GONGJI_CERTS=$PWD/everybody
PLAYBOOKS=${PLAYBOOKS/installed/released}
follow 32 'cp .*inventory.example.yml'
sed -i '/gongji_join/d; s/gongji_found: false/gongji_found: true/; s/{ host2: {} }/{ host3: {} }/; s/host2: { ansible_host: 10.0.32.2 }/host2: {}/
  /gongji_node: 32000001/a\    host2: { ansible_host: 10.0.32.2, gongji_node: 32000002 }\n    host3: { ansible_host: 10.0.32.3, gongji_node: 32000003 }
  /^gateways:/i backups: { hosts: { host4: { ansible_host: 10.0.32.4 } } }' 32/inventory.yml
certify 32
for host in 32.1 32.2; do self_signed $host host$host/etc/gongji/gateway/tls/server; done
cat host32.?/etc/gongji/gateway/tls/server.crt >gateways.crt
self_signed 32.2 host32.2/etc/gongji/bridge/tls/client
play 32 deploy
PLAYBOOKS=${PLAYBOOKS/released/installed}
open_scheme >/dev/null
before=$(settings)
pay 40000 &
hospital=$!
sed -i 's/gongji_0.7.0/gongji_0.8.0/' 32/inventory.yml

step "no upgrade while a voter is down"
on 32.3 systemctl stop gongji
refused 32 upgrade 'keeps its quorum'
on 32.3 systemctl start gongji

step "upgrade the nodes alone, and finalize"
sed -i.whole '/^gateways:/,$d' 32/inventory.yml
play 32 upgrade
gongji upgrade finalize
for host in 32.{1..3}; do runs_old_program "$host" || fail "host $host has no old program to try"; done
old send set-quota --caller "person:$DAUGHTER" --relation "$RELATION" --amount 1000
gongji send revise-bill --caller institution:H32050000001 --bill B1 --revision 1 --beneficiary "$FATHER" --amount 0.10
echo B1 >>paid
touch stop
wait $hospital || fail "a settlement has had no aid"
rm stop
pay 4
check_books
old status
old query relation "$RELATION"
curl --fail --silent --noproxy '*' http://10.0.32.3:7708/readyz
mkdir by-old
old backup save --out by-old
pay 1
old backup log --out by-old
gongji backup verify --from by-old

step "upgrade the rest"
pay 40000 &
hospital=$!
mv 32/inventory.yml.whole 32/inventory.yml
play 32 upgrade
for host in 32.{1..3}; do ! runs_old_program "$host" || fail "host $host runs an old program"; done
[ "$(settings)" = "$before" ] || fail "the settings have changed"

step "renew all certificates, and revoke the former ones"
cp -R 32/certificates former
follow 32 'gongji cert sign-batch' --ca ../ca
play 32 renew
while read -r file name _; do
  gongji cert revoke "$name" --serial "$(openssl x509 -noout -serial -in "former/${file%csr}crt" | cut -d = -f 2 | tr A-F a-f)" >/dev/null
done <former/requests.txt
cp ca/ca.crl 32/certificates/
play 32 renew
play 32 upgrade && is_unchanged
refused 32 deploy 'must not have the pseudonymisation key'
touch stop
wait $hospital || fail "a settlement has had no aid"
check_books

step "the first backup and the archived log lead to the last payment"
last=$(gongji query relation "$RELATION" -o json | sed 's/.*"header":{[^}]*index":"\([0-9]*\)".*/\1/')
archive 32.4
gongji backup verify --from "$(find host32.4/srv/backup -name '*.backup' | sort | head -n 1)" --log host32.4/srv/backup --scratch . --until "$last"
