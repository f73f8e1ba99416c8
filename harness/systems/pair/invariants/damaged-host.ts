/** Passes the effects of a host whose disk was damaged to the invariants on that damage. */
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { Ledger } from "./ledger.ts";
import type { RuleName } from "./rules.ts";
import type { Finding } from "./view.ts";
import { type Watched, wasForced } from "./watched.ts";

export function checkDamagedHost(
  host: Watched,
  effect: HostEffect,
  ledger: Ledger,
  check: (rule: RuleName, finding: Finding) => void,
): void {
  const { damage, unexplained, image } = host;
  if (effect.kind === "note") damage.noted(effect.note);
  else if (effect.kind === "check-disk") check("scrub-reports", damage.scrubReports());
  else if (effect.kind === "commit")
    check("damage-refused", unexplained.committed(image, effect.ops));
  else if (effect.kind === "machine-start") check("damage-refused", unexplained.booted(image));
  // An operator who forces a boot accepts the loss of what that copy lacks.
  else if (effect.kind === "read-blocks" && host.peek?.running === true && !wasForced(host))
    damage.reading(effect, ledger);
  else if (effect.kind === "send-peer") {
    const { body } = effect.frame;
    const peek = body.kind === "merged" ? host.host.core()?.peek() : undefined;
    if (peek !== undefined) check("resync-can-end", unexplained.merged(peek));
    if (body.kind === "copy") check("damage-contained", damage.damageContained(body, ledger));
  }
}
