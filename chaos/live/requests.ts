/** Every request that a live cluster serves, by name. The CLI and the web console both use them. */
import * as v from "valibot";
import { usesContainers } from "../../harness/record/beds.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { checkDisks } from "../run/compare-disks.ts";
import type { LiveContext } from "./context.ts";
import { distance } from "./distance.ts";
import { healExits } from "./exits.ts";
import { operator } from "./operator.ts";
import { defineRequest, NO_ARGS, STEP_FIELDS } from "./request.ts";
import { restartAtLevel } from "./restart-at-level.ts";
import { statusOf } from "./status.ts";

export const REQUESTS = {
  status: defineRequest(NO_ARGS, statusOf),
  /** Without `forMs` the fault lasts until it is healed. */
  fault: defineRequest(
    v.strictObject({ fields: STEP_FIELDS, forMs: v.nullable(v.number()) }),
    (context, { fields, forMs }) => context.exclusive(() => context.faults.inject(fields, forMs)),
  ),
  /** Without `id` all faults are healed, and processes that have exited are started. */
  heal: defineRequest(v.strictObject({ id: v.nullable(v.number()) }), (context, { id }) =>
    context.exclusive(async () => [
      ...(await context.faults.heal(id)),
      ...(id === null ? await healExits(context.rig) : []),
    ]),
  ),
  operator,
  "restart-at-level": restartAtLevel,
  distance,
  console: defineRequest(NO_ARGS, ({ consoleUrl }) => consoleUrl),
  audit: defineRequest(NO_ARGS, (context) => context.exclusive(() => checkDisks(context.rig))),
  down: defineRequest(NO_ARGS, down),
};

export type Op = keyof typeof REQUESTS;
export type ArgsOf<Name extends Op> = v.InferInput<(typeof REQUESTS)[Name]["args"]>;
export type AnswerOf<Name extends Op> = Awaited<ReturnType<(typeof REQUESTS)[Name]["handle"]>>;

function down(context: LiveContext): null {
  if (usesContainers(context.rig.bed)) {
    const hint = "Run `docker compose down`.";
    throw new HarnessError("BAD_SCENARIO", "Docker Compose manages this cluster", { hint });
  }
  context.stop();
  return null;
}
