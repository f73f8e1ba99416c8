/** Component health, as `status` prints it. */

import { painter, type Screen } from "../../../reports/support/screen.ts";
import type { VmStatus } from "../../live/control/control.ts";

const STYLES = { failed: "red", degraded: "yellow", ok: "green" } as const;
const WORST_FIRST = ["failed", "degraded", "ok"] as const;
const COLUMN = 12;

const distinct = <Value>(values: readonly Value[]): readonly Value[] => [...new Set(values)];

/** With several VMs, a cell shows the worst state that any of them reports. */
export function healthLines(vms: readonly VmStatus[], screen: Screen): readonly string[] {
  const paint = painter(screen);
  const findings = vms.flatMap(({ health = [] }) =>
    health.flatMap(({ host, components }) => components.map((it) => ({ ...it, host }))),
  );
  if (findings.length === 0) return [];
  const hosts = distinct(findings.map(({ host }) => host));
  const head = ["component", ...hosts.map((host) => `host ${host}`)].map((it) => it.padEnd(COLUMN));
  const rows = distinct(findings.map(({ name }) => name)).map((name) => {
    const cells = hosts.map((host) => {
      const own = findings.filter((it) => it.name === name && it.host === host);
      const worst = WORST_FIRST.find((state) => own.some((it) => it.state === state));
      return worst === undefined ? "-".padEnd(COLUMN) : paint(STYLES[worst], worst.padEnd(COLUMN));
    });
    return `  ${name.padEnd(COLUMN)}${cells.join("")}`.trimEnd();
  });
  return ["", `  ${paint("dim", head.join("").trimEnd())}`, ...rows, ""];
}
