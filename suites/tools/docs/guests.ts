/** The manual's table of what each guest works with, from the guests' own declarations. */
import { GUEST_FILES, GUESTS } from "../../../harness/guests/registry.ts";
import { levelsOf, type Refusal } from "../../../harness/guests/support.ts";
import { code, table } from "./markdown.ts";

const yesUnless = (refusal: Refusal | undefined): string => (refusal === undefined ? "yes" : "no");

export function guestTable(): string {
  return table(
    ["Guest", "Levels", "Recovery site", "Several VMs", "Beds", "Refused steps"],
    [...GUESTS, ...GUEST_FILES].map((guest) => [
      code(guest.name),
      levelsOf(guest).join(", "),
      (guest.atLevel3 ?? guest).refusals.dr === guest.refusals.dr
        ? yesUnless(guest.refusals.dr)
        : "at Level 2",
      yesUnless(guest.refusals.vms),
      guest.beds.map(code).join(", "),
      Object.keys(guest.refusedSteps)
        .map((step) => {
          const atLevel3 = (guest.atLevel3 ?? guest).refusedSteps;
          return step in atLevel3 ? code(step) : `${code(step)} (at Level 2)`;
        })
        .join(", "),
    ]),
  );
}
