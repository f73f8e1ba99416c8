/** The web console's buttons. Each carries the request that a click sends to the cluster. */

import { isDeepStrictEqual } from "node:util";
import type { Action, ClusterView, Request } from "../../../../reports/console/view.ts";
import type { FaultView } from "../../../run/steps/by-hand.ts";

interface FaultButton {
  readonly fault: string;
  readonly label: string;
  /** The label while the fault is active. */
  readonly undo: string;
  readonly warning: string;
  readonly forMs?: number;
}

function kill(fault: string, warning: string): FaultButton {
  return { fault, label: "Kill", undo: "Start", warning };
}

function restart(warning: string): FaultButton {
  return { fault: "restart-host", label: "Restart", undo: "Start", warning, forMs: 1_000 };
}

function freeze(warning: string): FaultButton {
  return { fault: "pause-host", label: "Freeze", undo: "Resume", warning };
}

function isolate(fault: string, warning: string): FaultButton {
  return { fault, label: "Isolate", undo: "Reconnect", warning };
}

export const FAULT_BUTTONS = {
  host: [
    kill("kill-host", "The host loses its unflushed data and stays down until you start it."),
    restart("The host is killed, loses its unflushed data and starts again after a second."),
    freeze("The host hangs with its connections open until you resume it."),
  ],
  server: [
    kill("kill-host", "It gets SIGKILL and stays down until you start it."),
    restart("It gets SIGKILL and starts again after a second."),
    freeze("It hangs with its connections open until you resume it."),
    isolate("isolate-host", "Its links to the other nodes silently drop all traffic."),
  ],
  witness: [kill("kill-quorum", "It gets SIGKILL and stays down until you start it.")],
  disk: [
    {
      fault: "break-disk",
      label: "Fail disk",
      undo: "Repair disk",
      warning: "Every read and write of the host's disk fails until you repair it.",
    },
  ],
  quorum: [kill("kill-quorum", "Without a quorum service, the loss of a host can stop its VMs.")],
  storage: [
    kill("kill-storage", "Every VM in the pool stops serving until you start the storage."),
  ],
  site: [
    isolate("isolate-site", "Every link that leaves the site silently drops its traffic."),
    {
      fault: "cut-site-power",
      label: "Power off",
      undo: "Power on",
      warning: "The site goes silent and loses its unflushed data. Its clients are cut off too.",
    },
  ],
  link: [
    {
      fault: "blackhole-link",
      label: "Cut",
      undo: "Heal",
      warning: "The link silently drops all traffic until you heal it.",
    },
  ],
} as const satisfies Record<string, readonly FaultButton[]>;

/** Each button injects its fault, or heals it if it is active on this target. */
export function faultActions(
  buttons: readonly FaultButton[],
  { on, name, isUp }: { readonly on: string; readonly name: string; readonly isUp: boolean },
  faults: readonly FaultView[],
): readonly Action[] {
  const titled = (label: string): Pick<Action, "label" | "title"> => {
    return { label, title: `${label} ${label.endsWith("disk") ? "of " : ""}${name}` };
  };
  return buttons.map(({ fault, label, undo, warning, forMs = null }) => {
    const id = faults.find(
      (view) => isActive(view) && view.fault === fault && view.target === on,
    )?.id;
    if (id !== undefined) return { ...titled(undo), request: { op: "heal", id } };
    const request = { op: "fault", fields: { fault, on }, forMs };
    return { ...titled(label), warning, request: isUp ? request : null };
  });
}

/** Whether a button of the view would send this request. */
export function isOffered(request: Request, { sites, vms, links }: ClusterView): boolean {
  return [...sites, ...sites.flatMap(({ nodes }) => nodes), ...vms, ...links]
    .flatMap(({ actions }) => actions)
    .some((action) => isDeepStrictEqual(action.request, request));
}

/** Null if there is no host to send the command to. */
export function command(
  host: string | null,
  fields: Readonly<Record<string, unknown>>,
): Request | null {
  return host === null ? null : { op: "operator", host, fields };
}

export function isActive({ state }: FaultView): boolean {
  return state === "active";
}
