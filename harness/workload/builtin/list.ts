/**
 * The workload `list`: appends to shared lists, and reads of whole lists. A list keeps every write,
 * so a lost or repeated one shows.
 */
import type { WorkloadDefinition } from "../contract.ts";
import { randomPause, valuesOf } from "./register.ts";

/** Fewer than the clients, so that appends contend. */
const OPEN_LISTS = 2;
/** A full list is left for the final reads, which keeps replies short. */
const LENGTH_MAX = 32;
const BYTES_MAX = 32_768;

export const list: WorkloadDefinition = {
  name: "list",
  summary: "appends to shared lists, and reads of whole lists",
  needs: ["append", "list"],
  generator(context) {
    const lengthMax = Math.min(LENGTH_MAX, Math.ceil(BYTES_MAX / context.valueBytes));
    const appends = Array.from({ length: OPEN_LISTS }, () => 0);
    const keys = new Set<string>();
    const newValue = valuesOf(context);
    return {
      next({ index, random }) {
        const lane = random.below(OPEN_LISTS);
        const count = appends[lane] ?? 0;
        const key = `${context.prefix}l${lane}.${Math.floor(count / lengthMax)}`;
        if (random.below(2) === 0) return { f: "list", key };
        appends[lane] = count + 1;
        keys.add(key);
        return { f: "append", key, value: newValue(index) };
      },
      pauseMs: randomPause,
      finalReads: () => [...keys].map((key) => ({ f: "list", key })),
    };
  },
};
