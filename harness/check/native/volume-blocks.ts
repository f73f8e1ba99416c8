/** Asks debugfs which of a guest's volumes and files own the blocks that reached the mirror. */
import { execa } from "execa";
import { eventsNamed, type FieldsOf } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import { commonestFirst } from "../shared/stats.ts";
import type { FsckOptions } from "./e2fsck.ts";

export interface GuestVolume extends Omit<FieldsOf<"guest-volume">, "blocks" | "file"> {
  /** In the mirrored file system. */
  readonly path: string;
}

type Image = Pick<FsckOptions, "scratch" | "path">;

/** debugfs reads lines of 8 KiB at most. */
const NUMBERS_PER_COMMAND = 800;
const TIMEOUT_MS = 30_000;

async function ask({ scratch, path }: Image, commands: readonly string[]): Promise<string> {
  const options = { env: { PATH: path }, input: `${commands.join("\n")}\n`, timeout: TIMEOUT_MS };
  return (await execa("debugfs", ["-f", "-", scratch], options)).stdout;
}

/** `icheck` maps blocks to inodes, and `ncheck` maps inodes to paths. */
async function lookUp(
  image: Image,
  command: string,
  numbers: Iterable<number>,
): Promise<ReadonlyMap<number, string>> {
  const left = [...new Set(numbers)].filter((number) => number > 0);
  const commands: string[] = [];
  while (left.length > 0)
    commands.push([command, ...left.splice(0, NUMBERS_PER_COMMAND)].join(" "));
  const rows = (await ask(image, commands)).matchAll(/^(\d+)\t(.*)$/gm);
  return new Map([...rows].map(([, number, value = ""]) => [Number(number), value]));
}

/** Leaves out the folders to which nothing has written, such as one of settings. */
export async function blocksOfVolumes(
  image: Image,
  volumes: readonly GuestVolume[],
  events: readonly RunEvent[],
): Promise<readonly FieldsOf<"guest-volume">[]> {
  if (volumes.length === 0) return [];
  const written = eventsNamed(events, "guest-io").flatMap(({ blocks = [] }) => blocks);
  const inodes = await lookUp(image, "icheck", written);
  const paths = await lookUp(image, "ncheck", [...inodes.values()].map(Number));
  const pathOf = (block: number): string => `${paths.get(Number(inodes.get(block)))}`;
  const found: FieldsOf<"guest-volume">[] = [];
  for (const { path, ...volume } of volumes) {
    const isInside = (block: number): boolean => `${pathOf(block)}/`.startsWith(`${path}/`);
    // Each folder lists itself and its parent.
    const isUsed =
      volume.isOfServer ||
      ((await ask(image, [`ls -p "${path}"`])).match(/^\/[1-9]/gm) ?? []).length > 2;
    const [busiest] = volume.isLayer ? commonestFirst(written.filter(isInside).map(pathOf)) : [];
    const file = busiest && { file: busiest[0].slice(path.length) };
    if (isUsed) found.push({ ...volume, ...file, blocks: [...inodes.keys()].filter(isInside) });
  }
  return found;
}

/**
 * Names the files of the flushes that faults were aimed at. A file that was created after the flush
 * has its blocks from a deleted one, and is left out.
 */
export async function filesOfAims(
  image: Image,
  volumes: readonly GuestVolume[],
  events: readonly RunEvent[],
): Promise<readonly FieldsOf<"aimed-files">[]> {
  const aims = eventsNamed(events, "aimed");
  if (aims.length === 0) return [];
  const inodes = await lookUp(
    image,
    "icheck",
    aims.flatMap(({ blocks = [] }) => blocks),
  );
  const paths = await lookUp(image, "ncheck", [...inodes.values()].map(Number));
  const births = await birthsOf(image, [...paths.keys()]);
  return aims.flatMap(({ atInjectUs = 0, blocks = [], wallMs = 0 }) => {
    const owners = new Set(blocks.map((block) => Number(inodes.get(block))));
    const files = [...owners]
      .filter((inode) => (births.get(inode) ?? Number.POSITIVE_INFINITY) <= wallMs)
      .map((inode) => nameOfFile(paths.get(inode) ?? "", volumes));
    return files.length === 0 ? [] : { atInjectUs, files };
  });
}

/** When each regular file was created, by inode. Unit: milliseconds since 1970. */
async function birthsOf(
  image: Image,
  inodes: readonly number[],
): Promise<ReadonlyMap<number, number>> {
  const text = await ask(
    image,
    inodes.map((inode) => `stat <${inode}>`),
  );
  const births = new Map<number, number>();
  for (const part of text.split(/^(?=Inode: )/m)) {
    const [, inode] = /^Inode: (\d+) +Type: regular/.exec(part) ?? [];
    const [, seconds, extra] = /^crtime: (0x\w+):(\w+)/m.exec(part) ?? [];
    // The two lowest bits extend the seconds, and the others are nanoseconds.
    const ms = 1_000 * Number(seconds) + Math.floor(Number(`0x${extra}`) / 4e6);
    if (inode !== undefined) births.set(Number(inode), ms);
  }
  return births;
}

function nameOfFile(path: string, volumes: readonly GuestVolume[]): string {
  const volume = volumes.find((one) => path.startsWith(`${one.path}/`));
  if (volume === undefined) return path.replace(/^\/+data\//, "");
  const place = volume.isLayer === true ? "container" : "volume";
  return `${path.slice(volume.path.length + 1)} in the ${place} ${volume.name}`;
}
