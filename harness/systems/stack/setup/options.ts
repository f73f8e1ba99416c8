/** The options of a stack. See docs/guides/stacks.md. */
import * as v from "valibot";
import type { SystemSpec } from "../../../rig/rig.ts";
import { duration, wholeNumber } from "../../../support/input/quantities.ts";
import { PLAIN_SCHEMES, PROTOCOLS } from "../../external/protocols/registry.ts";
import { type ClientUrl, parseClientUrl } from "./client-url.ts";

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
};

type Given = v.InferOutput<v.ObjectSchema<typeof OPTIONS, undefined>>;

export interface StackOptions extends Pick<Given, "primary" | "siteA" | "siteB" | "siteThird"> {
  readonly client: ClientUrl | null;
  readonly failoverMs: number;
  readonly startMs: number;
  readonly copyMB: number;
}

export function optionsOf({ options }: Pick<SystemSpec, "options">): StackOptions {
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
