/** Alerts from the hosts' checks of their components. */
import type { ClusterAlert, ClusterStatus, HostHealth, VmStatus } from "../control/control.ts";

type Finding = HostHealth["components"][number] & { readonly host: string; readonly of: VmStatus };

const distinct = <Value>(values: readonly Value[]): readonly Value[] => [...new Set(values)];

/**
 * One alert for each code, however many VMs and links report it.
 *
 * @param cure undoes the faults and exits that are known; null if there are none
 */
export function healthAlerts(
  { vms = [] }: Pick<ClusterStatus, "vms">,
  cure: string | null,
): readonly ClusterAlert[] {
  const problems = vms
    .flatMap((of) =>
      (of.health ?? []).flatMap(({ host, components }) =>
        components.map((it): Finding => ({ ...it, host, of })),
      ),
    )
    .filter(({ state }) => state !== "ok");
  return distinct(problems.map(({ code = "" }) => code)).map((code) => {
    const own = problems.filter((it) => it.code === code);
    const steps = own.flatMap((it) => stepFor(it, vms.length > 1 ? ` --vm ${it.of.vm}` : "") ?? []);
    const [first] = own;
    const fallback = `${first?.hint} See \`faultline logs ${first?.host}\`.`;
    const hints = [...(cure === null ? [] : [cure]), ...distinct(steps)];
    return { code, details: detailsOf(own, vms.length), hint: hints.join(" ") || fallback };
  });
}

function detailsOf(findings: readonly Finding[], vmCount: number): readonly string[] {
  return distinct(findings.map(({ host }) => host)).map((host) => {
    const own = findings.filter((it) => it.host === host);
    const vms = distinct(own.map(({ of }) => of.vm));
    const where = vms.length < vmCount ? ` (${vms.join(", ")})` : "";
    return `host ${host}${where}: ${distinct(own.map(({ detail }) => detail)).join("; ")}`;
  });
}

/** The decision that is left to the operator, if there is one. */
function stepFor({ name, host, detail = "", of }: Finding, vmFlag: string): string | null {
  if (name !== "redundancy") return null;
  const derived = of.hosts.find((it) => it.host === host)?.derived;
  if (derived === "split-brain" || derived === "stopped") {
    const choices = of.hosts.map((it) => `\`faultline resolve --keep ${it.host}${vmFlag}\``);
    return `Choose the copy to keep: ${choices.join(" or ")}.`;
  }
  if (detail.includes("drained"))
    return `After the maintenance, run \`faultline undrain ${host}\`.`;
  if (detail.includes("crash limit"))
    return `Run \`faultline fault restart-host --on ${host} --for 1s\`.`;
  if (detail.includes("force-boot --damaged"))
    return `To accept the loss of those blocks, run \`faultline force-boot ${host} --damaged${vmFlag}\`.`;
  if (of.active !== null || (derived !== "blocked" && derived !== "suspended")) return null;
  return `If its peer is lost for good, \`faultline force-boot ${host}${vmFlag}\` serves from this copy, without any newer writes of the peer.`;
}
