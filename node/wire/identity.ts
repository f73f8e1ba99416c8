/**
 * Validators of the protocol types that several kinds of frame share:
 * - `generation`: a numbered period in which the hosts' rights do not change.
 * - `right`: what a host may do without its peer.
 * - `vmBoot`: one lifetime of the VM's memory.
 * - `arbiter`: the quorum service with which the pair is registered.
 * - `page`: a host's persisted protocol state.
 * - `level`: the protection level, 2 for a mirrored disk and 3 for lockstep.
 */

import {
  type Arbiter,
  HISTORY_MAX,
  LEVELS,
  type Lineage,
  type Page,
  type PeerMemory,
  PROTECTIONS,
  type Right,
} from "../core/disk/page.ts";
import type { Generation, VmBoot } from "../core/identity.ts";
import type { VolumeShape } from "../core/machine/entry.ts";
import type { Level } from "../core/pair/contract/frames.ts";
import { VOLUMES_MAX } from "../core/units.ts";
import {
  type Check,
  count,
  finite,
  listOf,
  name,
  oneOf,
  orAbsent,
  orNull,
  positive,
  randomId,
  shape,
  uint16,
} from "./checks.ts";

export const generation: Check<Generation> = shape<Generation>({
  n: count,
  id: randomId,
  kind: oneOf("joint", "alone", "forced", "damaged"),
  by: name,
});

export const vmBoot: Check<VmBoot> = shape<VmBoot>({ id: randomId, n: count });

export const right: Check<Right> = oneOf("open", "elected", "ceded", "sole", "none");

export const arbiter: Check<Arbiter> = shape<Arbiter>({
  service: name,
  instance: randomId,
  counter: count,
});

const copy = oneOf("in-sync", "ahead", "behind", "inconsistent", "blank");

const volume = shape<VolumeShape>({ id: uint16, blocks: positive });

export const lineage = shape<Lineage>({ gen: generation, parent: orNull(generation) });

const peerMemory = shape<PeerMemory>({
  gen: orNull(generation),
  right,
  copy,
  starts: count,
  startId: orNull(randomId),
});

export const page: Check<Page> = shape<Page>({
  cluster: name,
  vm: name,
  volumes: listOf(volume, VOLUMES_MAX),
  gen: orNull(generation),
  parent: orNull(generation),
  right,
  copy,
  base: orNull(lineage),
  history: listOf(generation, HISTORY_MAX),
  arbiter: orNull(arbiter),
  vmBoot: orNull(vmBoot),
  starts: count,
  startId: orNull(randomId),
  lastStartId: orNull(randomId),
  peer: orNull(peerMemory),
  resyncFrom: orNull(generation),
  commandedLevel: orAbsent((value) => (LEVELS.some((known) => known === value) ? null : "")),
  protection: orAbsent((value) => (PROTECTIONS.some((known) => known === value) ? null : "")),
  hold: orNull(
    shape<NonNullable<Page["hold"]>>({
      kind: oneOf("force", "split-brain", "discard", "keep", "mismatch", "down"),
      wallMs: orNull(finite),
      worn: orAbsent(name),
    }),
  ),
});

export const level: Check<Level> = (value) => (value === 2 || value === 3 ? null : "");
