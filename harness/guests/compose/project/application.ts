/**
 * The application around a compose guest: the services of its file that are no members. A run starts
 * them if its workload sends HTTP requests. They are all at one site with the clients, since nothing
 * delays the traffic between them.
 */
import * as v from "valibot";
import { kindOf } from "../../../docker/file/kinds.ts";
import type { ServiceAddress } from "../../../docker/file/published.ts";
import {
  behindPublished,
  nodesNamed,
  nodesOf,
  type Stack,
  type StackNode,
  testableStack,
  unknownService,
} from "../../../docker/file/stack.ts";
import type { SystemFlags } from "../../../rig/definition.ts";
import type { SiteName } from "../../../rig/rig.ts";
import { HarnessError } from "../../../support/errors.ts";
import { escapeControls } from "../../../support/input/escape.ts";
import { duration, wholeNumber } from "../../../support/input/quantities.ts";
import { hideSecrets } from "../../../support/secrets.ts";
import { UsageError } from "../../../support/usage-error.ts";
import { inputsOf } from "../plan/mounts.ts";
import { withDependencies } from "../read/fields.ts";
import { type ComposeGuest, namesIn, type Options, refuseGuest } from "../read/members.ts";
import { composeOfRun } from "../read/source.ts";
import { problemsOfProject } from "./refusals.ts";

const names = v.optional(v.pipe(v.string(), v.nonEmpty("must name a service")));

/** None has a default here, so that a plan holds only those that were given. */
export const APPLICATION_OPTIONS = {
  siteA: names,
  siteB: names,
  without: names,
  startMs: v.optional(duration({ min: 1_000 })),
  copyMB: v.optional(wholeNumber(1)),
};

const ALL = "all";
const SITE_EXAMPLE = `Example: --site b=${ALL}`;

/** @param isEmulated each statement of a migration then waits for a checkpoint */
export function limitsOfApplication(
  options: Options = {},
  isEmulated = false,
): {
  readonly startMs: number;
  readonly copyMB: number;
} {
  return {
    startMs: Number(options["startMs"] ?? (isEmulated ? 600_000 : 120_000)),
    copyMB: Number(options["copyMB"] ?? 1_024),
  };
}

export function applicationSiteOf({
  options,
}: {
  readonly options?: Options | undefined;
}): SiteName {
  return options?.["siteB"] === undefined ? "a" : "b";
}

/** `--site` is the short form of the options `siteA` and `siteB`. @throws UsageError */
export function withSiteFlags<Given extends SystemFlags>(given: Given): Given {
  const { site = [], ...flags } = given;
  if (site.length === 0) return given;
  const option: Record<string, string> = { ...flags.option };
  for (const text of site) {
    const [, word, services] = /^([ab])=(.+)$/.exec(text) ?? [];
    if (word === undefined)
      throw new UsageError("with --guest, --site takes a or b, then = and services", SITE_EXAMPLE);
    const name = `site${word.toUpperCase()}`;
    option[name] = [option[name], services].filter(Boolean).join(",");
  }
  return { ...flags, option } as Given;
}

/** The services that keep running beside the guest. */
export function servicesBeside({ config, outside }: ComposeGuest): readonly string[] {
  const running = nodesOf(config).filter((node) => !node.isJob);
  return outside.filter((name) => running.some((node) => node.service === name));
}

/** @throws HarnessError BAD_SCENARIO unless the options put the whole application at one site */
export function siteOfApplication(guest: ComposeGuest, options: Options = {}): SiteName {
  const site = applicationSiteOf({ options });
  const services = servicesBeside(guest);
  const atA = namesIn(options["siteA"]);
  const atB = namesIn(options["siteB"]);
  const whole = services.length === 0 ? "" : `${services.join(",")}, or --site ${site}=`;
  const refuse = (why: string): never => {
    const hint = `Use --site ${site}=${whole}${ALL}.`;
    throw new HarnessError("BAD_SCENARIO", `--site: ${escapeControls(why)}`, { hint });
  };
  for (const name of [...atA, ...atB].filter((name) => name !== ALL)) {
    if (guest.members.some((member) => member.name === name))
      refuse(`${name} is protected, so it runs at its active host's site`);
    if (![...Object.keys(guest.config.services), ...guest.inactive].includes(name))
      refuse(`there is no service "${name}"`);
  }
  if (site === "a") return site;
  const left = atB.includes(ALL) ? atA : [...atA, ...services.filter((it) => !atB.includes(it))];
  if (left.length === 0) return site;
  return refuse(`the application has one site, but ${left[0]} would stay at site a`);
}

/**
 * The stack that a run starts, with the members among its nodes. Their mounts are those of the hosts.
 *
 * @throws HarnessError BAD_SCENARIO if an isolated copy of it cannot run beside the cluster
 */
export function applicationOf(guest: ComposeGuest): Stack {
  const { files, config, members, outside } = guest;
  const names = members.map(({ name }) => name);
  const services = { ...config.services };
  for (const member of members)
    services[member.name] = { ...member.settings, ...inputsOf(member, guest) };
  const stack = testableStack(
    { ...config, services },
    {
      files,
      compose: composeOfRun(guest),
      redact: (text) => guest.redact(hideSecrets(text)),
      without: Object.keys(services).filter((name) => ![...names, ...outside].includes(name)),
      needed: guest.listed,
      howToChange: [
        "To change a service, use compose.override.yml, or list a second file after the first.",
      ],
    },
  );
  refuseGuest(guest, problemsOfProject(guest));
  return stack;
}

/**
 * The nodes that a request's address leads to.
 *
 * @throws HarnessError BAD_SCENARIO if there are none
 */
export function requireOrigin(stack: Stack, origin: ServiceAddress): readonly StackNode[] {
  const { address } = behindPublished(stack, origin);
  const nodes = nodesNamed(stack, address);
  if (nodes.length === 0) throw unknownService(stack, address);
  return nodes;
}

/**
 * The nodes that start before the guest: those that a member needs, and data stores that need no
 * member. The others start once it serves.
 */
export function nodesBefore(
  { nodes, config }: Stack,
  members: readonly string[],
): readonly StackNode[] {
  const needsMember = (node: StackNode): boolean =>
    withDependencies(config, [node.service]).some((name) => members.includes(name));
  const stores = nodes.filter((node) => kindOf(node) === "store" && !needsMember(node));
  const early = withDependencies(config, [...members, ...stores.map((node) => node.service)]);
  return nodes.filter(({ service }) => !members.includes(service) && early.includes(service));
}
