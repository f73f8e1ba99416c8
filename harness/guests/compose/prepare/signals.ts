/**
 * Tests whether processes under an AppArmor profile can signal each other. PostgreSQL wakes its
 * processes with signals, and hangs without them.
 *
 * With `SETTING` on, Linux puts a process that an unconfined crun starts under both the profile and
 * `unconfined`. Docker's profile has a rule for such a peer only in its newer versions.
 */
import { spawnSync } from "node:child_process";

export const SETTING = "kernel.apparmor_restrict_unprivileged_unconfined";
export const SIGNALS_REMEDY = `Upgrade Docker, or run \`sudo sysctl ${SETTING}=0\` on the engine's machine`;

const REFUSED = 77;
const WITHIN_MS = 10_000;
/** Without a second label (`//&`), the profile acts as it does under Docker, whatever it forbids. */
const UNDER_PROFILE = `read -r label </proc/self/attr/apparmor/current
case $label in *"//&"*) (kill -CONT $$) || exit ${REFUSED} ;; esac`;
const ENTER_PROFILE = `printf '%s %s' "$1" "$2" >/proc/self/attr/apparmor/exec && exec /bin/sh -c "$3"`;

/**
 * False if the signal arrives, or if the profile cannot be entered at all.
 * @param how `exec` enters it as crun does. `stack` gives what that gives with `SETTING` on,
 *   whatever the caller's privileges are.
 */
export function isSignalRefused(profile: string, how: "exec" | "stack"): boolean {
  const words: readonly string[] = ["-c", ENTER_PROFILE, "sh", how, profile, UNDER_PROFILE];
  return spawnSync("/bin/sh", words, { stdio: "ignore", timeout: WITHIN_MS }).status === REFUSED;
}

/** Why a member under this profile must not start. */
export function problemsOfProfile(
  profile: string | undefined,
  isRefused: typeof isSignalRefused = isSignalRefused,
): readonly string[] {
  if (profile === undefined || !isRefused(profile, "exec")) return [];
  return [
    `its processes could not signal each other under the AppArmor profile ${profile}. ${SIGNALS_REMEDY}. Or run the service without a profile, with \`security_opt: [apparmor=unconfined]\``,
  ];
}
