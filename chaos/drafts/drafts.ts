/**
 * Turns a recording into the texts of request files: setup.http, and a draft for each kind of write.
 * Everything here is a guess, which the trial (trial.ts) and the user then check.
 */
import { jsonIn, leavesOf } from "./fields.ts";
import type { Entry, Recording } from "./har.ts";
import { type Kind, sendsPassword, sortWrites } from "./kinds.ts";
import { isTooLong, Tracer } from "./links.ts";
import { type Hosts, maySave } from "./origins.ts";
import { type Plan, Planner, unique } from "./plan.ts";
import { renderSteps } from "./render.ts";
import { pathOf } from "./replies.ts";
import { type Hide, NOTHING, NOTHING_DEFINED, withoutVariables } from "./text.ts";

/** Why a kind of write is not tried. */
export type Obstacle =
  | "no-body"
  | "long-body"
  | "password"
  | "no-subject"
  | "long-chain"
  | "too-many";

export interface Draft {
  /** Of its file, without the extension. */
  readonly name: string;
  /** Such as `PATCH /notes/*`. */
  readonly label: string;
  /** The ways to send it, without the reads. The likeliest is first. */
  readonly texts: readonly string[];
  readonly obstacle: Obstacle | undefined;
  /** It sends a recorded key, which an empty stack may lack. */
  readonly hasLooseKey: boolean;
}

export interface Drafts {
  readonly setup: string;
  readonly hasLogin: boolean;
  /** In the order of the recording. */
  readonly drafts: readonly Draft[];
  /** The values for the private file, by their variable. */
  readonly secrets: ReadonlyMap<string, string>;
  /** How many writes went to other origins. */
  readonly foreignWrites: number;
}

/** Each takes a trial here, and a run of its own later. */
export const KINDS_MAX = 50;
/** A longer chain of requests is no readable file. */
const STEPS_MAX = 12;
const TOKEN_NAME = /^((access|auth)_?)?token$|^jwt$/i;

/**
 * @param shell a service that has `sh`
 * @param earlier the values that the private file has already, by their variable
 */
export function draftsOf(
  recording: Recording,
  hosts: Hosts,
  shell: string,
  earlier: Drafts["secrets"] = new Map(),
): Drafts {
  const isOwn = ({ url }: Entry): boolean => hosts.has(url.origin);
  const tracer = new Tracer(succeededAmong(recording.entries.filter(isOwn)));
  const { logins, kinds } = sortWrites(tracer);
  const planner = new Planner(tracer, logins);
  const secrets = new Map<string, string>();
  const taken = new Set<string>();
  const hide = hidingIn(secrets, taken);
  const render = (plan: Plan, bearer?: string): string =>
    renderSteps({ plan, hosts, secrets: tracer.secrets, hide, shell, bearer }).join("\n");
  const variables = new Set([...hosts.values()].map((it) => `@${it.variable} = ${it.url}\n`));
  const setup = [[...variables].join(""), render(planner.shared)].filter(Boolean).join("\n");
  // The login keeps its variables, whose values the user may have corrected.
  for (const [name, value] of [...earlier].filter(([it]) => !taken.has(it))) {
    taken.add(name);
    secrets.set(name, value);
  }
  const bearer = recording.isSanitised ? bearerOf(logins.at(-1)) : undefined;
  const names = new Set<string>();
  const drafts = kinds.map((kind, index): Draft => {
    const obstacle = index < KINDS_MAX ? obstacleOf(kind, planner) : "too-many";
    const plans = obstacle ? [] : [planner.plan(kind, false), planner.plan(kind, true)];
    const short = plans.filter(({ steps }) => steps.length <= STEPS_MAX);
    return {
      name: unique(`${kind.verb}-${kind.noun}`, names, "-"),
      label: kind.label,
      texts: [...new Set(short.map((plan) => render(plan, bearer)))],
      obstacle: obstacle ?? (short.length === 0 ? "long-chain" : undefined),
      hasLooseKey: obstacle === undefined && planner.looseKeyOf(kind) !== undefined,
    };
  });
  const texts = [setup, ...drafts.flatMap((draft) => draft.texts), ...secrets.values()];
  const isEscaped = texts.some((text) => text.includes(NOTHING));
  const escapes = `# Keeps recorded text from being read as syntax.\n${NOTHING_DEFINED}\n`;
  return {
    setup: isEscaped ? escapes + setup : setup,
    hasLogin: logins.length > 0,
    drafts,
    secrets,
    foreignWrites: recording.entries.filter((entry) => maySave(entry) && !isOwn(entry)).length,
  };
}

/** A form that redirects when it is accepted comes back with a 200 when it is refused. */
function succeededAmong(entries: readonly Entry[]): readonly Entry[] {
  const served = entries.filter(({ status }) => status >= 200 && status < 400);
  const accepted = served.filter((entry) => maySave(entry) && entry.status >= 300);
  const forms = new Set(accepted.map(({ url }) => url.href));
  const isRefused = (entry: Entry): boolean =>
    maySave(entry) && entry.status === 200 && entry.isPage && forms.has(entry.url.href);
  return served.filter((entry) => !isRefused(entry));
}

function hidingIn(secrets: Map<string, string>, taken: Set<string>): Hide {
  return (name, secret) => {
    const value = withoutVariables(secret);
    const variable = [...secrets].find(([, known]) => known === value)?.[0] ?? unique(name, taken);
    secrets.set(variable, value);
    return variable;
  };
}

function obstacleOf(kind: Kind, planner: Planner): Obstacle | undefined {
  const { entry, verb, label } = kind;
  const isUpload = !/^multipart|json|urlencoded/i.test(entry.type);
  if (entry.body === undefined && !isUpload) return "no-body";
  if (isTooLong(entry)) return "long-body";
  const hasSubject = planner.subjectOf(kind) !== undefined;
  // Either may lock out the user of the other drafts.
  const isOfAccount = /passw/i.test(label) || verb === "update";
  if (isOfAccount && !hasSubject && sendsPassword(entry)) return "password";
  return verb === "delete" && !hasSubject ? "no-subject" : undefined;
}

/** A reference to the token in the login's reply, which the removed header has probably held. */
function bearerOf(login: Entry | undefined): string | undefined {
  const token = [...leavesOf(jsonIn(login?.reply ?? ""), 3)].find((it) => TOKEN_NAME.test(it.name));
  const place = token && pathOf(token.keys);
  return place && `setup_login.response.${place}`;
}
