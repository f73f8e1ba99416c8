/**
 * The default workload, `reference`. If the system's client has lists and `delete`, it mixes shared
 * keys, write-once keys and lists (../generator.ts). Otherwise it reads and writes a few shared
 * keys. The guest is the application in the protected VM, and has little memory by default.
 */

import type { GeneratorContext, OperationGenerator, WorkloadDefinition } from "../contract.ts";
import { outcomeOf } from "../history/choice.ts";
import { createReferenceLoad, type ReferenceLoadOptions } from "./generator.ts";
import { registers } from "./register.ts";

const MIXTURE_NEEDS = ["append", "list", "delete"];
/** Up to this size, the usual number of keys suits the default guest. */
const SMALL_VALUE_BYTES = 2_000;
/** What each kind of key may take of the guest's memory with larger values. */
const SHARE_BYTES = 512 * 1_024;

export const reference: WorkloadDefinition = {
  name: "reference",
  summary: "reads and writes of shared keys, new keys and lists; only shared keys without lists",
  generator: (context) =>
    MIXTURE_NEEDS.every((method) => context.operations.includes(method))
      ? mixture(context)
      : registers(context, false),
};

function mixture(context: GeneratorContext): OperationGenerator {
  const load = createReferenceLoad({ ...context, ...limitsOf(context) });
  return {
    next({ index, isFaultWindow }) {
      const { role, ...call } = load.client(index).next(isFaultWindow);
      return role === "readback" ? { role, ...call } : call;
    },
    ended: ({ index }, ending) => load.client(index).ended(outcomeOf(ending)),
    finalReads: () => load.finalReads().map(({ f, key }) => ({ f, key })),
  };
}

function limitsOf({ valueBytes, keysMax }: GeneratorContext): Partial<ReferenceLoadOptions> {
  if (valueBytes <= SMALL_VALUE_BYTES) return { onceLiveMax: keysMax };
  const count = Math.floor(SHARE_BYTES / valueBytes);
  return {
    onceLiveMax: Math.min(keysMax, 2 * count),
    sharedKeyCount: Math.min(128, count),
    listLengthMax: 4,
    fullListsMax: Math.ceil(count / 4),
  };
}
