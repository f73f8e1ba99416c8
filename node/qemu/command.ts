/**
 * The command that runs stock QEMU with its memory in a file that the host serves.
 *
 *     host ── relay ── FUSE ── memory file ── shared mapping ── QEMU
 *
 * The kernel tracks which pages of the mapping are written, and an `fsync` hands just those to the
 * host. So the pause for a checkpoint does not grow with the size of the memory.
 *
 * As in ../block/sandbox-script.ts, the script is process 1 of a PID namespace with private mounts,
 * and ends when its stdin closes. The kernel then removes everything, also after SIGKILL.
 */
import { monitorFlags } from "../block/qemu-monitor.ts";
import { AS_ROOT } from "../block/sandbox-script.ts";
import { line, quote } from "../block/shell.ts";
import { RELAY } from "./memory-file.ts";

/** The sockets that the command inherits. */
export const FD = {
  disk: 3,
  network: 4,
  monitor: 5,
  devices: 6,
  memory: 7,
  sync: 8,
  exit: 9,
  /** Only a compose guest uses these: the output of its members, and its supervisor's reports. */
  output: 10,
  reports: 11,
} as const;

const ROOT = "/dev/shm";
const MEMORY_FILE = `${ROOT}/memory`;
/** Where QEMU saves the state of its processors and devices. */
export const DEVICES_FILE = `${ROOT}/devices`;

/**
 * Of two bytes on stdin, the first syncs the memory, and the second prints the device state after
 * its length. The host must not open the memory file itself, since it would wait for its own reply.
 */
const SYNC = `use strict; use IO::Handle; $| = 1; undef $/;
  open my $memory, "+<", "${MEMORY_FILE}" or die "memory: $!";
  while (sysread STDIN, $_, 1) {
    $memory->sync or die "fsync: $!";
    sysread STDIN, $_, 1 or last;
    open my $devices, "<:raw", "${DEVICES_FILE}" or die "devices: $!";
    print pack "N/a*", <$devices>;
  }`;

/**
 * @param qemu boots the image from fd 3, and has a network card on the undefined backend `net`
 * @param isResumed QEMU waits for a device state instead of booting
 * @param isContainer it is a compose guest's, whose host may become root
 */
export function checkpointCommand(
  qemu: readonly string[],
  memoryBytes: number,
  isResumed: boolean,
  isContainer = false,
): readonly [string, ...string[]] {
  const channels = isContainer ? (["output", "reports"] as const) : [];
  const isRoot = isContainer || process.getuid?.() === 0;
  const flags = [
    ...[
      "-object",
      `memory-backend-file,id=ram,size=${memoryBytes},mem-path=${MEMORY_FILE},share=on`,
    ],
    // A saved device state has neither the description nor the configuration of a migration.
    ...["-machine", "memory-backend=ram,suppress-vmdesc=on"],
    ...["-global", "migration.send-configuration=off"],
    ...["-netdev", `socket,id=net,fd=${FD.network}`],
    ...channels.flatMap((name) => ["-chardev", `socket,id=${name},fd=${FD[name]}`]),
    ...monitorFlags(FD.monitor),
    ...(isResumed ? ["-incoming", "defer"] : []),
  ];
  // Under root, QEMU runs as another user.
  const access = isRoot ? ",allow_other" : "";
  const script = `{ (set -e
    ulimit -c 0
    mount -t tmpfs tmpfs ${ROOT}
    : >${MEMORY_FILE}
    # The relay has no use for the disk's descriptor.
    {
      mount -cin -t fuse -o fd=3,rootmode=100000,user_id=0,group_id=0${access} memory ${MEMORY_FILE}
      perl -e ${quote(RELAY)} <&3 >&${FD.memory} &
    } 3<>/dev/fuse
    perl -e ${quote(SYNC)} <&${FD.sync} >&${FD.sync} &
    exec ${line([...qemu, ...flags])} ${FD.memory}<&- ${FD.sync}<&- ${FD.exit}>&-)
    echo $? >&${FD.exit}; } &
    read -r _`;
  const spaces = ["--mount", "--pid", "--mount-proc", "--fork", "--kill-child"];
  if (isContainer) return ["setpriv", ...AS_ROOT, "unshare", ...spaces, "sh", "-c", script];
  return ["unshare", ...(isRoot ? [] : ["--map-root-user"]), ...spaces, "sh", "-c", script];
}
