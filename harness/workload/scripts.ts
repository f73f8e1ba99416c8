/**
 * Runs a workload's generator, which may be a user's code, and validates the operations that it
 * returns. workload.ts asks `Scripts` for the set-up operations, the final reads, and each client's
 * `Script`: the source of that client's next operation and of the pause after it.
 */
import { messageOf } from "../support/errors.ts";
import { hasOwnOperations } from "./clients/own-operations.ts";
import type { Call, GeneratorContext, OperationGenerator, WorkloadDefinition } from "./contract.ts";
import { type Choice, choiceOf } from "./history/choice.ts";
import type { Script } from "./pacing/loops.ts";
import { forkRandom } from "./random/forked-random.ts";

export interface ScriptsOptions {
  readonly definition: WorkloadDefinition;
  readonly context: GeneratorContext;
  /** The usual pause between two operations of a client. */
  readonly thinkMs: number;
  readonly isFaultWindow: () => boolean;
  /** Reports that the generator threw or returned an invalid value. It is not called again. */
  readonly onMisuse: (message: string) => void;
}

export class Scripts {
  readonly #options: ScriptsOptions;
  /** The workload's name if it performs its own operations, or else the client's methods. */
  readonly #performer: string | readonly string[];
  #generator: OperationGenerator | null = null;
  /** Cached, because the read-back may be repeated but the generator is called only once. */
  #finalReads: readonly Choice[] | undefined;

  constructor(options: ScriptsOptions) {
    const { definition, context, onMisuse } = options;
    this.#options = options;
    this.#performer = hasOwnOperations(definition) ? definition.name : context.operations;
    try {
      const generator = definition.generator(context) as OperationGenerator | undefined;
      if (typeof generator?.next === "function") this.#generator = generator;
      else onMisuse("generator() must return an object with a function next");
    } catch (error: unknown) {
      onMisuse(`generator(): ${messageOf(error)}`);
    }
  }

  setUp(): readonly Choice[] {
    return this.#attempt("setUp", (generator) => this.#choices(generator.setUp?.(), "load")) ?? [];
  }

  /** Call it only when no operation is in flight. */
  finalReads(): readonly Choice[] {
    this.#finalReads ??=
      this.#attempt("finalReads", (generator) =>
        this.#choices(generator.finalReads?.(), "readback"),
      ) ?? [];
    return this.#finalReads;
  }

  client(index: number): Script {
    const { context, thinkMs, isFaultWindow } = this.#options;
    const random = forkRandom(context.seed, `${context.prefix}client ${index}`);
    const client = { index, random, isFaultWindow: false };
    const next = (generator: OperationGenerator): Choice => {
      client.isFaultWindow = isFaultWindow();
      return choiceOf(generator.next(client), this.#performer);
    };
    return {
      next: () => this.#attempt("next", next),
      ended: (ending) => {
        this.#attempt("ended", (generator) => generator.ended?.(client, ending));
        return (
          1_000 *
          (this.#attempt("pauseMs", (generator) => generator.pauseMs?.(client, thinkMs)) ?? thinkMs)
        );
      },
    };
  }

  #choices(calls: readonly Call[] = [], role: "load" | "readback"): readonly Choice[] {
    if (!Array.isArray(calls)) throw new TypeError("must return an array of operations");
    return (calls as readonly Call[]).map((call) =>
      choiceOf(Object.assign({}, call, { role }), this.#performer),
    );
  }

  #attempt<Value>(member: string, call: (generator: OperationGenerator) => Value): Value | null {
    if (this.#generator === null) return null;
    try {
      return call(this.#generator);
    } catch (error: unknown) {
      this.#generator = null;
      this.#options.onMisuse(`generator().${member}(): ${messageOf(error)}`);
      return null;
    }
  }
}
