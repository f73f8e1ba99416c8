/**
 * Faults that only the services of a compose file can take. They act through the rig, the harness's
 * handle on the running cluster. `hasBitten` means that a fault took effect.
 */
import * as v from "valibot";
import type { RigWith } from "../../harness/rig/rig.ts";
import { duration } from "../../harness/support/input/quantities.ts";
import { type ActiveFault, defineFault, type Proof, span } from "./fault.ts";
import { cutLinks, silenceLinks } from "./link-cuts.ts";
import { resolveLinks } from "./link-target.ts";
import { keepDown, killProcesses } from "./process-end.ts";
import { A_HOST, itsTarget, resolveHost, resolveHosts, targetSchema } from "./target.ts";

type ContainerRig = RigWith<"containers">;

/** Longer than the retries of common client libraries. */
const ABSENCE_MS = 15_000;
/**
 * Time for background workers to finish their jobs and wait for more. Some hang only if an outage
 * begins during that wait. Every other outage of the table begins under load.
 */
const IDLE_MS = 500;
/** Time for background workers to connect again, once requests succeed. */
const RECONNECT_MS = 3_000;

interface Replacement {
  readonly on: string;
  readonly silent: boolean;
  readonly newAddress: boolean;
}

/** What happens when a service's machine dies and an orchestrator starts the service elsewhere. */
export const replaceHost = defineFault({
  name: "replace-host",
  needs: ["containers"],
  summary: "a service vanishes without closing its connections; it returns at another address",
  effect: {
    local:
      "only for a compose file. Cuts the service's links, kills it and destroys its connections. Its name then leads to a new address, and the old one answers with resets once healed",
    sim: "not available",
  },
  proves:
    "its links stopped traffic, it ended by SIGKILL, no connection was left, and its address changed",
  fields: {
    on: targetSchema,
    /** How long the service stays away. */
    forMs: span,
    /** False closes its connections, as a crash does. */
    silent: v.optional(v.boolean(), true),
    /** False keeps its address. */
    newAddress: v.optional(v.boolean(), true),
    /** The clients' requests are held back this long first, so that background workers are idle. */
    idleMs: v.optional(duration({ min: 1, max: 60_000 })),
  },
  flags: {
    silent: { flag: "--silent", help: "close no connection", negated: "close its connections" },
    newAddress: { flag: "--new-address", help: "change its address", negated: "keep its address" },
    idleMs: { flag: "--idle <time>", help: "hold back requests first", parse: "duration" },
  },
  words: { phrase: "vanishes, and will be replaced", noun: "replacement" },
  cause: () => "crash",
  columns: [
    {
      name: "replace",
      place: 6,
      title: "vanishes, and returns at another address",
      fields: { forMs: ABSENCE_MS },
      needsLinks: true,
      needsCallers: true,
      intendedOutage: "the service is away until it is replaced",
      parts: {
        silence: { newAddress: false, forMs: 1_000 },
        length: { newAddress: false, silent: false, idleMs: IDLE_MS },
        address: { silent: false, forMs: 1_000 },
      },
      // Silence hides an outage from a client that only listens, and so the end of its retries. The
      // cell therefore begins with an outage that every client notices.
      prelude: { part: "length", pauseMs: RECONNECT_MS },
    },
  ],
  takesOut: "ends",
  targets: A_HOST,
  impairs: itsTarget,
  disrupts: "stops",
  async inject({ idleMs, ...replacement }, rig) {
    if (idleMs === undefined) return replace(replacement, rig);
    const requests = resolveLinks({ on: "clients", way: "out" }, rig);
    const held = await cutLinks(requests, "blackhole", rig);
    try {
      await rig.waitFor(() => false, rig.now() + idleMs * 1_000);
      const replaced = await replace(replacement, rig);
      // For the clients, the outage begins with the hold.
      return { ...replaced, at: held.at, timedFrom: replaced.at };
    } finally {
      await held.heal();
    }
  },
});

async function replace(
  { on, silent, newAddress }: Replacement,
  rig: ContainerRig,
): Promise<ActiveFault> {
  const target = resolveHost(on, rig);
  const nodes = rig.containers.sharingNetwork(target);
  const [owner = target] = nodes;
  const links = resolveLinks({ on: owner, channels: ["peer", "lan"] }, rig);
  const cut = silent ? await silenceLinks(links, rig) : null;
  try {
    const killed = await killProcesses(nodes, rig);
    const proofs = [
      ...(cut === null ? [] : [cut.proof(), await forgetConnections(owner, rig)]),
      ...(newAddress ? [await changeAddress(owner, rig)] : []),
    ];
    const comeBack = keepDown(nodes, rig);
    const heal = async (): Promise<void> => {
      await cut?.heal();
      await comeBack();
    };
    return {
      target,
      at: (cut ?? killed).at,
      heal,
      proof: () => allOf([killed.proof(), ...proofs]),
    };
  } catch (error: unknown) {
    await cut?.heal();
    throw error;
  }
}

async function forgetConnections(node: string, rig: ContainerRig): Promise<Proof> {
  const left = await rig.containers.forgetConnections(node);
  if (left > 0) return { hasBitten: false, why: `${left} connections would still be closed` };
  return { hasBitten: true, why: "its connections were dropped without a close" };
}

async function changeAddress(node: string, rig: ContainerRig): Promise<Proof> {
  const change = await rig.containers.changeAddress(node);
  if (change === null) return { hasBitten: true, why: "it keeps the address that the file fixes" };
  const { from, to } = change;
  const isKept = from.split(" ").some((address) => to.split(" ").includes(address));
  return { hasBitten: !isKept, why: `its address went from ${from} to ${to}` };
}

function allOf(proofs: readonly Proof[]): Proof {
  const why = proofs.map((proof) => proof.why).join(", ");
  return { hasBitten: proofs.every(({ hasBitten }) => hasBitten), why };
}

/**
 * `break-disk` with `how: full` on a compose file. The step's time starts once the services' files
 * have stopped growing, because until then their writes still succeed.
 */
export async function fillVolumes(on: string, rig: ContainerRig): Promise<ActiveFault> {
  const targets = resolveHosts(on, rig);
  const filled = await rig.containers.fillVolumes(targets);
  const proofs = filled.volumes.map(({ path, isFull }) => ({
    hasBitten: isFull,
    why: isFull ? `a write to ${path} failed with ENOSPC` : `${path} still had space`,
  }));
  return {
    target: targets.join(", "),
    at: filled.at,
    timedFrom: rig.now(),
    heal: () => filled.free(),
    proof: () => allOf(proofs),
  };
}
