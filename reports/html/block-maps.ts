/** Draws where the two disks differed at each audit. */
import { BLOCK_KINDS } from "../../harness/record/block-map.ts";
import type { Audit, VolumeMap } from "../model/audits.ts";
import { counted, seconds, whole } from "../model/format.ts";
import { legend, note, section } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

const TITLES: ReadonlyMap<string, string> = new Map([
  ["divergence", "After the fault phase"],
  ["divergence-at-end", "At the end of the run"],
]);

export function blockMaps(audits: readonly Audit[]): Content {
  if (audits.length === 0) return null;
  const columns = audits.map(
    (audit) => html`<div>
<h3>${TITLES.get(audit.name) ?? audit.name} (${seconds(audit.at).toFixed(1)} s)</h3>
<p>${audit.why}</p>
${audit.maps.length === 0 && note("This record has no block map.")}
${audit.maps.map((map) => volume(map, audit))}</div>`,
  );
  return section("Disk divergence", html`<div class="columns">${columns}</div>`);
}

function volume(map: VolumeMap, { leftHost, rightHost }: Audit): Html {
  const { cellBlocks, rows } = map;
  const kinds = [
    { code: BLOCK_KINDS.equal, label: "identical", colour: "var(--green)" },
    { code: BLOCK_KINDS.left, label: `changed on ${leftHost}`, colour: "var(--blue)" },
    { code: BLOCK_KINDS.right, label: `changed on ${rightHost}`, colour: "var(--amber)" },
    { code: BLOCK_KINDS.both, label: "changed on both", colour: "var(--purple)" },
    { code: BLOCK_KINDS.known, label: "awaiting resync", colour: "var(--grey)" },
    { code: BLOCK_KINDS.silent, label: "undetected mismatch", colour: "var(--red)" },
    { code: BLOCK_KINDS.corrupt, label: "corrupt", colour: "var(--text)" },
  ].filter(({ code }) => rows.some(({ cells }) => cells.includes(code)));
  const cell = (code: string, first: number): Html => {
    const kind = kinds.find((candidate) => candidate.code === code);
    if (kind === undefined) return html`<i></i>`;
    const place = cellBlocks === 1 ? `block ${first}` : `blocks ${first}–${first + cellBlocks - 1}`;
    return html`<i style="background:${kind.colour}" title="${place}: ${kind.label}"></i>`;
  };
  const grid = rows.map(({ firstBlock, cells }) => [
    html`<span>${whole(firstBlock)}</span>`,
    Array.from(cells, (code, index) => cell(code, firstBlock + index * cellBlocks)),
  ]);
  const name = `${map.vm} volume ${map.volume}, ${counted(map.blocks, "block")}`;
  return html`<div class="blocks" role="img" aria-label="Block map of ${name}">${grid}</div>
${legend([...kinds, { label: "never written", colour: "var(--line)" }])}
${note(`${name}; ${counted(cellBlocks, "block")} per cell. Empty rows are omitted.`)}`;
}
