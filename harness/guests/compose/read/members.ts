/** Chooses the members of a compose guest: the services that run on the pair. */
import { invariant } from "../../../../node/core/invariant.ts";
import type { Config, ServiceConfig } from "../../../docker/file/deployment.ts";
import { isApplication, keepsData } from "../../../docker/file/kinds.ts";
import { withLodgers, withoutIdle } from "../../../docker/file/left-out.ts";
import { refusedServicesOf } from "../../../docker/file/refusals.ts";
import { nodesOf, type StackNode } from "../../../docker/file/stack.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { quoted } from "../../../support/command-line.ts";
import { HarnessError } from "../../../support/errors.ts";
import { escapeLines } from "../../../support/input/escape.ts";
import type { BootOrder } from "../manifest/manifest.ts";
import type { Invocation } from "../servers/server.ts";
import { invocationOf, listOf, withDependencies } from "./fields.ts";
import { type Image, imageOwnerOf } from "./images.ts";
import { hasTcpTwin, type Problem, problemsOfSettings } from "./refusals.ts";
import { type GuestSource, guestNameIn } from "./source.ts";

export type Level = 1 | 2 | 3;
export type Options = Readonly<Record<string, unknown>>;

const VM_PLATFORM = "linux/amd64";

/** It holds secrets. */
export interface Member {
  readonly name: string;
  readonly node: StackNode;
  readonly settings: ServiceConfig;
  readonly image: Image;
  readonly invocation: Invocation;
}

export interface ComposeGuest extends GuestSource {
  /** Each follows the members that it depends on. */
  readonly members: readonly Member[];
  /** The other services that start. */
  readonly outside: readonly string[];
  /** The services of `--without`. No other service waits for one. */
  readonly leftOut: readonly string[];
  readonly level: Level;
  readonly boot: BootOrder;
}

export function levelOf({ system, level, vms }: ClusterSpec): Level {
  return system === "pool" ? 1 : (vms?.[0]?.level ?? level);
}

export function namesIn(list: unknown): readonly string[] {
  return listOf(list).flatMap((text) => text.split(",").map((name) => name.trim()));
}

/** @throws HarnessError BAD_SCENARIO, COMPOSE_FAILED */
export function chooseMembers(
  source: GuestSource,
  options: Options = {},
  level: Level = 2,
): ComposeGuest {
  const { listed } = source;
  const without = namesIn(options["without"]).filter((name) => !source.inactive.includes(name));
  const both = listed.find((name) => without.includes(name));
  if (both !== undefined) {
    const hint = "Leave it out of --without.";
    throw new HarnessError("BAD_SCENARIO", `--without: ${both} is the protected service`, { hint });
  }
  // This refuses an unknown name.
  if (without.length > 0) withoutIdle(source.config, without);
  const config = withoutNeedsOf(source.config, without);
  const started = source.active.filter((name) => !without.includes(name));
  const chosen = listed.length === 0 ? started : listed;
  const names = withDependencies(config, chosen).filter((name) => chosen.includes(name));
  const problems = Object.entries(config.services)
    .filter(([name]) => names.includes(name))
    .flatMap(([name, service]) => problemsOfSettings(name, service));
  if (names.length === 0) problems.push({ text: "None of its services would start" });
  const reduced = { ...source, config, leftOut: without };
  refuseGuest({ ...reduced, members: names.map((name) => ({ name })) }, problems);
  const members = names.map((name) => memberOf(name, reduced));
  const outside = started.filter((name) => !names.includes(name));
  const guest = { ...reduced, members, outside, level, boot: bootOf(options, level) };
  if (level !== 3) return guest;
  requireEngineForVm(source);
  refuseGuest(
    guest,
    members.flatMap((member) => problemsInVm(member, guest)),
  );
  return guest;
}

/** Checked before the images, whose refusal would suggest another `platform`. */
function requireEngineForVm({ enginePlatform = VM_PLATFORM }: GuestSource): void {
  if (enginePlatform === VM_PLATFORM) return;
  const message = `Level 3 needs a Docker engine on ${VM_PLATFORM}, but this one runs on ${enginePlatform}`;
  throw new HarnessError("BAD_SCENARIO", message, { hint: "Use Level 2, or an x86-64 machine." });
}

function withoutNeedsOf(config: Config, leftOut: readonly string[]): Config {
  const services = Object.entries(config.services).map(([name, service]) => {
    const needs = Object.entries(service.depends_on).filter(
      ([other]) => !leftOut.includes(name) && !leftOut.includes(other),
    );
    return [name, { ...service, depends_on: Object.fromEntries(needs) }] as const;
  });
  return { ...config, services: Object.fromEntries(services) };
}

function bootOf({ boot }: Options, level: Level): BootOrder {
  if (boot !== "docker") return "compose";
  if (level !== 3) return boot;
  const message = "boot=docker does not apply at Level 3, where a takeover restarts nothing";
  throw new HarnessError("BAD_SCENARIO", message, {
    hint: "Use Level 2, or leave the option out.",
  });
}

/** A checkpointed VM has one architecture, no device of the host, and no way out. */
function problemsInVm({ name, image, settings }: Member, guest: ComposeGuest): readonly Problem[] {
  const { config, outside } = guest;
  const problems: Problem[] = withDependencies(config, [name])
    .filter((other) => outside.includes(other))
    .map((other) => ({
      text: `${name} depends on ${other}, but at Level 3 it can reach only other members`,
      add: other,
    }));
  const refuse = (text: string): number => problems.push({ text: `${name} ${text}`, remove: name });
  const { architecture } = image;
  if (architecture !== "amd64")
    refuse(`has an image for ${architecture}, but the VM of Level 3 is amd64. Use Level 2`);
  if (listOf(settings["devices"]).length > 0)
    refuse("has devices, but the VM of Level 3 has none of its host's. Use Level 2");
  return problems;
}

function memberOf(name: string, { config, images }: GuestSource): Member {
  const node = nodesOf(config).find(({ service }) => service === name);
  const image = images.get(imageOwnerOf(name, config));
  if (image instanceof HarnessError) throw image;
  invariant(node !== undefined && image !== undefined, "a member is one container with an image");
  const ports = node.config.ports.filter((port) => !hasTcpTwin(port, node.config));
  return {
    name,
    node,
    settings: { ...node.config, ports },
    image,
    invocation: invocationOf(node.config, image.config),
  };
}

interface Refused extends GuestSource, Pick<ComposeGuest, "leftOut"> {
  readonly members: readonly Pick<Member, "name">[];
}

/** @throws HarnessError BAD_SCENARIO if there is a problem, with the choice of services that avoids it */
export function refuseGuest(guest: Refused, problems: readonly Problem[]): void {
  if (problems.length === 0) return;
  const { listed } = guest;
  const services = `the service${listed.length === 1 ? "" : "s"} ${listed.join(", ")}`;
  const list = escapeLines(problems.map(({ text }) => `\n  ${text}.`).join(""));
  const message = `${listed.length === 0 ? "the stack" : services} cannot be protected:${list}`;
  const hint = [...otherChoices(guest, problems), "See docs/reference/protected-service.md."];
  throw new HarnessError("BAD_SCENARIO", message, { hint: hint.join("\n") });
}

function otherChoices(guest: Refused, problems: readonly Problem[]): readonly string[] {
  const { config, leftOut } = guest;
  const added = problems.flatMap(({ add }) => add ?? []);
  const removed = withLodgers(
    config,
    problems.flatMap(({ remove }) => remove ?? []),
  );
  const kept = guest.members.map(({ name }) => name).filter((name) => !removed.includes(name));
  if (kept.length === 0 || added.length + removed.length === 0) return [];
  const leaving = (names: readonly string[]): string =>
    `--without ${[...new Set([...leftOut, ...names])].join(",")}`;
  const nodes = nodesOf(config);
  const hasApplication = (names: readonly string[]): boolean =>
    names.some((name) => isApplication(name, nodes));
  const isWhole = guest.listed.length === 0;
  if (isWhole && !hasApplication(removed))
    return [`If the test can do without: ${leaving(removed)}`];
  // The application stays outside the guest, and with it all that may call it.
  const stores = nodes.filter(keepsData).map(({ service }) => service);
  const chosen = isWhole ? kept.filter((name) => stores.includes(name)) : [...kept, ...added];
  // A run would refuse these outside the guest too.
  const unfit = guest.isIsolated
    ? refusedServicesOf(config).filter((it) => removed.includes(it))
    : [];
  if (chosen.length === 0 || hasApplication(unfit)) return [];
  const other = guestNameIn(guest.cwd, { ...guest, listed: [...new Set(chosen)] });
  const rest = unfit.length === 0 ? "" : ` ${leaving(unfit)}`;
  return [
    `Or protect ${isWhole ? "only its data" : "other services"}: --guest ${quoted(other)}${rest}`,
  ];
}
