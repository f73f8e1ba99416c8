/**
 * Parses the JSON records on a host's disk: the superblock, which gives the layout, and each VM's
 * metadata page, which holds the host's persisted protocol state. Numbers are bounded, since each
 * becomes an offset or a size.
 */

import * as v from "valibot";
import type { Parsed } from "../../record/parse.ts";

/** 1 TiB of 4 KiB blocks. Larger bitmaps would not fit in memory beside a run. */
const BLOCKS_MAX = 2 ** 28;
/** The audit holds one extent of each disk in memory, 16 MiB at most. */
const EXTENT_BLOCKS_MAX = 4_096;

function integer(min: number, max: number): v.GenericSchema<number> {
  const why = `is not an integer from ${min} to ${max}`;
  return v.pipe(v.number(why), v.integer(why), v.minValue(min, why), v.maxValue(max, why));
}

/** In bytes. The bound keeps the end of the largest volume a safe integer. */
const offset = integer(0, 2 ** 50);

const volume = v.object({
  volume: integer(0, 65_535),
  blocks: integer(1, BLOCKS_MAX),
  intents: offset,
  dirty: offset,
  sums: offset,
  data: offset,
});

const vm = v.object({
  vm: v.string(),
  page: v.pipe(v.array(offset), v.length(2, "does not have 2 slots")),
  pageSize: integer(512, 2 ** 20),
  volumes: v.array(volume),
});

const superblock = v.object({
  format: v.literal(2, ({ received }) => `${received} is not supported (expected 2)`),
  blockSize: v.literal(4_096, "is not 4096"),
  cluster: v.string(),
  host: v.string(),
  blocksPerExtent: integer(1, EXTENT_BLOCKS_MAX),
  vms: v.array(vm),
});

/** The fields of a metadata page that the audit uses. */
const page = v.object({
  /** What the host may do without its peer. `sole` means that it runs standalone. */
  right: v.string(),
  copy: v.string(),
  /** Null before the first generation. */
  gen: v.nullish(
    v.object({ n: integer(0, Number.MAX_SAFE_INTEGER), id: v.string(), kind: v.string() }),
    null,
  ),
  /** Why the host does not boot the VM, or null. */
  hold: v.nullish(
    v.pipe(
      v.object({ kind: v.string() }),
      v.transform(({ kind }) => kind),
    ),
    null,
  ),
});

export type DiskVolume = v.InferOutput<typeof volume>;
export type DiskVm = v.InferOutput<typeof vm>;
export type DiskPage = v.InferOutput<typeof page>;

export const parseSuperblock = parserOf(superblock);
export const parsePage = parserOf(page);

function parserOf<T>(schema: v.GenericSchema<unknown, T>): (json: string) => Parsed<T> {
  const text = v.pipe(v.string(), v.parseJson(undefined, "is not JSON"), schema);
  return (json) => {
    const result = v.safeParse(text, json, {
      abortEarly: true,
      message: ({ input, type }) => (input === undefined ? "is missing" : `is not a JSON ${type}`),
    });
    if (result.success) return { ok: true, value: result.output };
    const [issue] = result.issues;
    return { ok: false, why: `${v.getDotPath(issue) ?? "the record"} ${issue.message}` };
  };
}
