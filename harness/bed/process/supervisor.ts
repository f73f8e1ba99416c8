/**
 * The interface through which a test bed spawns and pauses real processes. `local/open.ts`
 * implements it with child processes, and `compose/open.ts` with an agent in each container.
 */
import type { Child } from "./child.ts";
import type { StandStill } from "./stand-still.ts";

export interface Launch {
  readonly name: string;
  readonly command: readonly string[];
  /** Defaults for the process's environment. */
  readonly env: Readonly<Record<string, string>>;
  readonly stderrFile: string;
}

export interface Supervisor {
  readonly bed: "local" | "compose" | "ssh";
  spawn(launch: Launch): Promise<Child>;
  /** SIGSTOP. Calls `onBegin` just before the signal, and returns once the process has stopped. */
  pause(child: Child, onBegin: () => void): Promise<StandStill>;
  isPaused(child: Child): boolean;
  /** Called before a teardown kills anything: lets go of processes that outlive the harness. */
  detach?(): void;
  /** Frees the cluster's addresses once its processes have ended. Names what is still in use. */
  release(): Promise<readonly string[]>;
}
