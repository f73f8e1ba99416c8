/**
 * Moves a stopped VM's data between a pair's two mirrored disks and a pool's shared storage. A
 * change of protection level to or from Level 1 (the pool) calls `moveDisk`.
 */

import { randomBytes } from "node:crypto";
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdtempSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeSync,
} from "node:fs";
import { basename, join } from "node:path";
import { crc32 } from "node:zlib";
import { sumOfBlock } from "../../../node/core/block-sum.ts";
import type { DiskIdentity } from "../../../node/core/disk/layout.ts";
import type { DiskOp } from "../../../node/core/disk/ops.ts";
import { blankPage, type Page } from "../../../node/core/disk/page.ts";
import { createStore } from "../../../node/core/disk/store.ts";
import { invariant } from "../../../node/core/invariant.ts";
import type { BootBlock } from "../../../node/core/machine/entry.ts";
import { STORAGE } from "../../../node/core/pool/contract.ts";
import { openFileDisk } from "../../bed/local/file-disk.ts";
import { vmName } from "../../record/by-vm.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { storedClusterId, storedFilesIn } from "../../vm/real/stored-data.ts";
import { poolConfigOf } from "./options.ts";

interface Copy {
  readonly generation: number;
  /** Null if blocks fail their checksum, or if the copy lacks acknowledged writes. */
  readonly blocks: readonly BootBlock[] | null;
}

/**
 * Rewrites the data folder of a stopped cluster for the given level. The new disk is complete and
 * durable before any old file is touched.
 *
 * @returns the subfolder that now holds the old files
 * @throws HarnessError BAD_DISK if no intact, current copy exists, or the folder holds other VMs
 */
export function moveDisk(
  folder: string,
  level: number,
  spec: Pick<ClusterSpec, "preferred" | "volumeBlocks">,
): string {
  refuseOtherVms(folder);
  const pathOf = (host: string): string => join(folder, `${host}.disk`);
  const [sources, target] = level === 1 ? [["a", "b"], STORAGE] : [[STORAGE], spec.preferred];
  const cluster = storedClusterId(sources.map(pathOf)) ?? "";
  const vm = { cluster, vm: vmName(0), volumes: [{ id: 0, blocks: spec.volumeBlocks }] };
  const copies = sources.map((host) => readCopy(pathOf(host), { ...vm, host }));
  const newest = Math.max(...copies.map(({ generation }) => generation));
  const blocks = copies.find((copy) => copy.generation === newest && copy.blocks !== null)?.blocks;
  if (blocks === undefined || blocks === null) {
    throw new HarnessError("BAD_DISK", `${folder} holds no intact, current copy of the VM`, {
      hint: "Nothing was changed. Inspect the disks with faultline audit.",
    });
  }
  const old = storedFilesIn(folder);
  const draft = `${pathOf(target)}.new`;
  try {
    writeDisk(draft, { ...vm, host: target }, blocks);
    const backup = mkdtempSync(join(folder, `before-level${level}-`));
    renameSync(draft, pathOf(target));
    syncFolder(folder);
    // A disk's record of a clean stop goes with it.
    for (const file of [...old, ...old.map((path) => `${path}.stopped`).filter(existsSync)])
      renameSync(file, join(backup, basename(file)));
    syncFolder(folder);
    return backup;
  } finally {
    rmSync(draft, { force: true });
  }
}

/** A disk left in the old layout would be ignored, and its VM would next start empty. */
function refuseOtherVms(folder: string): void {
  const other = readdirSync(folder).find((name) => /^([ab]|storage)\.vm\d+\.disk$/.test(name));
  if (other === undefined) return;
  throw new HarnessError("BAD_DISK", `${join(folder, other)} holds another VM`, {
    hint: "Nothing was changed. Use a data folder with one VM.",
  });
}

function readCopy(path: string, identity: DiskIdentity): Copy {
  const file = openFileDisk(identity.host, path);
  try {
    const store = createStore({ ...file, write: () => undefined }, crc32, identity);
    const opened = store.open();
    // An unreadable disk may be the newer one.
    if (!opened.ok || opened.contents.page === null) return { generation: Infinity, blocks: null };
    const { page, corrupt } = opened.contents;
    const isCurrent = identity.host === STORAGE || page.copy === "in-sync" || page.copy === "ahead";
    const blocks = isCurrent && corrupt.length === 0 ? store.readAll().blocks : null;
    return { generation: page.gen?.n ?? 0, blocks };
  } finally {
    file.close();
  }
}

function writeDisk(path: string, identity: DiskIdentity, blocks: readonly BootBlock[]): void {
  const file = openSync(path, "w", 0o600);
  const reader = openFileDisk(identity.host, path);
  const write = (offset: number, bytes: Uint8Array): void => {
    for (let done = 0; done < bytes.length; ) {
      done += writeSync(file, bytes, done, bytes.length - done, offset + done);
    }
  };
  try {
    const store = createStore({ ...reader, write }, crc32, identity);
    const opened = store.open();
    invariant(opened.ok, "an empty file is formatted");
    opened.finishFormat?.();
    store.apply([
      ...blocks.map((block): DiskOp => ({ op: "block", ...block, sum: sumOfBlock(block.data) })),
      { op: "page", page: firstPage(identity) },
    ]);
    fsyncSync(file);
  } finally {
    reader.close();
    closeSync(file);
  }
}

/** The new disk's metadata. A pair's host starts standalone, and resyncs its blank peer in full. */
function firstPage({ host, ...vm }: DiskIdentity): Page {
  if (host === STORAGE) return { ...blankPage(vm), copy: "inconsistent" };
  const gen = { n: 1, id: randomBytes(16).toString("hex"), kind: "alone", by: host } as const;
  return { ...blankPage(vm), gen, right: "sole", copy: "ahead" };
}

function syncFolder(folder: string): void {
  const handle = openSync(folder, "r");
  try {
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
}

export function requireSameVm(pool: ClusterSpec, { memoryPages }: ClusterSpec): void {
  const { vms } = poolConfigOf(pool);
  if (vms.length === 1 && vms[0]?.memoryPages === memoryPages) return;
  const hint = "Start the cluster without memory sizes or further VMs in --pool-vms.";
  throw new HarnessError("BAD_SCENARIO", "the pool's VM differs from a pair's", { hint });
}
