/**
 * Tests the types of a run's events. The compiler checks the annotations here, and the one
 * assertion checks the parser.
 */
import t from "tap";
import type { Note, RunEvent } from "../../harness/record/events.ts";
import { parseEvent } from "../../harness/record/parse.ts";
import type { HostNote } from "../../node/core/pair/contract/contract.ts";
import type { SwitchNote } from "../../node/core/switch/contract.ts";

// The checkers import nothing from the hosts, so each declares the events' fields. This line
// compiles only if the two declarations agree.
export const kindOf = (note: HostNote | SwitchNote): Note => note;

export const isMisspelled = (event: RunEvent): boolean =>
  // @ts-expect-error: there is no such event
  event.what === "suspected" ||
  // @ts-expect-error: there is no such state
  (event.what === "vm" && event["state"] === "announcing");

await t.test("an event from a later version is kept as it is", async (t) => {
  const value = { at: 1, source: "host a", what: "new-kind", depth: 3 };
  t.same(parseEvent(value), { ok: true, value });
});
