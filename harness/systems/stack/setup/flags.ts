/** `--site` and a URL as `--workload` are short forms of a stack's options. */
import type { SystemFlags } from "../../../rig/definition.ts";
import { UsageError } from "../../../support/usage-error.ts";

const SITE_OPTIONS = new Map([
  ["a", "siteA"],
  ["b", "siteB"],
  ["third", "siteThird"],
]);
const EXAMPLE = "Example: --system ./docker-compose.yml --site a=app,cache --site b=db";

/** @throws UsageError */
export function withStackFlags<Given extends SystemFlags>(given: Given): Given {
  const { site = [], ...flags } = given;
  const { workload = "" } = flags;
  const option: Record<string, string> = { ...flags.option };
  for (const text of site) {
    const [, word = "", services] = /^(\w+)=(.+)$/.exec(text) ?? [];
    const name = SITE_OPTIONS.get(word);
    if (name === undefined)
      throw new UsageError("--site takes a, b or third, then = and services", EXAMPLE);
    option[name] = [option[name], services].filter(Boolean).join(",");
  }
  const isHttp = /^https?:\/\//i.test(workload);
  const isProtocol = !isHttp && /^[a-z0-9-]+:\/\//i.test(workload);
  if (isProtocol && option["client"] !== undefined) {
    const hint = "Example: --workload register --option client=etcd://etcd1";
    throw new UsageError("give a client's URL only once", hint);
  }
  if (isProtocol) option["client"] = workload;
  // A stored plan has its options already.
  else if (isHttp && URL.canParse(workload) && flags.plan === undefined)
    option["client"] ??= new URL(workload).origin;
  const { workload: _url, ...others } = flags;
  const options = Object.keys(option).length === 0 ? {} : { option };
  return { ...(isProtocol ? others : flags), ...options } as Given;
}
