/**
 * `faultline audit <disk> <disk>`: prints the block-by-block comparison of two hosts' disk files. A
 * differing block is `known` if a resync would copy it, and `silent` if neither host has marked it.
 */
import { existsSync, statSync } from "node:fs";
import { resolve } from "node:path";
import {
  auditFiles,
  type FileAudit,
  type FoundDisk,
} from "../../../harness/check/disk/audit-files.ts";
import type { BadBlock, VolumeFigures } from "../../../harness/check/disk/block-compare.ts";
import type { VmImage } from "../../../harness/check/disk/disk-image.ts";
import { counted } from "../../../harness/check/shared/wording.ts";
import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { RECORD_SCHEMA } from "../../../harness/record/types.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { headline, type Row, renderRows } from "../shared/rows.ts";
import type { Shell } from "../shared/shell.ts";

/**
 * @returns the exit status of the verdict
 * @throws UsageError if neither file exists, or both paths lead to the same file
 */
export function auditCommand(
  paths: readonly [left: string, right: string],
  options: { readonly json: boolean },
  shell: Shell,
): number {
  refuseWrongPaths(paths, shell);
  const audit = auditFiles(paths, shell.cwd);
  shell.out(options.json ? `${canonicalJson(documentOf(audit), 2)}\n` : render(audit, shell));
  return EXIT_STATUS[audit.verdict];
}

function refuseWrongPaths(paths: readonly [string, string], { cwd }: Shell): void {
  const [left, right] = paths
    .map((path) => resolve(cwd, path))
    .map((path) => (existsSync(path) ? statSync(path) : undefined));
  const hint = "Name the disk files of two hosts, such as disks/a.disk and disks/b.disk.";
  if (left === undefined && right === undefined) {
    throw new UsageError(`neither ${paths[0]} nor ${paths[1]} exists`, hint);
  }
  if (left !== undefined && left.ino === right?.ino && left.dev === right.dev) {
    throw new UsageError(`${paths[0]} and ${paths[1]} are the same file`, hint);
  }
}

/** What `--json` prints. */
function documentOf({ verdict, why, problems, disks, figures, broken }: FileAudit): object {
  return {
    schema: RECORD_SCHEMA,
    verdict,
    why,
    problems,
    disks: disks.map(({ side, path, state, sizeBytes, error, image }) => {
      const named = { side, path, state, sizeBytes, error };
      if (image?.kind !== "formatted") return { ...named, host: null, cluster: null, vms: [] };
      const vms = image.vms.map(({ vm, page }) => ({ vm, page }));
      return { ...named, host: image.host, cluster: image.cluster, vms };
    }),
    // Divergence is undefined if either disk is unreadable.
    divergence: disks.every(({ image }) => image !== null) ? (figures?.divergence ?? null) : null,
    isSplit: figures?.isSplit ?? false,
    volumes: figures?.volumes ?? [],
    broken,
  };
}

function render(audit: FileAudit, { outScreen }: Shell): string {
  const { verdict, why, disks, figures, broken } = audit;
  const summary: readonly Row[] =
    broken === null
      ? [["result", why]]
      : [
          [broken.code, why],
          ["hint", broken.hint],
        ];
  const volumes = (figures?.volumes ?? []).map((volume) => volumeRows(volume, audit));
  return [
    headline(verdict, disks.map(({ path }) => path).join("  "), outScreen),
    ...[summary, ...disks.map(diskRows), ...volumes].map((rows) => renderRows(rows, outScreen)),
  ].join("\n");
}

function diskRows({ side, path, state, sizeBytes, error, image }: FoundDisk): readonly Row[] {
  const size = sizeBytes === null ? "" : `, ${counted(sizeBytes, "byte")}`;
  if (error !== null) {
    return [
      [side, `${path}: ${state}${size}`],
      [error.code, error.message],
      ["hint", error.hint],
    ];
  }
  if (image?.kind !== "formatted") return [[side, `${path}: ${state} (no superblock)${size}`]];
  const { host, cluster, vms } = image;
  return [[side, `${path}: host ${host} of cluster ${cluster}${size}`], ...vms.map(vmRow)];
}

/** Describes a VM from its metadata page, the state that a host persists about it. */
function vmRow({ vm, page }: VmImage): Row {
  if (page === null) {
    return [vm, "both metadata pages are unreadable"];
  }
  const { right, copy, gen, hold } = page;
  const generation =
    gen === null ? "no generation yet" : `generation ${gen.n} (${gen.kind}, ${gen.id})`;
  const held = hold === null ? "" : `, on hold (${hold})`;
  return [vm, `${RIGHTS.get(right) ?? right}, copy ${copy}, ${generation}${held}`];
}

/** The stored values of `right`, which says what a host may do without its peer. */
const RIGHTS: ReadonlyMap<string, string> = new Map([
  ["sole", "standalone"],
  ["open", "paired"],
  ["ceded", "yielded to its peer"],
  ["elected", "elected to continue"],
  ["none", "not joined"],
]);
const WAYS = { none: "", one: ", changed on one side", two: ", changed on both sides" } as const;
/** The most blocks that the text output lists. `--json` lists more. */
const SHOWN_MAX = 10;

function volumeRows(volume: VolumeFigures, { disks, figures }: FileAudit): readonly Row[] {
  const { known, silent, way, changed, silentBlocks, bad, badBlocks } = volume;
  const name = `${volume.vm} vol ${volume.volume}`;
  const badRows: readonly Row[] = [
    ["bad blocks", `${badBlocks.other} corrupt, ${badBlocks.torn} torn`],
    ...bad.slice(0, SHOWN_MAX).map(badRow),
  ];
  const alone = disks.find(({ image }) => image === null);
  if (alone !== undefined) {
    const side = alone.side === "left" ? "right" : "left";
    const text = `${counted(volume.blocks, "block")}, ${volume.compared} written on the ${side}, not compared`;
    return [[name, text], ...badRows];
  }
  const total = known.dirty + known.intents + known.void;
  const both = `${changed.left} blocks were changed on the left, ${changed.right} on the right, ${changed.both} of them on both`;
  return [
    [
      name,
      `${counted(volume.blocks, "block")}, ${volume.compared} written on either side and compared`,
    ],
    ["differing", `${total + silent}${WAYS[way]}`],
    ["to resync", `${total}${describeKnown(known)}`],
    ["undetected", silent === 0 ? "0" : `${silent}: ${named(silentBlocks, silent)}`],
    ...(figures?.isSplit === true ? [["split brain", both] as const] : []),
    ...badRows,
  ];
}

function describeKnown(known: VolumeFigures["known"]): string {
  const parts = [
    known.dirty === 0 ? [] : `${known.dirty} in a dirty map`,
    known.intents === 0 ? [] : `${known.intents} in the intent logs`,
    known.void === 0 ? [] : `${known.void} because one host has no valid copy`,
  ].flat();
  return parts.length === 0 ? "" : `: ${parts.join(", ")}`;
}

function named(blocks: readonly { readonly lba: number }[], count: number): string {
  const shown = blocks.slice(0, SHOWN_MAX).map(({ lba }) => lba);
  return `${count === 1 ? "block" : "blocks"} ${shown.join(", ")}${count > shown.length ? ", …" : ""}`;
}

function badRow({ side, lba, why, isTorn }: BadBlock): Row {
  return ["", `${side}, block ${lba}${isTorn ? " (torn)" : ""}: ${why}`];
}
