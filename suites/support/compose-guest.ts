/** Compose guests without Docker. Each service has the image of its name, or a bare one. */
import * as v from "valibot";
import { configSchema } from "../../harness/docker/file/deployment.ts";
import type { ImageConfig } from "../../harness/docker/image.ts";
import {
  type ComposeGuest,
  chooseMembers,
  type Member,
} from "../../harness/guests/compose/read/members.ts";

export type Image = Partial<ImageConfig>;

const BARE = {
  Entrypoint: ["entrypoint.sh"],
  Cmd: [],
  Env: [],
  WorkingDir: "",
  User: "",
  StopSignal: "",
  Volumes: [],
  ExposedPorts: [],
};
export const POSTGRES = {
  Cmd: ["postgres"],
  Env: ["PGDATA=/data/pg"],
  Volumes: ["/data"],
  ExposedPorts: ["5432/tcp", "53/udp"],
};
export const REDIS = { Cmd: ["redis-server"], WorkingDir: "/data", ExposedPorts: ["6379/tcp"] };

export function guestOf(
  services: Record<string, object>,
  {
    images = {} as Record<string, Image>,
    listed = [] as string[],
    folder = "/shop",
    isIsolated = false,
  } = {},
): ComposeGuest {
  const names = Object.keys(services);
  const given = names.map(
    (name) => [name, { networks: { default: null }, ...services[name] }] as const,
  );
  return chooseMembers({
    file: `${folder}/compose.yml`,
    files: [`${folder}/compose.yml`],
    named: [`${folder}/compose.yml`],
    cwd: folder,
    inactive: [],
    laterFiles: [],
    listed,
    compose: ["compose"],
    config: v.parse(configSchema, { name: "shop", services: Object.fromEntries(given) }),
    active: names,
    images: new Map(
      names.map((tag) => [
        tag,
        { tag, isBuilt: false, architecture: "amd64", config: { ...BARE, ...images[tag] } },
      ]),
    ),
    isIsolated,
    redact: (text) => text.replaceAll("1234", "[secret]"),
  });
}

/** `db` as the only member. */
export function single(
  db: object,
  image: Image = POSTGRES,
  others = {},
  folder = "/shop",
): readonly [Member, ComposeGuest] {
  const guest = guestOf({ db, ...others }, { images: { db: image }, listed: ["db"], folder });
  return [guest.members[0] as Member, guest];
}

export const textOf = (problems: readonly { text: string }[]): string =>
  problems.map(({ text }) => text).join();
