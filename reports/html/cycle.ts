/** Draws a cycle of transactions, each of which must precede the next. */
import type { CheckResult } from "../../harness/record/types.ts";
import { note, section } from "./parts.ts";
import { type Content, html } from "./template.ts";

export function cycleSection({ name, cycle }: CheckResult): Content {
  if (cycle === undefined) return null;
  const steps = cycle.map(
    ({ name, detail, edge, why }) =>
      html`<li><p><b>${name}</b> <code>${detail}</code></p><p><b>${edge}</b> ${why}</p></li>`,
  );
  return section(
    `Dependency cycle (${name})`,
    html`<ol class="cycle">${steps}</ol>`,
    note(html`Each transaction must come before the next, and the last before the first, so no serial
order exists. <b>ww</b>: overwritten by. <b>wr</b>: read by. <b>rw</b>: read before the write of.`),
  );
}
