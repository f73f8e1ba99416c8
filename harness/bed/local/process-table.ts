/**
 * Tracks a run's OS processes by name, across restarts. The test bed spawns, kills and pauses nodes
 * through it, and calls `close` at teardown to end them all.
 */
import { type ProcessExit, WORKLOAD_PROCESS } from "../../rig/rig.ts";
import { noProcess } from "../../rig/targets.ts";
import { HarnessError } from "../../support/errors.ts";
import { type Child, waitForEnd } from "../process/child.ts";
import type { StandStill } from "../process/stand-still.ts";
import type { Launch, Supervisor } from "../process/supervisor.ts";

const END_DEADLINE_MS = 2_000;
/** Time for the workload to close its history. */
const WORKLOAD_GRACE_MS = 500;

export class ProcessTable {
  readonly exits: ProcessExit[] = [];
  /** These get SIGTERM at the end, so that they can record a clean stop. */
  stoppedGently: readonly string[] = [];
  readonly #supervisor: Supervisor;
  readonly #onExit: (exit: ProcessExit) => void;
  /** By name, newest last. A restart drops those that have ended. */
  readonly #children = new Map<string, Child[]>();
  readonly #lives = new Map<string, number>();
  readonly #paused = new Map<Child, StandStill>();
  readonly #startups = new WeakMap<Child, Promise<void>>();
  #isClosed = false;

  constructor(supervisor: Supervisor, onExit: (exit: ProcessExit) => void) {
    this.#supervisor = supervisor;
    this.#onExit = onExit;
  }

  async spawn(launch: Launch): Promise<Child> {
    const child = await this.#supervisor.spawn(launch);
    this.adopt(child);
    return child;
  }

  /** Takes ownership of a process that was started in another way. */
  adopt(child: Child): void {
    const running = this.#children.get(child.name)?.filter((old) => old.exit() === null) ?? [];
    this.#children.set(child.name, [...running, child]);
    this.#lives.set(child.name, this.lives(child.name) + 1);
    if (this.#isClosed) child.kill();
    void child.ended.then((exit) => {
      this.exits.push(exit);
      this.#onExit(exit);
    });
  }

  /** @param startup settles when the process is ready or has exited */
  noteStartup(child: Child, startup: Promise<void>): void {
    this.#startups.set(child, startup);
  }

  /** Resolves once a restarted process accepts requests, or has ended. */
  async whenReady(name: string): Promise<void> {
    await this.#startups.get(this.child(name));
  }

  /** Number of times that a process of this name was started. */
  lives(name: string): number {
    return this.#lives.get(name) ?? 0;
  }

  /**
   * The newest incarnation of a process.
   * @throws HarnessError BAD_SCENARIO for an unknown name
   */
  child(name: string): Child {
    const child = this.#children.get(name)?.at(-1);
    if (child === undefined) throw noProcess(name, this.#children.keys());
    return child;
  }

  all(): readonly Child[] {
    return [...this.#children.values()].flat();
  }

  /** Calls `onBegin` just before the first signal, and returns once all processes have ended. */
  async kill(names: readonly string[], onBegin: () => void): Promise<void> {
    const children = names.map((name) => this.child(name));
    onBegin();
    for (const child of children) child.kill();
    const ends = await Promise.all(children.map((child) => waitForEnd(child, END_DEADLINE_MS)));
    const alive = children.find((_, index) => ends[index] === false);
    if (alive === undefined) return;
    const message = `${alive.name} (${alive.pid}) still runs ${END_DEADLINE_MS} ms after SIGKILL`;
    throw new HarnessError("LEFTOVERS", message, {
      hint: "Look for a process in state D: its disk does not answer.",
    });
  }

  /** Calls `onBegin` just before the signal, unless the process is paused already. */
  async pause(name: string, onBegin: () => void): Promise<void> {
    const child = this.child(name);
    // A process paused during startup would miss its ready deadline.
    await this.#startups.get(child);
    if (this.#paused.has(child)) return;
    this.#paused.set(child, await this.#supervisor.pause(child, onBegin));
  }

  async resume(name: string): Promise<void> {
    const child = this.child(name);
    await this.#paused.get(child)?.end();
    this.#paused.delete(child);
  }

  isPaused(name: string): boolean {
    const child = this.child(name);
    return child.exit() === null && this.#supervisor.isPaused(child);
  }

  /** Ends every process, and any that is adopted later. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#paused.values()].map((still) => still.end()));
    this.#supervisor.detach?.();
    const workload = this.#children.get(WORKLOAD_PROCESS)?.at(-1);
    if (workload !== undefined) {
      workload.expectEnd();
      workload.stdin.end();
      await waitForEnd(workload, WORKLOAD_GRACE_MS);
    }
    await Promise.all(this.stoppedGently.map((name) => this.#askToEnd(name)));
    for (const child of this.all()) child.kill();
    await this.whenEnded();
  }

  async #askToEnd(name: string): Promise<void> {
    const child = this.#children.get(name)?.at(-1);
    if (child?.exit() !== null) return;
    child.expectEnd();
    try {
      process.kill(child.pid, "SIGTERM");
    } catch {
      // It has just ended.
    }
    await waitForEnd(child, END_DEADLINE_MS);
  }

  /** Waits briefly for the processes that are still running. */
  async whenEnded(): Promise<void> {
    const running = this.all().filter((child) => child.exit() === null);
    await Promise.all(running.map((child) => waitForEnd(child, END_DEADLINE_MS)));
  }

  /** Synchronous, for a harness that exits without a teardown. */
  killAll(): void {
    this.#supervisor.detach?.();
    for (const child of this.all()) child.kill();
  }
}
