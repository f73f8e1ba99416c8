/** `faultline doctor --ssh`: checks the set-up of the user's sites, and starts no cluster. */
import { locateProxy } from "../../../../harness/bed/proxy/find-proxy.ts";
import { surveySites } from "../../../../harness/bed/ssh/survey.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { nearestFolder } from "../../../../harness/support/nearest-folder.ts";
import { factsOf } from "../../../uses/distance/site-facts.ts";
import type { Shell } from "../../shared/shell.ts";
import type { Finding } from "./finding.ts";

const NO_THIRD: Finding = {
  name: "site third",
  state: "warn",
  found: "not given",
  hint: "A site loss needs a quorum service at a third site. Add third=<user@host>.",
};

function proxyFinding(started: string | undefined): Finding {
  const name = "proxy";
  if (started !== undefined)
    return { name, state: "ok", found: `${started} starts at sites a and b`, hint: null };
  const hint = "The first run installs it. Repeat this check then.";
  return { name, state: "warn", found: "not tried, since Toxiproxy is not installed", hint };
}

/** @throws UsageError */
export async function diagnoseSites(
  ssh: string,
  folder: string,
  { env, signal }: Shell,
): Promise<readonly Finding[]> {
  try {
    const survey = await surveySites(ssh, "setup", {
      env,
      signal,
      localDir: nearestFolder(folder),
      proxy: locateProxy({ env }) ?? undefined,
    });
    const findings = factsOf(survey).map(({ name, value, caution }): Finding => {
      return {
        name,
        state: caution === undefined ? "ok" : "warn",
        found: value,
        hint: caution ?? null,
      };
    });
    findings.push(proxyFinding(survey.proxy));
    return survey.sites.some(({ site }) => site.name === "third")
      ? findings
      : [...findings, NO_THIRD];
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    return [{ name: "sites", state: "missing", found: error.message, hint: error.hint }];
  }
}
