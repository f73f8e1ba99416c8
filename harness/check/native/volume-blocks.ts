/** Asks debugfs which of a compose guest's volumes own the blocks that reached the mirror. */
import { execa } from "execa";
import { eventsNamed, type FieldsOf } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import type { FsckOptions } from "./e2fsck.ts";

export interface GuestVolume extends Omit<FieldsOf<"guest-volume">, "blocks"> {
  /** In the mirrored file system. */
  readonly path: string;
  /** A well-known server keeps its data there, or in memory until it does. */
  readonly isOfServer: boolean;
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
  const written = eventsNamed(events, "guest-io").flatMap(({ blocks = [] }) => blocks);
  const inodes = await lookUp(image, "icheck", written);
  const paths = await lookUp(image, "ncheck", [...inodes.values()].map(Number));
  const found: FieldsOf<"guest-volume">[] = [];
  for (const { path, isOfServer, ...volume } of volumes) {
    const isInside = (block: number): boolean =>
      `${paths.get(Number(inodes.get(block)))}/`.startsWith(`${path}/`);
    // Each folder lists itself and its parent.
    const isUsed =
      isOfServer || ((await ask(image, [`ls -p "${path}"`])).match(/^\/[1-9]/gm) ?? []).length > 2;
    if (isUsed) found.push({ ...volume, blocks: [...inodes.keys()].filter(isInside) });
  }
  return found;
}
