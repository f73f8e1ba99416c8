/**
 * Assesses a host's components: its disk, links, client NIC, quorum services, settings and
 * redundancy. `assess` sends nothing itself. It reads what heartbeats, probes and commits have
 * already shown. validation.ts calls it in each round of health checks, and `faultline status`
 * shows the texts.
 *
 * The texts depend on the host's failover right (`page.right`). `sole` is standalone. An `open`
 * host needs a quorum service's grant to continue alone, and a `ceded` host has left that to its
 * peer.
 */

import type { Milliseconds } from "../../units.ts";
import { needsPeerCopy } from "../authority/claims.ts";
import type { Problem } from "../contract/health.ts";
import { peerIncompatibility } from "../lockstep/join.ts";
import { isPeerSilent } from "../session/paths.ts";
import { reachableServices } from "../session/services.ts";
import { isAtLevel } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { PathState } from "../state/session.ts";
import { whyResyncStalls } from "./resync-progress.ts";

/** A component's name, and its problem or null. */
export type Finding = readonly [name: string, problem: Problem | null];

/** Several missed probes of the switches. */
const NIC_DOWN_AFTER: Milliseconds = 350;

/** A write that finds only part of the space that it needs ends short, without an error number. */
const NO_SPACE_ERRORS: readonly string[] = ["ENOSPC", "EDQUOT", "SHORT_WRITE"];

function failed(code: Problem["code"], detail: string): Problem {
  return { state: "failed", code, detail };
}

function degraded(code: Problem["code"], detail: string): Problem {
  return { state: "degraded", code, detail };
}

export function assess(host: HostState): readonly Finding[] {
  const reachable = reachableServices(host);
  const differences =
    host.validation.settingsDiffer ??
    (host.protection.level === 3 ? peerIncompatibility(host) : null);
  return [
    ["disk", diskProblem(host)],
    ...host.paths.map((path): Finding => [path.config.id, linkProblem(host, path)]),
    [
      "nic",
      host.lan.silentFor < NIC_DOWN_AFTER ? null : failed("nic-down", "no switch is reachable"),
    ],
    ...host.services.map(
      ({ id }): Finding => [
        id,
        reachable.includes(id)
          ? null
          : failed("quorum-unreachable", `quorum service ${id} is unreachable`),
      ],
    ),
    ["config", differences === null ? null : degraded("config-mismatch", differences)],
    ["redundancy", redundancyProblem(host)],
  ];
}

/**
 * Heartbeats flow only in a session. Without one, a silent link is a problem unless this host has
 * stopped connecting on purpose.
 */
function linkProblem(
  host: HostState,
  { config: { id, role }, conn, silentFor, wasSilentInSession }: PathState,
): Problem | null {
  const missesHeartbeats = host.session.kind === "open" && silentFor > 2 * host.config.timing.beat;
  if (conn === null || missesHeartbeats) return failed("link-down", `${id} is down`);
  // The handshake uses a replication link. Without a session, another link is only idle.
  if (role !== "alink" && !wasSilentInSession) return null;
  const isWithdrawn =
    !host.disk.isGood || host.eligibility.barred?.by === "own" || host.suspicion.hasWithdrawn;
  return isWithdrawn || !isPeerSilent(host) ? null : degraded("link-down", `${id} is silent`);
}

function diskProblem({ disk, corrupt, policy }: HostState): Problem | null {
  if (disk.failure !== null && NO_SPACE_ERRORS.includes(disk.failure))
    return { ...failed("disk-dead", `the disk is full: ${disk.failure}`), isFull: true };
  if (disk.failure !== null)
    return failed("disk-dead", `the disk is out of service: ${disk.failure}`);
  if (disk.readError !== null) return degraded("disk-unreadable", `reads fail: ${disk.readError}`);
  if (disk.lateFor > 0)
    return degraded("disk-slow", `flushes take ${policy.slowDiskMs} ms or more`);
  return corrupt.count > 0 ? degraded("corrupt-blocks", "the disk has corrupt blocks") : null;
}

/**
 * Whether the pair has fallen back to electing one host in advance (`pre-elected`), because no
 * quorum service is reachable from both. A pair that is configured without a service always does
 * so.
 */
function hasLostQuorum(host: HostState): boolean {
  const { derived, services, session } = host;
  if (derived !== "pre-elected" || services.length === 0 || session.kind !== "open") return false;
  return !reachableServices(host).some((id) => session.peerServices.includes(id));
}

function whyBlocked(host: HostState, peer: string): string {
  if (!host.disk.isGood) return "it has no disk";
  if (host.page.right === "ceded")
    return `${peer} was elected to continue alone and may have newer writes, so a quorum service cannot decide`;
  if (host.page.right !== "open") return `it is waiting for ${peer}`;
  return reachableServices(host).length === 0
    ? `neither ${peer} nor a quorum service is reachable`
    : `${peer} is unreachable, and the quorum service has not granted this host the VM`;
}

function resyncProblem(host: HostState): Problem {
  const stall = whyResyncStalls(host);
  return stall === null
    ? degraded("not-redundant", `the copy on host ${host.config.peer} is out of date`)
    : failed("resync-stalled", stall);
}

/** Why the VM would not survive the loss of a host, or cannot run here. Null if it would. */
function redundancyProblem(host: HostState): Problem | null {
  const peer = `host ${host.config.peer}`;
  const { barred, backOff } = host.eligibility;
  if (backOff.until === Number.POSITIVE_INFINITY)
    return failed("needs-operator", "the guest reached its crash limit here: restart this host");
  if (barred?.why === "bad-block" && host.page.right === "sole") {
    const next = `unless ${peer} can supply them, restore a backup, run force-boot --damaged, or stop this host and run force-boot on ${host.config.peer} for its older copy`;
    return failed("needs-operator", `the only current copy has corrupt blocks: ${next}`);
  }
  if (barred !== null) {
    const code =
      host.handshake.needsOperator && host.disk.isGood ? "needs-operator" : "not-redundant";
    return failed(code, `this host cannot serve: ${host.handshake.refusedFor ?? barred.why}`);
  }
  if (host.page.copy === "in-sync" && needsPeerCopy(host) && isPeerSilent(host))
    return failed("needs-operator", `this copy may be corrupt: start ${peer}, or run force-boot`);
  // The recovery host has no peer by design.
  if (host.config.dr?.site === "recovery") return null;
  switch (host.derived) {
    case "duplex":
    case "pre-elected":
    case "joining":
      if (hasLostQuorum(host))
        return degraded("not-redundant", "only the elected host could continue standalone");
      return isAtLevel(host)
        ? null
        : degraded("not-in-lockstep", "protected at Level 2: a failover would reboot the VM");
    case "unprotected":
      return null;
    case "resync-source":
      return resyncProblem(host);
    case "resync-target":
      return degraded("not-redundant", "this copy is out of date");
    case "redirect":
      return failed("not-redundant", "the VM runs on one host and uses the other's disk");
    case "simplex":
      return failed("not-redundant", `running without ${peer}`);
    case "starting":
    case "suspended":
    case "blocked":
      return failed("not-redundant", `cannot serve: ${whyBlocked(host, peer)}`);
    case "stopped":
      return failed("needs-operator", "the machines differ: run resolve --keep");
    case "split-brain":
      return failed("needs-operator", "split brain: run resolve --keep");
  }
}
