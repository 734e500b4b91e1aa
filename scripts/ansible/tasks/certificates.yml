# Checks the certificates of a host in a temporary folder. In the stage `install`, it also puts them in place.
- name: Certificates, stage {{ stage }}
  ansible.builtin.shell: |
    set -eu
    new=$(mktemp -d)
    trap 'rm -r "$new"' EXIT
    cd "$new"
    {{ 'cat >ca.crl.new' if revoked else '' }}
    echo {{ authority | quote }} >ca.crt
    ln -s {{ item.certs }}/{{ item.stem }}.key .
    if [ -e {{ item.certs }}/{{ item.stem }}.crt ] && gongji cert show {{ item.certs }} >&2; then
      cp {{ item.certs }}/{{ item.stem }}.crt .
      gongji cert show . >&2 || { echo "ca.crt must keep the authority of the present certificate" >&2; exit 1; }
    fi
    echo {{ certificate | quote }} >{{ item.stem }}.crt
    [ ! -e ca.crl.new ] || mv ca.crl.new ca.crl
    gongji cert show . >shown && grep -qF ' {{ item.holder }} ' shown || { cat shown >&2; exit 1; }
    [ {{ stage }} = install ] || exit 0
    for file in ca.crt {{ item.stem }}.crt {{ 'ca.crl' if revoked else '' }}; do
      cmp --silent "$file" "{{ item.certs }}/$file" || install --verbose --mode 644 "$file" {{ item.certs }}
    done
  # The list may be longer than an argument of a command.
  args:
    stdin: "{{ revoked }}"
  vars:
    certificate: "{{ lookup('ansible.builtin.file', batch ~ '/' ~ inventory_hostname ~ '-' ~ item.holder | replace('/', '-') ~ '.crt') }}"
  loop: "{{ own_programs }}"
  loop_control: { label: "{{ item.holder }}" }
  register: copied
  changed_when: copied.stdout != ""
