/** Checks that a compose guest's members will be able to signal their own processes. */
import { release } from "node:os";
import { attemptWith } from "../../../../harness/docker/command.ts";
import type { Env } from "../../../../harness/docker/file/deployment.ts";
import {
  isSignalRefused,
  SETTING,
  SIGNALS_REMEDY,
} from "../../../../harness/guests/compose/prepare/signals.ts";
import { readOrEmpty } from "../../../../harness/support/read-or-empty.ts";
import type { Finding } from "./finding.ts";

const PROFILE = "docker-default";

export interface Kernel {
  readonly release: string;
  readonly isRestricted: () => boolean;
  readonly isSignalRefused: typeof isSignalRefused;
}

const THIS_KERNEL: Kernel = {
  release: release(),
  isRestricted: () => readOrEmpty(`/proc/sys/${SETTING.replace(".", "/")}`).trim() === "1",
  isSignalRefused,
};

/** Empty for an engine without AppArmor. Call it after a container has run, which loads the profile. */
export async function diagnoseAppArmor(
  env: Env,
  kernel: Kernel = THIS_KERNEL,
): Promise<readonly Finding[]> {
  const format: string = "--format={{.KernelVersion}} {{json .SecurityOptions}}";
  const { stdout } = await attemptWith(env)(["docker", "info", format]);
  if (!stdout.includes("name=apparmor")) return [];
  const name: string = "AppArmor";
  if (stdout.split(" ")[0] !== kernel.release) {
    const found: string = "on another kernel, where the hosts test it before the first boot";
    return [{ name, state: "ok", found, hint: null }];
  }
  if (!kernel.isRestricted() || !kernel.isSignalRefused(PROFILE, "stack"))
    return [{ name, state: "ok", found: `no signal is refused under ${PROFILE}`, hint: null }];
  const found: string = `a protected service could not signal its own processes under ${PROFILE}`;
  return [{ name, state: "warn", found, hint: `${SIGNALS_REMEDY}.` }];
}
