/** Common openings and assertions for schedules in the scripted world (world.ts). */
import type { Test } from "tap";
import type { OperatorCommand } from "../../../../node/core/pair/contract/contract.ts";
import { HINTS } from "../../../../node/core/pair/contract/health.ts";
import {
  blocksOf,
  boot,
  close,
  cutService,
  healService,
  inputEvery,
  kill,
  lackedByPeer,
  openAll,
  stand,
} from "./world.ts";
import { tell } from "./world-effects.ts";
import {
  at,
  createWorld,
  HOSTS,
  type Host,
  otherOf,
  type Policies,
  WAYS,
  type World,
} from "./world-state.ts";

/**
 * No quorum service, so one host is elected and the other has ceded. Policies are spread last into
 * the world's configuration, so this replaces its services.
 */
export const NO_SERVICE = {
  release: "received",
  mismatch: "keep-active",
  services: [],
} as const satisfies Policies;

/** As above, and either host may go standalone by itself. */
export const CONTINUE = { ...NO_SERVICE, peerLoss: "continue" } as const satisfies Policies;

/**
 * Both hosts start on blank disks and connect at 5. The pair is armed at 11, and `a` runs from 194.
 */
export function started(world = createWorld()): World {
  for (const host of HOSTS) boot(world, host);
  at(world, 5, () => openAll(world));
  return world;
}

/** Like `started`, with eleven inputs from 400 to 900. */
export function written(world = createWorld()): World {
  started(world);
  inputEvery(world, 400, 900, 50);
  return world;
}

/** Like `written`, and in lockstep by 1,500. */
export function locked(): World {
  const world = written();
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  return world;
}

/**
 * The guest is idle until every extent is cold. `b` dies at 10,000 and returns at 11,000, and the
 * resync begins at 12,000.
 */
export function resyncing(): World {
  const world = written();
  at(world, 10_000, () => die(world, "b"));
  at(world, 11_000, () => boot(world, "b"));
  at(world, 11_005, () => openAll(world));
  return world;
}

export const FORCE = { op: "force-boot", damaged: false, wallMs: 1 } as const;

/**
 * A split brain. The links and the quorum service are cut at 10,000, `b` is forced, and `a` is
 * granted. Both accept writes, and reconnect at 13,000.
 */
export function split(world: World): World {
  inputEvery(world, 1_000, 15_000, 50);
  at(world, 10_000, () => {
    cutService(world);
    cut(world);
  });
  at(world, 11_000, () => ask(world, "b", FORCE));
  at(world, 11_500, () => healService(world));
  at(world, 13_000, () => openAll(world));
  return world;
}

/** Closes all links between the hosts. */
export function cut(world: World): void {
  for (const way of WAYS) close(world, way);
}

/** Sends `resolve --keep whose` to the host `told`. */
export function keep(world: World, told: Host, whose: Host): void {
  ask(world, told, { op: "resolve", keep: whose, damaged: false });
}

export function die(world: World, victim: Host): void {
  kill(world, victim);
  for (const way of WAYS) close(world, way, otherOf(victim));
}

export function ask(world: World, host: Host, command: OperatorCommand): void {
  tell(world, world.hosts[host], { kind: "operator", command });
}

export function answersOf(world: World, host: Host): readonly string[] {
  return world.notes.flatMap(({ host: of, note }) =>
    of === host && note.what === "operator" ? [`${note.op} ${note.state}`] : [],
  );
}

export const IN_SYNC = {
  ...{ right: "open", durableRight: "open" },
  ...{ derived: "duplex", session: true },
} as const;
export const RUNS_STANDALONE = {
  ...{ right: "sole", durableRight: "sole" },
  ...{ running: true, intake: true },
} as const;

/** Asserts that `a` serves with `b` as its standby. Writes may be in flight. */
export function isInSync(t: Test, world: World): void {
  t.match(stand(world, "a"), { ...IN_SYNC, running: true, intake: true, barred: null }, "a serves");
  t.match(stand(world, "b"), { ...IN_SYNC, running: false, barred: null }, "b is the standby");
}

/** Asserts that `name` serves with the other as its standby, and that their disks are equal. */
export function isDuplex(t: Test, world: World, name: Host): void {
  for (const host of HOSTS) {
    const duplex = { right: "open", durableRight: "open", derived: "duplex", barred: null };
    t.match(stand(world, host), { ...duplex, running: host === name }, `${host} is duplex`);
  }
  t.match(stand(world, name), { intake: true }, `${name} serves`);
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
}

/** Collects writes that completed without the peer's disk while neither disk says `sole`. */
export function watchPeerCurrent(world: World): ReadonlySet<string> {
  const lacked = new Set<string>();
  world.afterEach = () => {
    if (HOSTS.some((host) => world.hosts[host].disk.page?.right === "sole")) return;
    for (const write of lackedByPeer(world)) lacked.add(write);
  };
  return lacked;
}

/** Counts the moments at which both hosts accept input, from now on. */
export function watchTwice(world: World): { readonly count: number } {
  const twice = { count: 0 };
  world.afterEach = () => {
    if (HOSTS.every((host) => stand(world, host).intake)) twice.count += 1;
  };
  return twice;
}

/** Counts the replies that each host sends to clients from now on. */
export function watchAnswers(world: World): Readonly<Record<Host, number>> {
  const answers = { a: 0, b: 0 };
  world.onSwitchFrame = ({ kind }, from) => {
    if (kind === "data") answers[from] += 1;
  };
  return answers;
}

export function codesOf(world: World, since: number): readonly string[] {
  return world.notes.flatMap(({ time, note }) =>
    time >= since && note.what === "alert" && !isValidation(note.code) ? [note.code] : [],
  );
}

/** Alerts about the components that a test has broken are covered in ../health. */
const isValidation = (code: string) => code in HINTS && code !== "disk-dead";
