/**
 * The HTML report's divergence section: a grid that shows where the replicas of a disk, or of a
 * server's keys, differ. Each `Audit` is one comparison of the replicas. A difference is `known` if
 * it awaits a resync or is replication lag, and `silent` if the system has not detected it.
 */
import { BLOCK_KINDS } from "../../harness/record/block-map.ts";
import type { Audit, VolumeMap } from "../model/details.ts";
import { counted, seconds, whole } from "../model/format.ts";
import { legend, note, section } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

const TITLES: ReadonlyMap<string, string> = new Map([
  ["divergence", "After the fault phase"],
  ["divergence-at-end", "At the end of the run"],
]);

const BLOCK_WORDS = {
  title: "Block map",
  unit: "block",
  known: "awaiting resync",
  knownColour: "var(--grey)",
  silent: "undetected mismatch",
  blank: "never written",
};
const KEY_WORDS: typeof BLOCK_WORDS = {
  title: "Map",
  unit: "key",
  known: "behind",
  knownColour: "var(--amber)",
  silent: "diverged",
  blank: "on no node, or not read",
};

export function blockMaps(audits: readonly Audit[]): Content {
  const [first] = audits;
  if (first === undefined) return null;
  if (first.of === "copies") {
    const maps = first.maps.map(
      (map) => html`<div><h3>${map.vm} against ${first.leftHost}</h3>${volume(map, first)}</div>`,
    );
    return (
      maps.length > 0 &&
      section("Divergence", note(first.why), html`<div class="columns">${maps}</div>`)
    );
  }
  const columns = audits.map(
    (audit) => html`<div>
<h3>${TITLES.get(audit.name) ?? audit.name} (${seconds(audit.at).toFixed(1)} s)</h3>
<p>${audit.why}</p>
${audit.maps.length === 0 && note("This record has no block map.")}
${audit.maps.map((map) => volume(map, audit))}</div>`,
  );
  return section("Disk divergence", html`<div class="columns">${columns}</div>`);
}

function volume(map: VolumeMap, { leftHost, rightHost, of }: Audit): Html {
  const { cellBlocks, rows } = map;
  const words = of === "copies" ? KEY_WORDS : BLOCK_WORDS;
  const { unit } = words;
  const kinds = [
    { code: BLOCK_KINDS.equal, label: "identical", colour: "var(--green)" },
    { code: BLOCK_KINDS.left, label: `changed on ${leftHost}`, colour: "var(--blue)" },
    { code: BLOCK_KINDS.right, label: `changed on ${rightHost}`, colour: "var(--amber)" },
    { code: BLOCK_KINDS.both, label: "changed on both", colour: "var(--purple)" },
    { code: BLOCK_KINDS.known, label: words.known, colour: words.knownColour },
    { code: BLOCK_KINDS.silent, label: words.silent, colour: "var(--red)" },
    { code: BLOCK_KINDS.corrupt, label: "corrupt", colour: "var(--text)" },
  ].filter(({ code }) => rows.some(({ cells }) => cells.includes(code)));
  const cell = (code: string, first: number): Html => {
    const kind = kinds.find((candidate) => candidate.code === code);
    if (kind === undefined) return html`<i></i>`;
    const place =
      cellBlocks === 1 ? `${unit} ${first}` : `${unit}s ${first}–${first + cellBlocks - 1}`;
    return html`<i style="background:${kind.colour}" title="${place}: ${kind.label}"></i>`;
  };
  const grid = rows.map(({ firstBlock, cells }) => [
    html`<span>${whole(firstBlock)}</span>`,
    Array.from(cells, (code, index) => cell(code, firstBlock + index * cellBlocks)),
  ]);
  const name =
    of === "copies"
      ? `${counted(map.blocks, unit)} in the order of their first writes`
      : `${map.vm} volume ${map.volume}, ${counted(map.blocks, unit)}`;
  return html`<div class="blocks" role="img" aria-label="${words.title} of ${name}">${grid}</div>
${legend([...kinds, { label: words.blank, colour: "var(--line)" }])}
${note(`${name}; ${counted(cellBlocks, unit)} per cell. Empty rows are omitted.`)}`;
}
