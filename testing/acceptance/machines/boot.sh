#!/bin/bash
# boot.sh CHECKOUT PROGRAMS NAME...: the first process in the namespaces of tests/machines.py. All others end with it.
#
# Each machine has a network namespace on the bridge `lan`, and a copy-on-write view of this machine's files in /run/NAME/root.
set -eu
[ $$ = 1 ]
checkout=$1 programs=$2 && shift 2
umask 022
mount -n -t tmpfs tmpfs /run
ip link add lan address 02:00:00:00:00:fe type bridge
ip address add 192.168.77.254/24 dev lan
ip link set lan up
echo 127.0.0.1 localhost >/run/hosts
number=0
for name; do
    root=/run/$name/root address=192.168.77.$((++number))
    echo "$address $name" >>/run/hosts
    ip netns add "$name"
    ip link add name "$name" type veth peer name eth0 netns "$name"
    ip link set dev "$name" master lan up
    printf '%s\n' "link set lo up" "address add $address/24 dev eth0" "link set eth0 up" | ip -netns "$name" -batch -
    mkdir -p "/run/$name"/{root,upper,work}
    mount -t overlay overlay -o "lowerdir=/,upperdir=/run/$name/upper,workdir=/run/$name/work" "$root"
    mount --rbind /dev "$root/dev"
    mount -t proc proc "$root/proc"
    # These start empty, whatever is installed here.
    for path in run root var/{lib,log,backups} etc/{synod,postgresql,prometheus,nginx/conf.d,nginx/sites-enabled}; do
        mount -t tmpfs -o X-mount.mkdir,mode=755 tmpfs "$root/$path"
    done
    for path in tmp dev/shm; do mount -t tmpfs tmpfs "$root/$path"; done
    mount --bind -o X-mount.mkdir,ro "$checkout" "$root/run/checkout"
    mount --bind -o X-mount.mkdir,ro "$programs" "$root/run/programs"
    mkdir -p "$root"/run/units "$root/run/machines"
done
for name; do
    root=/run/$name/root
    cp --remove-destination /run/hosts "$root/etc/hosts"
    rm -f "$root/etc/resolv.conf"
    outside=/proc/1/root
    for other; do ln -s "$outside/run/$other/root" "$root/run/machines/$other"; done
done
echo booted
# While bash waits for the end of its input, it reaps orphans.
cat
exit
