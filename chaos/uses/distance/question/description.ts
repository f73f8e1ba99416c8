/** What a stored sweep says about the flags that it was asked with. */

import { isNative } from "../../../../harness/guests/guest.ts";
import {
  ACCELERATOR,
  acceleratorOfImage,
  acceleratorSettingIn,
} from "../../../../harness/guests/image/accelerator.ts";
import { guestOf } from "../../../../harness/guests/registry.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { systemOf } from "../../../../harness/systems/registry.ts";
import { CLUSTER_HOST } from "../../../../harness/workload/clients/http.ts";
import { isUrl } from "../../../../harness/workload/registry.ts";
import type { Sweep } from "../../../../reports/limits/sweep.ts";
import { isAboutApplication } from "./application.ts";
import { cautionsOf } from "./cautions.ts";
import { flagOf, LINK_FLAGS, read, SITE_FLAGS, type SweepFlags } from "./flags.ts";
import { summaryOf } from "./flush/flush.ts";
import type { Method } from "./method.ts";

export type Description = Pick<
  Sweep,
  | "routeFactor"
  | "unit"
  | "conditions"
  | "given"
  | "request"
  | "isExternal"
  | "bootMs"
  | "isImpaired"
  | "cautions"
  | "understood"
  | "guest"
  | "isDatabase"
  | "canDr"
  | "assumptions"
  | "flushes"
  | "dataBytes"
  | "link"
  | "sites"
  | "recording"
>;

/**
 * Whether the guest is a VM that runs without KVM, as it always does in a sweep at Level 3.
 *
 * @throws UsageError
 */
function isEmulated(flags: SweepFlags): boolean {
  const guest = guestOf(flags);
  // biome-ignore lint/style/noProcessEnv: the sweep's clusters get this environment
  const { env } = process;
  if (flags.level?.includes("3") !== true)
    return guest.kind === "image" && acceleratorOfImage(env) === "tcg";
  if (!isNative(guest) || acceleratorSettingIn(env) !== "kvm") return isNative(guest);
  throw new UsageError("limits cannot use KVM at Level 3", `Unset ${ACCELERATOR}.`);
}

export function descriptionOf(flags: SweepFlags, method: Method, routeFactor: number): Description {
  const { impairment, workload } = method;
  const request = flags.request ?? flags.workload;
  const hasLoss = (impairment?.lossPercent ?? 0) > 0;
  const shown = ["ping", "rate", "bootMs", ...LINK_FLAGS, ...SITE_FLAGS] as const;
  const url = workload !== undefined && isUrl(workload.name) ? new URL(workload.name) : null;
  const isInStack = systemOf(flags).stack !== undefined || isAboutApplication(flags, workload);
  const given = flags.rtt === undefined ? "distance" : "rtt";
  return {
    routeFactor,
    assumptions: [],
    unit: /k/i.test(flags.distance ?? "") ? "km" : "miles",
    given: flags.ping === undefined ? given : "link",
    conditions: [
      ...(guestOf(flags) === guestOf({}) ? [] : [`--guest ${guestOf(flags).name}`]),
      ...shown.flatMap((name) =>
        flags[name] === undefined ? [] : `${flagOf(name)} ${flags[name]}`,
      ),
      ...(flags.withDr === true ? ["--with-dr"] : []),
    ],
    ...(request === undefined ? {} : { request }),
    ...(url === null || url.hostname === CLUSTER_HOST || isInStack ? {} : { isExternal: true }),
    bootMs: Math.round(read("bootMs", flags.bootMs ?? "0")),
    isImpaired: hasLoss || (impairment?.jitterMs ?? 0) + (impairment?.spikes?.length ?? 0) > 0,
    ...(systemOf(flags).vms !== undefined && {
      guest: {
        name: guestOf(flags).name,
        isNative: isNative(guestOf(flags)),
        ...(isEmulated(flags) && { isEmulated: true }),
      },
    }),
    ...(method.flush && { flushes: summaryOf(method.flush) }),
    ...(flags.dataSize !== undefined && { dataBytes: read("dataSize", flags.dataSize) }),
    ...(method.isDatabase === true && { isDatabase: true }),
    cautions: cautionsOf(flags, method),
  };
}
