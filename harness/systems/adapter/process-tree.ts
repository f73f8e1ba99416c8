/**
 * Runs a node as a tree of processes. Signals to its process group are not enough: PostgreSQL, for
 * one, puts each backend in a session of its own.
 */
import { readdirSync, readFileSync } from "node:fs";
import { type Child, spawnChild } from "../../bed/process/child.ts";
import { guarded } from "../../bed/process/guard.ts";
import { standStill } from "../../bed/process/stand-still.ts";
import type { Supervisor } from "../../bed/process/supervisor.ts";

/** If the harness dies, wakes the stopped processes so that they can exit. */
const WAKE_AT_EOF = 'while read -r word; do :; done; kill -s CONT "$@"';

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
      const { file, args } = guarded(launch.command, null);
      return asTree(await spawnChild({ ...launch, command: [file, ...args], stdout: "stderr" }));
    },
    async pause(child, onBegin) {
      const still = await standStill(child, { env: {}, onBegin });
      const watcher = await spawnChild({
        name: `watcher of ${child.name}`,
        command: ["/bin/sh", "-c", WAKE_AT_EOF, "sh", ...treeOf(child.pid).map(String)],
        env: {},
        stderrFile: "/dev/null",
        stdout: "stderr",
      });
      void child.ended.then(() => watcher.kill());
      return { end: () => still.end().finally(() => watcher.kill()) };
    },
  };
}

function asTree(child: Child): Child {
  const send = (pid: number, name: NodeJS.Signals): void =>
    void unlessGone(() => [process.kill(pid, name)]);
  const signal = (name: NodeJS.Signals): readonly number[] =>
    child.exit() === null ? treeOf(child.pid, (pid) => send(pid, name)) : [];
  return {
    ...child,
    signal,
    kill() {
      // Stopped first, so that no process reacts to the death of another.
      for (const pid of signal("SIGSTOP")) send(pid, "SIGKILL");
      child.kill();
    },
  };
}
