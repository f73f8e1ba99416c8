/** Finds what a draft should `COUNT`: database servers, SQLite files, and folders that a write adds to. */
import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { kindOf } from "../../harness/docker/file/kinds.ts";
import type { StackNode } from "../../harness/docker/file/stack.ts";
import type { Services } from "../../harness/rig/services.ts";
import { countedOf, startersOf } from "../../harness/servers/external/entrances/starters.ts";
import { count } from "../../harness/workload/requests/commands/count.ts";
import type { Look } from "../../harness/workload/requests/commands/look.ts";
import { unique } from "./plan.ts";
import { singularOf, wordsOf } from "./words.ts";

export interface Place {
  readonly service: string;
  /** Absent for a database server. */
  readonly path?: string;
}

interface Path extends Place {
  readonly path: string;
}

/** A file in a volume. `path` is that of the volume in the service. */
interface Stored extends Path {
  readonly file: string;
}

export interface Stores {
  readonly servers: readonly Place[];
  /** The writable mounts of the other services. One that several share is listed once. */
  readonly volumes: readonly Path[];
}

const LOOK_MS = 30_000;
const SQLITE_NAME = /\.(db|db3|sqlite3?)$/i;
const PASSING =
  /(^|[/._-])(logs?|te?mp|cache|pycache|sessions?|queues?|wal|shm|journal|lock)($|[/._-])/i;
const FLEETING = ["session", "cache"];
/** A path that is syntax in a request file is left out. */
const PLAIN_PATH = /^[\w./@+-]+$/;

export function storesOf(nodes: readonly StackNode[]): Stores {
  const mounts = startersOf(nodes)
    .filter((node) => kindOf(node) !== "store")
    .flatMap(({ service, config }) =>
      config.volumes
        .filter((mount) => mount.type !== "tmpfs" && mount["read_only"] !== true)
        .map(
          ({ source, target = "" }) =>
            [source || service + target, { service, path: target }] as const,
        ),
    );
  return {
    servers: countedOf(nodes).map((service) => ({ service })),
    volumes: [...new Map(mounts.toReversed()).values()].toReversed(),
  };
}

export async function filesIn({ volumes }: Stores, services: Services): Promise<readonly Stored[]> {
  const lists = volumes.map(async (volume) => {
    const found = await services.inspect({ ...volume, timeoutMs: LOOK_MS });
    if ("error" in found || found.kind === "absent") return [];
    if (found.kind === "file") return [{ ...volume, file: "" }];
    const files = found.bytes.toString().matchAll(/(.*?)\0.*?\0.*?\0/gs);
    return [...files].map(([, file = ""]) => ({ ...volume, file }));
  });
  return (await Promise.all(lists)).flat();
}

/**
 * @param before the files before one write
 * @param after those after it
 */
export async function placesOf(
  { servers, volumes }: Stores,
  services: Services,
  before: readonly Stored[],
  after: readonly Stored[],
): Promise<readonly Place[]> {
  const keyOf = ({ service, path, file }: Stored): string => `${service} ${path}/${file}`;
  const old = new Set(before.map(keyOf));
  const databases: Path[] = [];
  for (const stored of after) {
    const place = { service: stored.service, path: posix.join(stored.path, stored.file) };
    const isLikely = SQLITE_NAME.test(place.path) && !PASSING.test(stored.file);
    if (isLikely && old.has(keyOf(stored)) && (await hasLastingData(place, services)))
      databases.push(place);
  }
  const folders = after
    .filter((stored) => !old.has(keyOf(stored)) && !PASSING.test(stored.file))
    .map(folderOf)
    .filter((folder) => !databases.some((database) => isBelow(database, folder)));
  const distinct = [...new Map(folders.map((it) => [`${it.service} ${it.path}`, it])).values()];
  const outermost = distinct.filter((folder) => !distinct.some((other) => isBelow(folder, other)));
  const paths = [...databases, ...outermost];
  // A deletion leaves no new file.
  const likely = servers.length + paths.length > 0 ? paths : volumes;
  return [...servers, ...likely.filter(({ path }) => PLAIN_PATH.test(path))];
}

/** Whether it is a SQLite database, and holds more than a log, a cache or sessions. */
async function hasLastingData(place: Path, services: Services): Promise<boolean> {
  const look = await count({ kind: "count", ...place }, services, LOOK_MS);
  return !("error" in look) && [...look.keys()].some((table) => !PASSING.test(table));
}

function isBelow(inner: Path, outer: Path): boolean {
  return inner.service === outer.service && inner.path.startsWith(`${outer.path}/`);
}

/** The file's folder, up to the first part that is named after a key, a hash or a date. */
function folderOf({ service, path, file }: Stored): Path {
  const names = file.split("/").slice(0, -1);
  const end = names.findIndex((name) => !/^[A-Za-z_.-]{3,}$/.test(name));
  return { service, path: posix.join(path, ...names.slice(0, end < 0 ? undefined : end)) };
}

/** Sessions and caches lose rows without a fault. */
async function fleetingIn(place: Place, services: Services): Promise<Look> {
  const look = await count({ kind: "count", ...place }, services, LOOK_MS);
  const isFleeting = (table: string): boolean =>
    /^\w[\w.]*$/.test(table) && wordsOf(table).some((word) => FLEETING.includes(singularOf(word)));
  return new Map("error" in look ? [] : [...look].filter(([table]) => isFleeting(table)));
}

/** A name is only a guess, so a table that the write changes is never ignored. */
async function ignoredIn(
  place: Place,
  services: Services,
  write: () => Promise<unknown>,
): Promise<readonly string[]> {
  const before = await fleetingIn(place, services);
  if (before.size === 0) return [];
  await write();
  const after = await fleetingIn(place, services);
  return [...before.keys()].filter((it) => isDeepStrictEqual(before.get(it), after.get(it)));
}

/** @param write sends the draft's write */
export async function renderCounts(
  places: readonly Place[],
  services: Services,
  write: () => Promise<unknown>,
): Promise<string> {
  const names = new Set<string>();
  let text = "";
  for (const place of places) {
    const { service, path } = place;
    const name = wordsOf(path === undefined ? service : posix.parse(path).name).join("_");
    const target = path === undefined ? service : `${service} ${path}`;
    const ignored = await ignoredIn(place, services, write);
    const ignore = ignored.length === 0 ? "" : `# @ignore ${ignored.join(" ")}\n`;
    text += `\n### ${unique(`read_${name || "files"}`, names)}\n${ignore}COUNT ${target}\n`;
  }
  return text;
}
