#!/bin/sh
# Makes the files of this folder with OpenSSL 3. Each authority of province 32 has revoked its holder's certificate.
set -eu
here=$(dirname "$(realpath "$0")") folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"
printf '[ca]\ndefault_ca=c\n[c]\ndatabase=index\ncertificate=ca.crt\nprivate_key=ca.key\ndefault_crl_days=30\ncrlnumber=number\n' >settings
printf 'subjectAltName=URI:spiffe://gongji/gateway/32\nextendedKeyUsage=clientAuth\n' >extensions
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=gateway -keyout "$here/holder.key" -out holder.csr
# Certificates from 2020 on suit every clock.
dates='-startdate 20200101000000Z -enddate 21200101000000Z'

authority() { # name, key, digest of certificates, digest of the list, further flags
  : >index
  echo 01 | tee number >serial
  openssl genpkey -algorithm "$2" -out ca.key
  # shellcheck disable=SC2086
  {
    openssl req -x509 -key ca.key -days 36500 -subj "/CN=$1" "-$3" $5 -out ca.crt
    printf 'serial=serial\npolicy=p\n[p]\ncommonName=supplied\n' | cat settings - >signing
    openssl ca -config signing -batch -notext -outdir . -in holder.csr -extfile extensions $dates -md "$3" $5 -out "$here/$1-holder.crt"
    openssl ca -config settings -revoke "$here/$1-holder.crt" -md "$4"
    openssl ca -config settings -gencrl -md "$4" $5 -out "$here/$1.crl"
  }
  cp ca.crt "$here/$1.crt"
}
authority sm2 SM2 sm3 sm3 '-sigopt distid:1234567812345678'
authority sha1 RSA sha256 sha1 ''
rm "$here/sha1-holder.crt" "$here/sha1.crt"
