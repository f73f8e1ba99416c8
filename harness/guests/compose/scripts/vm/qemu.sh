#!/bin/sh
# Starts the VM's QEMU. It begins as root, in the namespaces of node/qemu/command.ts.
# Usage: qemu.sh members|disk <QEMU's other flags>...
# `disk` boots from the volume's first sector instead, for the proof of KVM.
set -eu
vm=/opt/faultline-vm
boot=$1
shift

# A checkpoint stops the clock at any moment, which the kernel must not take for a faulty one.
kernel="console=ttyS0 8250.nr_uarts=1 quiet panic=-1 no_timer_check tsc=reliable nowatchdog"
# These would cost the emulator time, or a checkpoint pages.
kernel="$kernel mitigations=off cryptomgr.notests init_on_alloc=0 transparent_hugepage=never audit=0"
# The members' plan names the engine's AppArmor profile, which this kernel does not have.
kernel="$kernel apparmor=0"

if [ "$boot" = members ]; then
  until [ -e /tmp/disks-built ]; do sleep 0.05; done
  if [ ! -e /state/vm/system ]; then
    echo "the VM's disks were not built: $(cat /tmp/disks-built)"
    exit 1
  fi
  set -- "$@" -kernel $vm/kernel -initrd $vm/initrd -append "$kernel"
  for disk in system roots; do
    : >/dev/shm/$disk
    mount --bind -o ro /state/vm/$disk /dev/shm/$disk
    set -- "$@" -device "virtio-blk-pci,drive=$disk" \
      -blockdev "driver=file,filename=/dev/shm/$disk,read-only=on,locking=off,node-name=$disk"
  done
fi

export QEMU_MODULE_DIR=$vm/emulator
# A modern virtio device would add the state of 1,024 queues to each checkpoint.
exec setpriv --reuid=65534 --regid=65534 --clear-groups --pdeathsig KILL -- \
  $vm/emulator/lib64/ld-linux-x86-64.so.2 --library-path $vm/emulator/lib/x86_64-linux-gnu \
  $vm/emulator/usr/bin/qemu-system-x86_64 -L $vm/emulator \
  -nodefaults -no-user-config -sandbox on -display none -serial stdio -no-reboot \
  -machine q35,sata=off,smbus=off,smm=off,i8042=off,vmport=off,hpet=off \
  -global virtio-pci.disable-modern=on -device virtio-serial-pci,max_ports=3 \
  -device virtserialport,nr=1,chardev=output -device virtserialport,nr=2,chardev=reports \
  -blockdev driver=nbd,server.type=fd,server.str=3,node-name=disk -device virtio-blk-pci,drive=disk \
  -device virtio-net-pci,netdev=net,romfile= -device virtio-rng-pci "$@"
