/**
 * Starts a second copy of a compose file's services on demand. A workload uses it as a control, to
 * see what happens without a fault. system.ts creates it and stops it at teardown.
 */
import { join } from "node:path";
import type { ReusableDeployment } from "../../rig/connection.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { Rig } from "../../rig/rig.ts";

/** Below the run folder. It holds the copy's logs. */
const FOLDER = "without-fault";

export class FreshCopy {
  readonly #context: StartContext;
  readonly #startStack: (context: StartContext) => Promise<Rig>;
  #starting: Promise<Rig> | null = null;
  #leftovers: Promise<readonly string[]> = Promise.resolve([]);

  constructor(context: StartContext, startStack: (context: StartContext) => Promise<Rig>) {
    this.#context = context;
    this.#startStack = startStack;
  }

  async start(): ReturnType<NonNullable<ReusableDeployment["startCopy"]>> {
    const runDir = join(this.#context.runDir, FOLDER);
    const onProgress = (): void => undefined;
    const withoutFaults = { spare: undefined, diskFaults: [], diskSteps: [] };
    this.#starting = this.#startStack({ ...this.#context, runDir, onProgress, ...withoutFaults });
    const rig = await this.#starting;
    return { tunnel: rig.tunnel?.bind(rig, "a"), services: rig.services, stop: () => this.stop() };
  }

  /** Removes the copy, if there is one. Every call resolves to what could not be removed. */
  stop(): Promise<readonly string[]> {
    // A start that fails leaves nothing behind.
    const left = this.#starting?.then(
      (rig) => rig.teardown(),
      () => [],
    );
    this.#starting = null;
    this.#leftovers = Promise.all([this.#leftovers, left ?? []]).then((lists) => lists.flat());
    return this.#leftovers;
  }
}
