/** Says for each of Faultline's three uses whether it can run on a user's compose file. */
import type { Finding } from "./finding.ts";

export interface Use {
  readonly name: string;
  readonly canRun: boolean;
  /** The names of the findings that prevent it. */
  readonly needs: readonly string[];
  /** If it cannot run: a command that does the same with a built-in guest, if that can. */
  readonly instead: string | null;
}

const USES = [
  ["Test failover in CI", "faultline run smoke"],
  ["Run a local cluster", "faultline up"],
  ["Find how far apart two sites can be", "faultline limits --distance 0..600mi"],
] as const;

/** Containers bring their own proxy and network, so they need only these of this machine. */
const NEEDED_WITH_DOCKER = ["node", "run folder"];

export function judgeUses(docker: readonly Finding[], machine: readonly Finding[]): readonly Use[] {
  const missing = machine.filter(({ state }) => state === "missing");
  const needs = [
    ...docker.filter(({ state }) => state !== "ok"),
    ...missing.filter(({ name }) => NEEDED_WITH_DOCKER.includes(name)),
  ].map(({ name }) => name);
  const canRun = needs.length === 0;
  return USES.map(([name, command]) => {
    const instead = canRun || missing.length > 0 ? null : command;
    return { name, canRun, needs, instead };
  });
}
