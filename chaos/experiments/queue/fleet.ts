/**
 * Tracks a queue's workers for the command that submits jobs. The command calls `update` after each
 * heartbeat. It counts the usable threads, and prints when a worker joins or leaves. A lane is the
 * queue of one system's simulated or real runs, and a build is a hash of Faultline's code.
 */
import { counted } from "../../../reports/model/format.ts";
import { type Lane, laneName } from "./lanes.ts";
import type { Member } from "./server.ts";

/** How long a command waits without any worker. */
export const PATIENCE_MS = 300_000;

export class Fleet {
  /** The runs that the workers of the needed lanes can do at once. */
  threads = 0;
  peakThreads = 0;
  readonly #build: string;
  readonly #say: (line: string) => void;
  #names: readonly string[] = [];
  #unstaffed: readonly string[] = [];
  #staffedAt = performance.now();

  constructor(build: string, say: (line: string) => void) {
    this.#build = build;
    this.#say = say;
  }

  /** For how long there has been no worker of this build for any needed lane. */
  get emptyMs(): number {
    return this.threads > 0 ? 0 : performance.now() - this.#staffedAt;
  }

  /** @param needed the lanes that still have work */
  update(members: readonly Member[], needed: readonly Lane[]): void {
    const workers = members.filter(({ role }) => role === "worker");
    const threadsOf = ({ build, lanes, threads }: Member, among = needed): number => {
      const served = among.filter(
        (lane) => build === this.#build && lanes.includes(laneName(lane)),
      );
      return Math.max(0, ...served.map(({ isReal }) => (isReal ? 1 : threads)));
    };
    const names = workers.map(({ name }) => name);
    for (const name of this.#names) if (!names.includes(name)) this.#say(`worker ${name} left`);
    for (const worker of workers.filter(({ name }) => !this.#names.includes(name)))
      this.#say(`worker ${worker.name} ${this.#describe(worker, threadsOf(worker))}`);
    this.#names = names;
    this.threads = workers.reduce((sum, worker) => sum + threadsOf(worker), 0);
    this.peakThreads = Math.max(this.peakThreads, this.threads);
    if (this.threads > 0) this.#staffedAt = performance.now();
    const unstaffed = needed.filter((lane) =>
      workers.every((worker) => threadsOf(worker, [lane]) === 0),
    );
    const systems = [...new Set(unstaffed.map(({ system }) => system))];
    for (const system of systems.filter((system) => !this.#unstaffed.includes(system)))
      this.#say(`waiting for workers that run ${system}: see faultline worker --help`);
    this.#unstaffed = systems;
  }

  #describe({ build, lanes }: Member, threads: number): string {
    if (build !== this.#build) return `refused: its build is ${build}, not ${this.#build}`;
    if (threads > 0) return `joined with ${counted(threads, "thread")}`;
    const systems = new Set(lanes.map((lane) => lane.replace(/-\w+$/, "")));
    return `is not used: it runs ${[...systems].join(", ")}`;
  }
}
