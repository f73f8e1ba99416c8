/**
 * Makes a program exit when its parent dies for any reason, even if the program does not notice.
 *
 *     harness ──pipe──► watcher (sh) ─kill─► program (leader of its process group)
 *
 * The shell forks the watcher and then execs the program, so the spawned pid is the program's and
 * its exit is seen directly. At EOF on the pipe, the watcher removes `trash` and kills the group.
 * If the program exits first, Node closes the pipe and the watcher just exits. It cannot kill an
 * unrelated process, because a pid is not reused while a live group has that id.
 *
 * `setpriv --pdeathsig` needs no watcher, but it is Linux-only and misses a harness that dies
 * between fork and prctl.
 */
const SCRIPT = `exec 3<&0
# shellcheck disable=SC2034
(while read -r word; do :; done <&3
kill -0 "$$" 2>/dev/null || exit 0
[ -z "$0" ] || rm -rf -- "$0"
kill -s KILL -- "-$$") &
exec "$@" </dev/null 3<&-`;

/**
 * Wraps a command in the guard. Spawn the result with a pipe as stdin and as a process group leader
 * (`detached`).
 * @param trash folder to remove when the parent dies, or null
 */
export function guarded(command: readonly string[], trash: string | null): [string, ...string[]] {
  return ["/bin/sh", "-c", SCRIPT, trash ?? "", ...command];
}

/**
 * A watcher with no program. Spawned with a pipe as stdin, it removes the folder when the parent
 * dies.
 */
export function trashGuard(trash: string): readonly string[] {
  return ["/bin/sh", "-c", 'while read -r word; do :; done; rm -rf -- "$0"', trash];
}
