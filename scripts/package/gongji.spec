# The RPM package. scripts/package.sh defines `tree`, which has the files of the Debian package, and `release_version`.
# Both packages run the same scripts when they are installed and removed.

# The files are ready, and may be for another processor than the builder's.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w6.xzdio
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _build_name_fmt %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm

Name: gongji
Version: %{release_version}
Release: 1
Summary: Ledger of mutual aid between medical-insurance accounts
License: Apache-2.0
AutoReqProv: no
Requires: glibc >= 2.17
Requires(post): /usr/sbin/useradd

%description
Gongji (共济) is a replicated ledger for the mutual aid of medical-insurance
personal accounts across China's provinces. This package runs the node of a
province, and has all commands for its operators, auditors and finance staff.
It also has the bridge to a province's own book of personal accounts,
the job that loads its daily exports, the gateway for hospitals,
and the desk for clerks.

%install
cp -a '%{tree}/etc' '%{tree}/usr' '%{buildroot}'
cd '%{buildroot}'
rm -r etc/needrestart
mv usr/share/zsh/vendor-completions usr/share/zsh/site-functions

%post -f %{tree}/DEBIAN/postinst
set -- configure

%preun -f %{tree}/DEBIAN/prerm
# The argument is the number of versions that stay installed.
[ "$1" != 0 ] || set -- remove

%postun -f %{tree}/DEBIAN/postrm
[ "$1" != 0 ] || set -- purge

%files
%defattr(-,root,root,-)
%dir /etc/gongji
%config(noreplace) /etc/gongji/*.toml
%config(noreplace) /etc/default/gongji-*
/usr/bin/gongji
/usr/bin/gongji-bridge
/usr/lib/systemd/system/*
/usr/share/bash-completion/completions/gongji
/usr/share/fish/vendor_completions.d/gongji.fish
/usr/share/zsh/site-functions/_gongji
/usr/share/doc/gongji
/usr/share/java/gongji-client.jar
/usr/share/man/man1/*
