/**
 * Handles the request `operator`: sends a command, such as `migrate`, to a host of a running
 * cluster and waits for the outcome. The outcome has the same shape as that of a fault:
 * `proof.hasBitten` means that the command took effect.
 */

import * as v from "valibot";
import { vmName } from "../../../harness/record/by-vm.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { REFUSALS } from "../../../node/core/pair/contract/refusals.ts";
import type { FaultView } from "../../run/steps/by-hand.ts";
import type { LiveContext } from "./context.ts";
import type { ClusterStatus } from "./control/control.ts";
import { powerOn } from "./guest-power.ts";
import { defineRequest, STEP_FIELDS } from "./request.ts";
import { statusOf } from "./status.ts";

/** `hint` is the next step after a refusal, or a consequence that the user must know of. */
export type Outcome = FaultView & { readonly hint?: string };

export const operator = defineRequest(
  v.strictObject({ host: v.nullable(v.string()), fields: STEP_FIELDS }),
  async (context, { host, fields }): Promise<Outcome> => {
    const before = statusOf(context);
    const { operator: name, level, vm: named, force } = fields;
    const vm = typeof named === "string" ? named : vmName(0);
    const power = before.vms?.find((status) => status.vm === vm)?.power;
    if (name === "force-boot" && power?.state === "off" && power.host === host)
      return powerOn(context.rig, power.host);
    if (name === "drain" && named === undefined && host !== null) {
      const refusal = refusalOfDrain(context.rig.resolve(host), before);
      if (refusal !== null) return refusal;
    }
    const settled = await context.exclusive(() =>
      context.faults.operate(host ?? anyHost(context), fields),
    );
    // Wait outside `exclusive`: the outcome may depend on a fault being healed.
    const outcome = await settled();
    if (outcome.proof?.hasBitten !== true) return { ...outcome, hint: nextStep(outcome, vm) };
    if (level !== undefined) context.levels.set(vm, Number(level));
    return force === true ? { ...outcome, hint: lossOfForce(before) } : outcome;
  },
);

function anyHost({ rig }: LiveContext): string {
  const alive = rig.hosts().find((host) => host.alive);
  if (alive !== undefined) return alive.host;
  const hint = "`faultline status` shows how to start them.";
  throw new HarnessError("BAD_SCENARIO", "no host is running", { hint });
}

/** A drain that only some VMs can follow would cost them their redundancy and free no host. */
function refusalOfDrain(target: string, { vms = [], now }: ClusterStatus): Outcome | null {
  const stuck = vms.filter(({ active, inSync }) => active === target && !inSync);
  if (stuck.length === 0 || vms.length === 1) return null;
  const reasons = stuck.map(
    ({ vm, level }) => `${vm} is ${level === null ? "unprotected" : "not redundant"}`,
  );
  const steps = stuck.map(({ vm, level }) =>
    level === null ? `Run \`faultline protect ${vm} --wait\` first.` : WAIT_FOR_PEER,
  );
  const why = `drain of ${target} refused, and nothing was changed: ${reasons.join(", ")}`;
  const proof = { hasBitten: false, why };
  const hint = [...new Set(steps)].join(" ");
  return { id: 0, fault: "drain", target, at: now, state: "healed", forMs: null, proof, hint };
}

const WAIT_FOR_PEER = "`faultline status` shows what the peer lacks. Try again once it is in sync.";

function nextStep({ fault, target, proof }: FaultView, vm: string): string {
  if (proof?.isInProgress === true)
    return "It continues without this command. `faultline status` shows the lag and the active site.";
  const resolve = "Run `faultline resolve --keep <host>`.";
  const forceBoot = `To accept that, run \`faultline force-boot ${target} --damaged\`.`;
  const steps: Readonly<Record<keyof typeof REFUSALS, string>> = {
    unprotected: `Run \`faultline protect ${vm} --wait\`.`,
    protectedAlready: `Run \`faultline level ${vm} <level>\`.`,
    drained: `Run \`faultline undrain ${target}\`.`,
    machinesDiffer: resolve,
    splitBrain: resolve,
    corruptBlock: forceBoot,
    inconsistentCopy: forceBoot,
    restartedCopy: "To accept that, repeat the command with `--damaged`.",
    notReplicating: `To accept that, run \`faultline ${fault.replace("-", " ")} --force\`.`,
    corruptReplica: "Restore the WAN, or repeat the command with `--damaged` to accept the loss.",
    noPeer: WAIT_FOR_PEER,
  };
  const names = Object.keys(steps) as (keyof typeof steps)[];
  const refusal = names.find((name) => proof?.why.includes(REFUSALS[name]));
  return refusal === undefined
    ? "`faultline status` shows the state of each host."
    : steps[refusal];
}

function lossOfForce({ dr }: ClusterStatus): string {
  const lag =
    typeof dr?.lagMs === "number" ? ` At the last report it was ${dr.lagMs} ms behind.` : "";
  return `Acknowledged writes that had not reached this site are lost.${lag} When the other site returns it saves its copy, and \`faultline status\` names the file.`;
}
