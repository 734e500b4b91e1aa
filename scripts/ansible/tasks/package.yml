# Installs the inventory's package, unless the host has its version. That restarts no service.
- name: Copy the package
  ansible.builtin.copy:
    src: "{{ [inventory_dir, gongji_package] | path_join }}"
    dest: "/var/cache/gongji{{ gongji_package | splitext | last }}"
    mode: "0644"

# The modules for apt and dnf need libraries that a host without a network may lack.
- name: Install the package
  ansible.builtin.shell: |
    set -eu
    file=/var/cache/gongji{{ gongji_package | splitext | last }}
    if [ "${file##*.}" = deb ]; then
      wanted="install ok installed $(dpkg-deb --field "$file" Version)"
      [ "$(dpkg-query --show --showformat '${Status} ${Version}' gongji)" != "$wanted" ] || exit 0
      dpkg --force-confold --install "$file"
    else
      [ "$(rpm --query gongji)" != "$(rpm --query --package "$file")" ] || exit 0
      rpm --upgrade --oldpackage --verbose "$file"
    fi
  register: installation
  changed_when: installation.stdout != ""
