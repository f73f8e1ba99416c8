/**
 * Runs a node as a tree of processes. Signals to its process group are not enough: PostgreSQL, for
 * one, puts each backend in a session of its own.
 */
import { readdirSync, readFileSync } from "node:fs";
import type { RealBed } from "../../bed/local/real-bed.ts";
import { type Child, spawnChild } from "../../bed/process/child.ts";
import { standStill } from "../../bed/process/stand-still.ts";
import type { Supervisor } from "../../bed/process/supervisor.ts";
import type { Micros } from "../../record/types.ts";

/**
 * Kills all processes of the node `$0` at EOF, that is, once the harness or the node's first
 * process is gone. They cannot be left to exit by themselves: a backend may wait for ever for a
 * lock that a dead one holds. Orphans are found by descriptor 9, which they inherit. The working
 * directory becomes empty with the first process, so a reused pid is safe.
 */
const SWEEP_AT_EOF = `cd "/proc/$0" || :
pipe=$(readlink /proc/$$/fd/0)
stop() {
  kill -s STOP "$1" || return
  all="$all $1"
  for file in /proc/$1/task/*/children; do
    children=
    read -r children <"$file"
    for child in $children; do stop "$child"; done
  done
}
while read -r _; do :; done
[ -e status ] && all="-$0" && stop "$0"
# shellcheck disable=SC2010
for pid in $(ls -l /proc/[0-9]*/fd/9 | grep -F -- "-> \${pipe:?}" | cut -d/ -f3); do stop "$pid"; done
kill -s KILL -- $all`;

/**
 * Starts a node with its sweeper, the shell that runs `SWEEP_AT_EOF`. The sweeper is outside the
 * node's tree and group, so faults neither pause nor kill it.
 */
const WITH_SWEEPER = `exec 9<&0
(cd /; env -i PATH="/usr/bin:/bin:$PATH" setsid sh -c "$0" "$$" <&9 9<&- >/dev/null 2>&1 &)
exec "$@" </dev/null`;

/**
 * Kills a paused node's processes at EOF. `standStill`, which pauses the node, has a watcher that
 * kills only the first process, possibly before `SWEEP_AT_EOF` has listed its children.
 */
const KILL_AT_EOF = 'while read -r _; do :; done; kill -s KILL "$@"';

/** A process and its descendants. Each is visited before its children are listed. */
export function treeOf(pid: number, visit?: (pid: number) => void): readonly number[] {
  visit?.(pid);
  const children = unlessGone(() => readdirSync(`/proc/${pid}/task`)).flatMap((task) =>
    unlessGone(
      () => readFileSync(`/proc/${pid}/task/${task}/children`, "utf8").match(/\d+/g) ?? [],
    ),
  );
  return [pid, ...children.flatMap((child) => treeOf(Number(child), visit))];
}

/** Empty if the process, thread or file descriptor no longer exists. */
export function unlessGone<Item>(read: () => readonly Item[]): readonly Item[] {
  try {
    return read();
  } catch (error: unknown) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ESRCH") return [];
    throw error;
  }
}

export function treeSupervisor(base: Supervisor): Supervisor {
  return {
    ...base,
    async spawn(launch) {
      const command = ["/bin/sh", "-c", WITH_SWEEPER, SWEEP_AT_EOF, ...launch.command];
      return asTree(await spawnChild({ ...launch, command, stdout: "stderr" }));
    },
    async pause(child, onBegin) {
      const still = await standStill(child, { env: {}, onBegin });
      const watcher = await spawnChild({
        name: `watcher of ${child.name}`,
        command: ["/bin/sh", "-c", KILL_AT_EOF, "sh", ...treeOf(child.pid).map(String)],
        env: {},
        stderrFile: "/dev/null",
        stdout: "stderr",
      });
      void child.ended.then(() => watcher.kill());
      return { end: () => still.end().finally(() => watcher.kill()) };
    },
  };
}

/** As Docker and Kubernetes do, signals only the first process, which must stop the others. */
export function terminate(names: readonly string[], bed: RealBed): Promise<Micros> {
  const at = bed.now();
  for (const child of names.map((name) => bed.processes.child(name))) {
    child.expectEnd();
    if (child.exit() === null) send(child.pid, "SIGTERM");
  }
  return Promise.resolve(at);
}

function send(pid: number, name: NodeJS.Signals): void {
  unlessGone(() => [process.kill(pid, name)]);
}

/** All are stopped first, so that no process reacts to the death of another. */
export function killTree(root: number): void {
  for (const pid of treeOf(root, (found) => send(found, "SIGSTOP"))) send(pid, "SIGKILL");
}

function asTree(child: Child): Child {
  const signal = (name: NodeJS.Signals): readonly number[] =>
    child.exit() === null ? treeOf(child.pid, (pid) => send(pid, name)) : [];
  return {
    ...child,
    signal,
    kill() {
      if (child.exit() === null) killTree(child.pid);
      child.kill();
    },
  };
}
