/**
 * The `--option` values of a run on a compose file (a stack): their schema, their defaults and the
 * flags that abbreviate them. See docs/reference/compose-files.md.
 */
import * as v from "valibot";
import type { SystemFlags } from "../../../rig/definition.ts";
import type { SystemSpec } from "../../../rig/rig.ts";
import { CLIENT_OPTIONS } from "../../../servers/external/options.ts";
import { parseClientUrl } from "../../../servers/protocols/client-url.ts";
import { PLAIN_SCHEMES, PROTOCOLS } from "../../../servers/protocols/registry.ts";
import { duration, wholeNumber } from "../../../support/input/quantities.ts";
import { UsageError } from "../../../support/usage-error.ts";

const names = v.optional(v.pipe(v.string(), v.nonEmpty("must name a service")));

export const OPTIONS = {
  client: v.optional(
    v.pipe(
      v.string(),
      v.rawCheck(({ dataset, addIssue }) => {
        const url = parseClientUrl(String(dataset.value));
        if ("problem" in url) addIssue({ message: url.problem, input: "", received: "a URL" });
      }),
    ),
  ),
  primary: names,
  // Services with commas between them. Those that are not listed are at site a.
  siteA: names,
  siteB: names,
  siteThird: names,
  failoverMs: v.optional(duration({ min: 1 })),
  startMs: v.optional(duration({ min: 1_000 })),
  copyMB: v.optional(wholeNumber(1)),
  ...CLIENT_OPTIONS,
};

type Given = v.InferOutput<v.ObjectSchema<typeof OPTIONS, undefined>>;

export type StackOptions = Readonly<ReturnType<typeof optionsOf>>;

export function optionsOf({ options }: Pick<SystemSpec, "options">) {
  const given = (options ?? {}) as Given;
  const url = parseClientUrl(given.client ?? "");
  return {
    ...given,
    client: "problem" in url ? null : url,
    failoverMs: given.failoverMs ?? 2_000,
    startMs: given.startMs ?? 120_000,
    copyMB: given.copyMB ?? 1_024,
  };
}

/** The methods of the client. A stored run may name a user's client that is not loaded. */
export function operationsOfStack(spec: Pick<SystemSpec, "options">): readonly string[] {
  if (spec.options?.["client"] === undefined) return [];
  const scheme = optionsOf(spec).client?.scheme ?? "";
  if (Object.hasOwn(PLAIN_SCHEMES, scheme)) return ["ping"];
  return ["ping", "read", "write", ...(PROTOCOLS.get(scheme)?.operations ?? [])];
}

const SITE_OPTIONS = new Map([
  ["a", "siteA"],
  ["b", "siteB"],
  ["third", "siteThird"],
]);
const EXAMPLE = "Example: --system ./docker-compose.yml --site a=app,cache --site b=db";

/**
 * `--site` and a URL as `--workload` are short forms of a stack's options.
 * @throws UsageError
 */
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
