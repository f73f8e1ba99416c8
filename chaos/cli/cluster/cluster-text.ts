/**
 * Renders a live cluster for the terminal: the banner of `up`, and the output of `status`.
 * `status.pool` is set if the hosts restart VMs from shared storage instead of mirroring them.
 */

import { clientCommandOf, type GuestDefinition } from "../../../harness/guests/guest.ts";
import { guestOf } from "../../../harness/guests/registry.ts";
import type { DrStatus } from "../../../harness/record/dr.ts";
import { protectionLevelOf } from "../../../harness/record/level.ts";
import type { HostView } from "../../../harness/rig/rig.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import { factText } from "../../../reports/model/fact.ts";
import { clipped, formatMs } from "../../../reports/model/format.ts";
import { distanceText } from "../../../reports/model/game-day.ts";
import { painter, type Screen, wrap } from "../../../reports/support/screen.ts";
import type { FaultView } from "../../run/steps/by-hand.ts";
import { AlertNews } from "../../uses/cluster/alerts/news.ts";
import { lastReportOf } from "../../uses/cluster/alerts/unreachable.ts";
import { applicationFacts } from "../../uses/cluster/application.ts";
import { hostStateName } from "../../uses/cluster/availability.ts";
import { type CommandPlace, commandAt } from "../../uses/cluster/commands.ts";
import type { ClusterStatus, VmStatus } from "../../uses/cluster/control/control.ts";
import { memberFacts } from "../../uses/cluster/members.ts";
import { outageOf } from "../../uses/cluster/status.ts";
import { alertLines } from "./alert-text.ts";
import { incidentLines } from "./incident-text.ts";
import { healthLines, poolLines, poolSummary, vmSummary, vmTable } from "./vm-text.ts";

const LABEL_WIDTH = 12;
/** In the order of their switches. */
const SITES = ["a", "b"];

interface Banner {
  readonly guest?: GuestDefinition;
  readonly consoleUrl?: string | null;
  readonly runDir: string;
  readonly place: CommandPlace;
  readonly failureTimeoutMs?: number | undefined;
  readonly data?: string | undefined;
}

/** The banner that is printed when the cluster is up. */
export function renderCluster(status: ClusterStatus, about: Banner, screen: Screen): string {
  const { runDir, place, data, failureTimeoutMs, consoleUrl = null, guest = guestOf({}) } = about;
  const { name, clients, hosts, others, proxy, level } = status;
  const members = [...hosts.map(({ host }) => host), ...others.map((other) => other.name)].join(
    " ",
  );
  const [first] = clients;
  const { vms = [status] } = status;
  const addresses = vms.map(({ vm, clients: own }, index) => {
    const sites = own.map(({ address, port }, site) => `${address}:${port} (site ${SITES[site]})`);
    const label = vms.length === 1 ? "the VM" : "the VMs";
    return [index === 0 ? label : "", `${vm} at ${sites.join(", ")}`] as const;
  });
  const use = first === undefined ? null : clientCommandOf(guest, first);
  const isMovable = level >= 2 && !("migrate" in guest.refusedSteps);
  const vmRows = [
    ...addresses,
    ...(use === null ? [] : [["use it", use] as const]),
    [
      "data",
      data === undefined ? "temporary; start with --data <dir> to keep it" : `kept in ${data}`,
    ],
  ] as const;
  const command = (words: string): string => commandAt(words, place);
  const hasVms = protectionLevelOf({ level }) !== null;
  // The services of a compose file may have no primary.
  const victim = !hasVms && !hosts.some(({ runs }) => runs) ? hosts[0]?.host : "active";
  const silence = `after ${failureTimeoutMs} ms of silence; --failure-timeout sets it`;
  const rows: readonly (readonly [string, string])[] = [
    ...(consoleUrl === null ? [] : [["console", consoleUrl] as const]),
    ...(hasVms
      ? vmRows
      : clients.map(
          (client) => [`node ${client.site}`, `${client.address}:${client.port}`] as const,
        )),
    ...(failureTimeoutMs === undefined ? [] : [["failover", silence] as const]),
    ["break it", command(`fault kill-host --on ${victim}`)],
    ["", command("fault list")],
    ...(isMovable ? [["move it", command(`migrate ${status.vm}`)] as const] : []),
    ["heal it", command("heal")],
    ["watch", command("status --watch")],
    ["stop", `Ctrl-C, or: ${command("down")}`],
    ["files", runDir],
  ];
  const paint = painter(screen);
  const head = `cluster ${name} is up: ${members}, ${hasVms ? `level ${level}` : status.vm}, through ${proxy}`;
  const width = Math.max(LABEL_WIDTH, ...rows.map(([label]) => label.length + 2));
  const lines = rows.map(([label, text]) => `  ${paint("dim", label.padEnd(width))}${text}`);
  return `${wrap(head, screen.width).join("\n")}\n\n${lines.join("\n")}\n\n`;
}

/**
 * Redraws a table on a terminal. Elsewhere it prints one line for each change, and new alerts.
 * @param startedAt of a command whose progress precedes these lines. Default: the cluster's clock.
 */
export function statusPrinter(
  out: (text: string) => void,
  screen: Screen,
  place: CommandPlace,
  startedAt?: number,
): (status: ClusterStatus) => void {
  let shown = "";
  const news = new AlertNews();
  let height = 0;
  return (status) => {
    if (screen.isTty) {
      // A table that is higher than the terminal cannot be redrawn, so it has one incident.
      const lines = statusLines(
        { ...status, incidents: status.incidents?.slice(-1) ?? [] },
        screen,
        place,
      );
      out(drawAgain(lines, height));
      height = lines.length;
      return;
    }
    if (renderHosts(status) !== shown) {
      shown = renderHosts(status);
      const elapsedMs =
        startedAt === undefined ? status.now / 1_000 : performance.now() - startedAt;
      out(`${(elapsedMs / 1_000).toFixed(1).padStart(7)} s  ${shown}\n`);
    }
    for (const alert of news.take(status.alerts ?? [], status.now))
      out(`${alertLines(alert, screen, place).join("\n")}\n`);
  };
}

/** One line: `a redundant; b redundant, runs the VM`. */
export function renderHosts(status: ClusterStatus): string {
  const { hosts, others, faults, vms = [] } = status;
  const dead = others.filter(({ alive }) => !alive).map(({ name }) => `${name} down`);
  const active = faults.filter(({ state }) => state === "active");
  const broken = active.map(({ fault, target }) => `${fault} of ${target}`);
  const hostText = (host: HostView): string =>
    `${host.host} ${stateOf(host, status)}${vmOn(host, status)}`;
  const states =
    vms.length > 1
      ? [
          ...vmSummary(vms),
          ...hosts
            .filter(({ host, alive }) => outageOf(host, alive, status) !== null)
            .map(hostText),
        ]
      : hosts.map(hostText);
  return [
    ...(status.pool === undefined ? states : poolSummary(status, status.pool)),
    ...dead,
    ...broken,
  ].join("; ");
}

/**
 * Overwrites the previous `height` lines. The terminal clips long lines, because wrapping would
 * break the next redraw.
 */
export function drawAgain(lines: readonly string[], height: number): string {
  const back = height > 0 ? `\u001b[${height}A\u001b[J` : "";
  return `${back}\u001b[?7l${lines.join("\n")}\u001b[?7h\n`;
}

/** The status table for a terminal. */
export function statusLines(
  status: ClusterStatus,
  screen: Screen,
  place: CommandPlace = {},
): readonly string[] {
  const paint = painter(screen);
  const clip = (text: string): string => clipped(text, screen.width);
  const { vms = [] } = status;
  const nameWidth = Math.max(...status.hosts.map(({ host }) => host.length));
  const hosts = status.hosts.map((view) => {
    const { host, alive, derived } = view;
    const head = `  host ${host.padEnd(nameWidth)}      `;
    const outage = outageWithAge(host, alive, status);
    if (outage !== null) return head + paint("red", outage);
    if (vms.length > 1 && status.pool === undefined) return head + paint("green", "up");
    const isGood = [
      "duplex",
      "member",
      "primary",
      "standby",
      "peer",
      "healthy",
      "running",
    ].includes(derived ?? "");
    const state = paint(isGood ? "green" : "yellow", stateOf(view, status));
    return head + state + vmOn(view, status);
  });
  const others = status.others.map(({ name, alive }) => {
    const outage = outageWithAge(name, alive, status);
    const switches = vms[0]?.clients.map(({ site }) => site) ?? [];
    const site = switches.length > 1 ? SITES[switches.indexOf(name)] : undefined;
    const role = site === undefined ? "" : paint("dim", ` (the switch of site ${site})`);
    return `  ${name.padEnd(12)}${outage === null ? paint("green", "up") : paint("red", outage)}${role}`;
  });
  const time = `${(status.now / 1_000_000).toFixed(0)} s`;
  const head = clip(
    `cluster ${status.name}, ${protectionLevelOf(status) === null ? status.vm : whatRuns(status)}, up for ${time}, ${status.proxy}`,
  );
  const hasTable = vms.length > 1 || vms.some(needsOwnRow);
  const table = hasTable ? vmTable(vms, paint) : [];
  return [
    head,
    ...hosts,
    ...others,
    ...distanceLines(status),
    ...applicationLines(status, screen),
    ...drLines(status.dr),
    ...(status.pool === undefined ? table : poolLines(status, status.pool, paint)),
    ...healthLines(status.vms ?? [], screen),
    ...(status.alerts ?? []).flatMap((alert) => [...alertLines(alert, screen, place), ""]),
    ...status.faults.slice(-8).map((fault) => clip(faultLine(fault))),
    ...incidentLines(status.incidents ?? [], screen),
  ];
}

/** The hosts' states do not show a resync's progress, or what keeps clients from being served. */
function needsOwnRow(vm: VmStatus): boolean {
  const { resyncPercent, active, serving, unchecked, inSync, redundant } = vm;
  if (resyncPercent !== null || unchecked !== undefined) return true;
  return active !== null && (serving === false || (inSync === true && !redundant));
}

/** `  #2  jam-link of b: active, heals after 3000 ms; 5 links cut, each stopped something`. */
export function faultLine({ id, fault, target, state, forMs, proof }: FaultView): string {
  const until = state === "active" && forMs !== null && forMs > 0 ? `, for ${forMs} ms` : "";
  const bitten = proof === null ? "" : `; ${proof.why}`;
  return `  ${id === 0 ? "" : `#${id}  `}${fault} of ${target}: ${state}${until}${bitten}`;
}

function outageWithAge(name: string, alive: boolean, status: ClusterStatus): string | null {
  const outage = outageOf(name, alive, status);
  const silent = status.unreachable?.find((process) => process.name === name);
  return silent === undefined ? outage : `${outage}, ${lastReportOf(silent)}`;
}

function whatRuns({ vm, level, vms = [] }: ClusterStatus): string {
  if (vms.length > 1) return `${vms.length} VMs`;
  return vms[0]?.level === null ? `${vm} unprotected` : `${vm} at level ${level}`;
}

/** `derived` is the state that the host last reported, such as `duplex` (redundant). */
function stateOf(view: HostView, status: ClusterStatus): string {
  return outageOf(view.host, view.alive, status) ?? hostStateName(view, status.vms?.[0]);
}

function vmOn({ host, alive, runs, suspended }: HostView, status: ClusterStatus): string {
  const hasOneVm = status.pool === undefined && protectionLevelOf(status) !== null;
  if (!hasOneVm || !runs || outageOf(host, alive, status) !== null) return "";
  const power = status.vms?.[0]?.power?.state;
  if (power !== undefined) return power === "off" ? ", its VM is powered off" : ", its VM reboots";
  return suspended ? ", its VM is suspended" : ", runs the VM";
}

function distanceLines({ distance }: ClusterStatus): readonly string[] {
  if (distance === undefined) return [];
  const roundTrip = formatMs(distance.rttMs);
  return [`  distance    ${distanceText(distance)} between the sites, ${roundTrip} round trip`];
}

function applicationLines(status: ClusterStatus, screen: Screen): readonly string[] {
  return [...applicationFacts(status), ...memberFacts(status)].flatMap((fact) =>
    wrap(escapeControls(factText(fact)), screen.width - LABEL_WIDTH - 2).map(
      (line, index) => `  ${(index === 0 ? fact.label : "").padEnd(LABEL_WIDTH)}${line}`,
    ),
  );
}

/** The rows that a recovery site adds to `faultline status`. */
function drLines(dr: DrStatus | undefined): readonly string[] {
  if (dr === undefined) return [];
  const { sites, epoch, link, lagMs, active, saved } = dr;
  const bound = dr.isLagLowerBound === true ? "at least " : "";
  const lag = lagMs === null ? "" : `, ${active === null ? "last " : ""}lag ${bound}${lagMs} ms`;
  return [
    `  sites       primary ${sites.primary}, recovery ${sites.recovery} (epoch ${epoch})`,
    `  DR copy     ${link}${lag}`,
    ...saved.map((file) => `  unshipped   ${file}`),
  ];
}
