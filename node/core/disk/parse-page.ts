/**
 * Parses and validates the JSON of a metadata page (page.ts), the protocol state that a host
 * persists. The store calls `parsePage` when it opens a disk, and treats a page that fails as lost.
 */

import type { Generation, GenerationKind, VmBoot } from "../identity.ts";
import type { VolumeShape } from "../machine/entry.ts";
import {
  arrayField,
  asObject,
  enumField,
  type Fields,
  integerField,
  nullableField,
  type Parsed,
  parseJson,
  reject,
  stringField,
} from "./json-fields.ts";
import {
  type Arbiter,
  type CopyState,
  type Hold,
  LEVELS,
  type Lineage,
  type Page,
  type PeerMemory,
  PROTECTIONS,
  type Right,
} from "./page.ts";

const RIGHTS: readonly Right[] = ["open", "elected", "ceded", "sole", "none"];
const COPY_STATES: readonly CopyState[] = ["in-sync", "ahead", "behind", "inconsistent", "blank"];
const GENERATION_KINDS: readonly GenerationKind[] = ["joint", "alone", "forced", "damaged"];
const HOLDS: readonly Hold[] = ["force", "split-brain", "discard", "keep", "mismatch", "down"];

export function parsePage(json: string): Parsed<Page> {
  return parseJson(json, (fields) => ({
    cluster: stringField(fields, "cluster"),
    vm: stringField(fields, "vm"),
    volumes: arrayField(fields, "volumes").map(parseVolume),
    gen: nullableField(fields, "gen", parseGeneration),
    parent: nullableField(fields, "parent", parseGeneration),
    right: enumField(fields, "right", RIGHTS),
    copy: enumField(fields, "copy", COPY_STATES),
    base: nullableField(fields, "base", parseLineage),
    history: arrayField(fields, "history").map(parseGeneration),
    arbiter: nullableField(fields, "arbiter", parseQuorumService),
    vmBoot: nullableField(fields, "vmBoot", parseBoot),
    starts: integerField(fields, "starts", 0),
    startId: nullableString(fields, "startId"),
    lastStartId: nullableString(fields, "lastStartId"),
    peer: nullableField(fields, "peer", parsePeerState),
    resyncFrom: nullableField(fields, "resyncFrom", parseGeneration),
    hold: nullableField(fields, "hold", parseHold),
    ...parseProtection(fields),
    ...parseCommandedLevel(fields),
  }));
}

function parseProtection({ protection: stored }: Fields): Pick<Page, "protection"> {
  if (stored === undefined) return {};
  const protection = PROTECTIONS.find((known) => known === stored);
  return protection === undefined ? reject(`"protection" is not 0, 2 or 3`) : { protection };
}

function parseCommandedLevel({ commandedLevel: stored }: Fields): Pick<Page, "commandedLevel"> {
  if (stored === undefined) return {};
  const commandedLevel = LEVELS.find((known) => known === stored);
  return commandedLevel === undefined
    ? reject(`"commandedLevel" is not 2 or 3`)
    : { commandedLevel };
}

function parseVolume(value: unknown): VolumeShape {
  const fields = asObject(value, "an element of volumes");
  return { id: integerField(fields, "id", 0), blocks: integerField(fields, "blocks", 1) };
}

function parseGeneration(value: unknown): Generation {
  const fields = asObject(value, "a generation");
  return {
    n: integerField(fields, "n", 0),
    id: stringField(fields, "id"),
    kind: enumField(fields, "kind", GENERATION_KINDS),
    by: stringField(fields, "by"),
  };
}

function parseLineage(value: unknown): Lineage {
  const fields = asObject(value, "base");
  return {
    gen: parseGeneration(fields["gen"]),
    parent: nullableField(fields, "parent", parseGeneration),
  };
}

function parseQuorumService(value: unknown): Arbiter {
  const fields = asObject(value, "arbiter");
  return {
    service: stringField(fields, "service"),
    instance: stringField(fields, "instance"),
    counter: integerField(fields, "counter", 0),
  };
}

function parseBoot(value: unknown): VmBoot {
  const fields = asObject(value, "vmBoot");
  return { id: stringField(fields, "id"), n: integerField(fields, "n", 0) };
}

function parsePeerState(value: unknown): PeerMemory {
  const fields = asObject(value, "peer");
  return {
    gen: nullableField(fields, "gen", parseGeneration),
    right: enumField(fields, "right", RIGHTS),
    copy: enumField(fields, "copy", COPY_STATES),
    starts: integerField(fields, "starts", 0),
    startId: nullableString(fields, "startId"),
  };
}

function parseHold(value: unknown): NonNullable<Page["hold"]> {
  const fields = asObject(value, "hold");
  const wallMs = nullableField(fields, "wallMs", (wall) =>
    typeof wall === "number" ? wall : reject(`"wallMs" is not a number`),
  );
  const kind = enumField(fields, "kind", HOLDS);
  // `worn` is the stored name for the host whose copy may be corrupt.
  return fields["worn"] === undefined
    ? { kind, wallMs }
    : { kind, wallMs, worn: stringField(fields, "worn") };
}

function nullableString(fields: Fields, name: string): string | null {
  return nullableField(fields, name, () => stringField(fields, name));
}
