# Lets a bridge compare its book every day. A book with procedures is exported for the daily job instead.
- name: Start the timer of the comparison
  ansible.builtin.systemd:
    name: gongji-bridge-compare.timer
    state: "{{ 'started' if is_by_http else 'stopped' }}"
    enabled: "{{ is_by_http }}"
  vars:
    is_by_http: "{{ gongji_bridge_settings is search('(?m)^[ []*book *[].=]') }}"
