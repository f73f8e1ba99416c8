/**
 * The command that mounts an NBD device and runs a program on it.
 *
 *     fd 3 ── nbdfuse ── loop device ── ext4 ── program      as root
 *     fd 3 ── nbdfuse ── fuse2fs ────────────── program      otherwise
 *
 * The kernel does all the clean-up, so it also happens after SIGKILL. The script is process 1 of a
 * PID namespace, whose end kills every descendant. The mounts are private and lie on a private
 * tmpfs. The loop device detaches itself with its file system.
 *
 * ext4 is mounted in a second mount namespace, which nbdfuse is not in. The last process to leave a
 * namespace unmounts it, and nbdfuse would wait for ever for its own reply.
 *
 * nbdfuse runs single-threaded. The loop device waits for each flush anyway, and with several threads
 * a reply can overtake nbdfuse's count of the commands in flight, which aborts it.
 *
 * Each line on stdin names a signal for all processes, and EOF ends them. Fd 4 reports `mounted`,
 * and `exit <status>` when the program or an earlier step ends. An isolated program's first boot
 * also reports `installing`, and the line `flush` is that of page-cache.ts.
 */
import {
  attachData,
  copyData,
  enterView,
  type Isolation,
  mountView,
  startNetwork,
} from "./isolation-script.ts";
import { line, quote } from "./shell.ts";
import { withSyncRelay } from "./sync-relay.ts";

/** A private tmpfs is mounted here, so the program's POSIX shared memory ends with the sandbox. */
const ROOT = "/dev/shm";
const DISK = `${ROOT}/device/disk`;
const VOLUME = `${ROOT}/volume`;
/** The program's working directory, on the device. Only the sandbox can see it. */
export const DATA_DIR = `${VOLUME}/data`;
/** An empty file beside `DATA_DIR`, which exists once the install has ended. */
export const INSTALLED = "installed";
/** In a bare sandbox, a link to the loop device. It ends with the sandbox, so it is never stale. */
export const LOOP_LINK = `${ROOT}/loop`;
const CACHE_PIPE = `${ROOT}/.cache`;
const NOBODY = 65_534;
export const AS_ROOT = ["--reuid=0", "--regid=0", "--clear-groups", "--inh-caps=-all"];

export interface SandboxProgram {
  /** Runs once on a new file system. If it is interrupted, it runs again in an empty folder. */
  readonly install?: readonly string[] | undefined;
  readonly command: readonly string[];
  /** Runs `install` and `command` as `nobody`. */
  readonly isUnprivileged: boolean;
  /** Lets both commands mount file systems. `isUnprivileged` then only sets `DATA_DIR`'s owner. */
  readonly keepsPrivileges?: boolean | undefined;
  /**
   * A new file system is empty, and the command runs in its root, without `install`. Another
   * program may then mount the device too, through `LOOP_LINK`. Only for root.
   */
  readonly isBare?: boolean | undefined;
  readonly isolation?: Isolation | undefined;
  /**
   * The command boots the members of a compose guest, each of which installs itself. This process
   * is not root, but may become it.
   */
  readonly isContainer?: boolean | undefined;
}

export interface SandboxPlan extends SandboxProgram {
  /** The device has no file system yet. */
  readonly isBlank: boolean;
  /** Only root can use a loop device. Other users get a user namespace and fuse2fs. */
  readonly isRoot: boolean;
}

const waitFor = (test: string): string => `until ${test}; do kill -0 $!; sleep 0.005; done`;

/**
 * The owner of the files is the same with and without root, so either can open a data folder. An
 * isolated program instead keeps the user's id, as in a shell, if fuse2fs can store it in 16 bits.
 */
function ownerOf({ isUnprivileged, isolation, isRoot }: SandboxPlan): number {
  if (isolation === undefined) return isUnprivileged ? NOBODY : 0;
  return isRoot ? isolation.user.uid : Math.min(isolation.user.uid, NOBODY);
}

/** The words before `install` and `command`, which set their root and their user. */
function launcherOf(plan: SandboxPlan, owner: number): readonly string[] {
  const { isolation, isRoot, isUnprivileged, keepsPrivileges } = plan;
  if (keepsPrivileges === true) return [];
  const group = isolation?.user.gid ?? owner;
  const ids = isRoot ? [`--reuid=${owner}`, `--regid=${group}`, "--clear-groups"] : [];
  const drop = ["setpriv", ...ids, "--inh-caps=-all", "--ambient-caps=-all", "--"];
  if (isolation === undefined) return drop;
  if (!isUnprivileged || owner !== 0) return [...enterView(isolation), ...drop];
  // The program refuses root but needs root's files, so a user namespace shows both as nobody.
  return enterView(isolation, [`--map-user=${NOBODY}`, `--map-group=${NOBODY}`]);
}

export function sandboxCommand(plan: SandboxPlan): readonly [string, ...string[]] {
  const { isolation } = plan;
  const owner = ownerOf(plan);
  const user = plan.isRoot ? [] : [`--map-user=${owner}`, `--map-group=${owner}`, "--keep-caps"];
  const script = `
    (set -e
    ${isolation === undefined ? "" : startNetwork(isolation)}
    mount -t tmpfs tmpfs ${ROOT}
    mkdir -m 755 ${ROOT}/device ${VOLUME}
    ${isolation === undefined ? "" : `(${mountView(isolation)}) 3<&- 4>&- & view=$!`}
    nbdfuse -s -P ${ROOT}/nbdfuse.pid ${DISK} --fd 3 4>&- &
    exec 3<&-
    ${waitFor(`[ -s ${ROOT}/nbdfuse.pid ]`)}
    ${plan.isBlank ? FORMAT : ""}
    ${plan.isRoot ? "" : mountFuse2fs(owner)}
    ${isolation === undefined ? "" : "wait $view"}
    exec unshare --mount sh -ec ${quote(programScript(plan, owner))}) </dev/null
    echo "exit $?" >&4`;
  const init = `sh -c ${quote(script)} &
    exec 3<&- 4>&- 5<&-
    while read -r signal; do
      case $signal in
        flush) echo "$signal" >${CACHE_PIPE} & ;;
        *) kill -s "$signal" -- -1 ;;
      esac
    done`;
  const spaces = ["--mount", "--ipc", "--pid", "--mount-proc", "--fork", "--kill-child"];
  const network = isolation === undefined ? [] : ["--net"];
  if (plan.isContainer === true)
    return ["setpriv", ...AS_ROOT, "unshare", ...spaces, "--uts", "sh", "-c", init];
  return ["unshare", ...user, ...spaces, ...network, "sh", "-c", init];
}

/** The device reads as zeros, so neither the inode tables nor the journal need clearing. */
const FORMAT = `mkfs.ext4 -q -F -b 4096 -m 0 -E nodiscard,lazy_itable_init=1,lazy_journal_init=1 ${DISK}`;

/**
 * fuse2fs does not write the journal, so the file system needs a repair after every crash. With
 * several threads, an unlink can overtake the close before it and leave a `.fuse_hidden` file.
 * Only `owner` exists in the user namespace, and the files of any other user are read-only there. The
 * kernel learns the owner of the mount's root from its first `stat`.
 */
function mountFuse2fs(owner: number): string {
  const chown = ["/", INSTALLED].flatMap((file) =>
    ["uid", "gid"].map((field) => `set_inode_field ${file} ${field} ${owner}`),
  );
  return `e2fsck -fy ${DISK} >/dev/null 2>&1 || [ $? -lt 4 ]
    printf '%s\\n' ${line(chown)} | debugfs -w -f - ${DISK} >/dev/null 2>&1
    fuse2fs -f -s -o fakeroot ${DISK} ${VOLUME} 4>&- &
    ${waitFor(`[ -d ${VOLUME}/lost+found ]`)}
    stat ${VOLUME} >/dev/null`;
}

/**
 * `mount` queries the file of every loop device in /sys/block, which blocks while another sandbox is
 * stopped. Hiding that folder keeps a hung host from delaying its peer's takeover.
 */
const MOUNT_LOOP = `mount -t tmpfs tmpfs /sys/block
    mount -t ext4 -o loop,noatime,noinit_itable ${DISK} ${VOLUME}
    umount /sys/block
    losetup --direct-io=on "$(findmnt -no SOURCE ${VOLUME})"`;

/**
 * A program may exit after a short write, without naming ENOSPC. This names it if the volume has no
 * inode left, or less than 1 MiB or 2 % of its space.
 */
const REPORT_FULL = `set -- $(stat -f -c "%a %b %d" ${VOLUME})
    if [ $1 -lt 256 ] || [ $(($1 * 50)) -lt $2 ] || [ $3 -eq 0 ]; then
      echo "$(($1 * 4)) KiB free: No space left on device"
    fi`;

function bareScript({ isBlank, command }: SandboxPlan): string {
  return `${MOUNT_LOOP}
    echo mounted >&4
    exec 4>&-
    ln -s "$(findmnt -no SOURCE ${VOLUME})" ${LOOP_LINK}
    cd ${VOLUME}
    ${isBlank ? "rmdir lost+found; sync -f ." : ""}
    ${line(command)}`;
}

/**
 * An image's entry point would take half an installation for a whole one, so that is removed. The
 * first flush creates `INSTALLED`, and the host lets no client in before that flush has ended.
 */
function containerScript({ command }: SandboxPlan, offerFlush: string): string {
  return `${MOUNT_LOOP}
    if [ ! -e ${VOLUME}/${INSTALLED} ]; then
      echo installing >&4
      rm -rf ${DATA_DIR}
      mkdir ${DATA_DIR}
    fi
    ${offerFlush}
    echo mounted >&4
    trap ${quote(REPORT_FULL)} EXIT
    ${line(command)}`;
}

function programScript(plan: SandboxPlan, owner: number): string {
  if (plan.isBare === true) return bareScript(plan);
  const { isolation } = plan;
  const as = launcherOf(plan, owner);
  const attach = isolation === undefined ? ":" : attachData(isolation, DATA_DIR);
  // fuse2fs flushes its whole device, but only for the fsync of a file that is open for writing.
  const sync = (file: string): string =>
    `sync -f ${VOLUME}; dd if=/dev/null of=${file} conv=fsync status=none`;
  const installed = `${VOLUME}/${INSTALLED}`;
  const program = [...as, ...plan.command];
  const command = plan.isRoot ? program : withSyncRelay(installed, program);
  // A flush renews the time of `installed`.
  const offerFlush = `mkfifo ${CACHE_PIPE}
    while read -r _; do
      ${sync(installed)}
      echo flushed >&4
    done <>${CACHE_PIPE} &`;
  if (plan.isContainer === true) return containerScript(plan, offerFlush);
  return `${plan.isRoot ? MOUNT_LOOP : ""}
    ${isolation === undefined ? "" : `[ -e ${installed} ] || echo installing >&4`}
    ${offerFlush}
    echo mounted >&4
    exec 4>&-
    trap ${quote(REPORT_FULL)} EXIT
    if [ ! -e ${installed} ]; then
      rm -rf ${DATA_DIR}
      mkdir -m 700 ${DATA_DIR}
      chown ${owner}:${owner} ${DATA_DIR}
      : >${VOLUME}/installing
      ${isolation === undefined ? "" : copyData(isolation, DATA_DIR, owner === 0 && !plan.isUnprivileged ? null : owner)}
      ${attach}
      ${plan.install === undefined ? "" : `(cd ${DATA_DIR}; exec ${line([...as, ...plan.install])})`}
      ${sync(`${VOLUME}/installing`)}
      mv ${VOLUME}/installing ${installed}
      ${sync(installed)}
    else
      ${attach}
    fi
    cd ${DATA_DIR}
    ${line(command)}`;
}
