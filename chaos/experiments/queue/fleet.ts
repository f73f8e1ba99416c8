/** The workers that a campaign sees come and go. */
import { counted } from "../../../reports/model/format.ts";
import type { Member } from "./server.ts";

export class Fleet {
  threads = 0;
  peakThreads = 0;
  readonly #build: string;
  readonly #say: (line: string) => void;
  #names: readonly string[] | null = null;
  #staffedAt = performance.now();

  constructor(build: string, say: (line: string) => void) {
    this.#build = build;
    this.#say = say;
  }

  /** For how long there has been no worker of this build. */
  get emptyMs(): number {
    return this.threads > 0 ? 0 : performance.now() - this.#staffedAt;
  }

  update(members: readonly Member[]): void {
    const workers = members.filter(({ role }) => role === "worker");
    const names = workers.map(({ name }) => name);
    for (const name of this.#names ?? [])
      if (!names.includes(name)) this.#say(`worker ${name} left`);
    for (const { name, build, threads } of workers) {
      if (this.#names?.includes(name) === true) continue;
      if (build === this.#build)
        this.#say(`worker ${name} joined with ${counted(threads, "thread")}`);
      else this.#say(`worker ${name} refused: its build is ${build}, not ${this.#build}`);
    }
    const wasWaiting = this.#names !== null && this.threads === 0;
    this.#names = names;
    this.threads = workers.reduce(
      (sum, it) => sum + (it.build === this.#build ? it.threads : 0),
      0,
    );
    this.peakThreads = Math.max(this.peakThreads, this.threads);
    if (this.threads > 0) this.#staffedAt = performance.now();
    else if (!wasWaiting) this.#say("waiting for workers: run faultline worker --queue <url>");
  }
}
