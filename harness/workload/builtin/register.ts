/**
 * The workload `register`: reads, writes and compare-and-sets of a few shared keys, for the
 * linearizability checker. Other workloads reuse its pauses and values.
 */
import type {
  Call,
  GeneratorContext,
  OperationGenerator,
  WorkloadDefinition,
} from "../contract.ts";
import { VALUE_BYTES } from "./generator.ts";

const REGISTERS = 4;
/** Clients may share a process with an adapter's relays, so they must leave it mostly idle. */
const THINK_MIN_MS = 25;

export const register: WorkloadDefinition = {
  name: "register",
  summary: "reads, writes and compare-and-sets of four shared keys",
  needs: ["cas"],
  generator: (context) => registers(context, true),
};

/** A random pause keeps the clients from falling into step. */
export const randomPause: NonNullable<OperationGenerator["pauseMs"]> = ({ random }, usualMs) =>
  random.below(2 * Math.max(usualMs, THINK_MIN_MS));

/**
 * Returns a source of values that are unique in the workload. Short values keep counterexamples
 * readable, so they are padded only if the run asks for a size other than the default.
 */
export function valuesOf({ valueBytes }: GeneratorContext): (client: number) => string {
  let count = 0;
  return (client) => {
    count += 1;
    return `${client}-${count}`.padEnd(valueBytes === VALUE_BYTES ? 0 : valueBytes, ".");
  };
}

export function registers(context: GeneratorContext, hasCas: boolean): OperationGenerator {
  const keys = Array.from({ length: REGISTERS }, (_, index) => `${context.prefix}r${index}`);
  const newValue = valuesOf(context);
  const calls = new Map<number, Call>();
  /** The value that a reply last showed for each key. A `cas` that expects it often succeeds. */
  const known = new Map<string | undefined, string | null>();
  return {
    next({ index, random }) {
      const key = keys[random.below(REGISTERS)] ?? "";
      // Every other client only reads, so that reads go on at a node whose writes hang.
      if (index % 2 === 1 || random.below(2) === 1) calls.set(index, { f: "read", key });
      else if (!hasCas || random.below(2) === 0)
        calls.set(index, { f: "write", key, value: newValue(index) });
      else {
        const expected = known.get(key) ?? null;
        calls.set(index, { f: "cas", key, expected, value: newValue(index) });
      }
      return calls.get(index) ?? { f: "read", key };
    },
    ended({ index }, ending) {
      const call = calls.get(index);
      if (ending.kind === "ok")
        known.set(call?.key, (call?.value ?? ending.value) as string | null);
    },
    pauseMs: randomPause,
    finalReads: () => keys.map((key) => ({ f: "read", key })),
  };
}
