/** Component health and alerts, as `status` prints them. */
import type { HostHealth, VmStatus } from "../../../harness/cluster/control.ts";
import { painter, type Screen, wrap } from "../../../reports/support/screen.ts";

type Finding = HostHealth["components"][number] & { readonly host: string; readonly vm: string };

const STYLES = { failed: "red", degraded: "yellow", ok: "green" } as const;
const WORST_FIRST = ["failed", "degraded", "ok"] as const;
const COLUMN = 12;

const distinct = <Value>(values: readonly Value[]): readonly Value[] => [...new Set(values)];

/** With several VMs, a cell shows the worst state that any of them reports. */
export function healthLines(vms: readonly VmStatus[], screen: Screen): readonly string[] {
  const paint = painter(screen);
  const findings = vms.flatMap(({ vm, health = [] }) =>
    health.flatMap(({ host, components }) => components.map((it) => ({ ...it, host, vm }))),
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
  const problems = findings.filter(({ state }) => state !== "ok");
  const alerts = distinct(problems.map(({ code }) => code)).flatMap((code) =>
    alertLines(
      problems.filter((it) => it.code === code),
      vms.length,
      screen,
    ),
  );
  return ["", `  ${paint("dim", head.join("").trimEnd())}`, ...rows, ...alerts, ""];
}

/** One alert code: what each host found, then the hint. */
function alertLines(findings: readonly Finding[], vmCount: number, screen: Screen): string[] {
  const paint = painter(screen);
  const indented = (text: string): string[] =>
    wrap(text, screen.width - 4).map((it) => `    ${it}`);
  const details = distinct(findings.map(({ host }) => host)).flatMap((host) => {
    const own = findings.filter((it) => it.host === host);
    const vms = distinct(own.map(({ vm }) => vm));
    const where = vms.length < vmCount ? ` (${vms.join(", ")})` : "";
    return indented(
      `host ${host}${where}: ${distinct(own.map(({ detail }) => detail)).join("; ")}`,
    );
  });
  const { code = "", hint = "" } = findings[0] ?? {};
  return [
    "",
    `  ${paint("red", `ALERT ${code}`)}`,
    ...details,
    ...indented(hint).map((it) => paint("dim", it)),
  ];
}
