/** Records which changes to a compose guest's files a crash has undone. */
import { constants, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { GuestVolume } from "../../check/native/volume-blocks.ts";
import { parseListing, parseSightings, undoneChanges } from "../../guests/compose/files/damage.ts";
import { EXCHANGE, EXCHANGE_FOLDER } from "../../guests/compose/files/exchange.ts";
import { eventsNamed, type FieldsOf } from "../../record/events.ts";
import type { Micros } from "../../record/types.ts";
import type { Rig } from "../../rig/rig.ts";
import type { GuestCache } from "../../rig/system.ts";
import { hideSecrets } from "../../support/secrets.ts";

const REPLY_WITHIN_US = 10_000_000;
/** For each volume and crash, the record has this many of the oldest changes, and of the newest. */
const FILES_PER_END = 500;

type Replies = Readonly<Record<"sightings" | "atBoot" | "now", string>>;

const folderOf = ({ path }: GuestVolume): string => path.replace(/^\/data\//, "");

/** @param startedAt the start of the run's clock, in microseconds since 1970 */
export function damageByVolume(
  replies: Replies,
  volumes: readonly GuestVolume[],
  startedAt: number,
): readonly Omit<FieldsOf<"files-damaged">, "rebootAtUs">[] {
  const sightings = parseSightings(replies.sightings);
  const changes = undoneChanges(sightings, parseListing(replies.atBoot));
  const now = parseListing(replies.now);
  const innermostFirst = [...volumes].sort((left, right) => right.path.length - left.path.length);
  const volumeOf = (path: string): GuestVolume | undefined =>
    innermostFirst.find((volume) => path.startsWith(`${folderOf(volume)}/`));
  return volumes.flatMap((volume) => {
    const { name, members, isLayer } = volume;
    const own = changes.filter(({ path }) => volumeOf(path) === volume);
    const hasSqliteLog = sightings.some(
      ({ path }) => path.endsWith("-wal") && volumeOf(path) === volume,
    );
    if (own.length === 0 && !hasSqliteLog) return [];
    const kept = own.toSpliced(FILES_PER_END, own.length - 2 * FILES_PER_END);
    const files = kept.map(({ path, damage, changedAt }) => ({
      path: hideSecrets(path.slice(folderOf(volume).length + (isLayer ? 0 : 1))),
      damage,
      changedAtUs: Math.round(changedAt - startedAt),
      isGone: damage !== "deletion" && (now.get(path)?.size ?? 0) === 0,
    }));
    return { volume: name, members, ...(isLayer && { isLayer }), hasSqliteLog, files };
  });
}

const pathOf = (name: keyof typeof EXCHANGE): string => join(EXCHANGE_FOLDER, EXCHANGE[name]);
const read = (name: keyof typeof EXCHANGE): string => readFileSync(pathOf(name), "utf8");

/** A known server restores its files from its own log, so its volume is not watched. */
export function guestFilesOf(rig: Rig, all: readonly GuestVolume[]): Omit<GuestCache, "writeBack"> {
  const volumes = all.filter(({ isOfServer }) => !isOfServer);
  let watchedFrom: Micros | null = null;
  const ask = async (request: "watch" | "look", reply: "watching" | "now"): Promise<boolean> => {
    try {
      writeFileSync(pathOf("folders"), JSON.stringify(volumes.map(folderOf)));
      const flag = constants.O_WRONLY | constants.O_NONBLOCK;
      writeFileSync(pathOf("requests"), `${request}\n`, { flag: flag as unknown as string });
    } catch {
      // No boot is reading the pipe.
      return false;
    }
    return rig.waitFor(() => existsSync(pathOf(reply)), rig.now() + REPLY_WITHIN_US);
  };
  return {
    async watchFiles() {
      if (volumes.length === 0) return;
      for (const name of ["watching", "sightings", "paths", "atBoot", "now"] as const)
        rmSync(pathOf(name), { force: true });
      watchedFrom = (await ask("watch", "watching")) ? rig.now() : null;
      if (watchedFrom === null) rig.report("files-not-listed", { when: "before" });
    },
    async reportDamagedFiles() {
      const from = watchedFrom ?? Number.POSITIVE_INFINITY;
      const reboot = eventsNamed(rig.events(), "guest-mounted").find(({ at }) => at > from);
      if (reboot === undefined) return;
      watchedFrom = null;
      if (!(await ask("look", "now")) || !existsSync(pathOf("atBoot")))
        return rig.report("files-not-listed", { when: "after" });
      const replies = { sightings: read("sightings"), atBoot: read("atBoot"), now: read("now") };
      for (const damage of damageByVolume(replies, volumes, 1_000 * Date.now() - rig.now()))
        rig.report("files-damaged", { ...damage, rebootAtUs: reboot.at });
    },
  };
}
