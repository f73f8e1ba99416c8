/**
 * Reads the value of `--ssh`, which says where the user's sites are. Site a is this machine. Only
 * the command line names machines: a scenario or a stored plan cannot make Faultline log in.
 */
import { isIP } from "node:net";
import { HarnessError } from "../../support/errors.ts";
import { UsageError } from "../../support/usage-error.ts";

const PLACES = ["a", "b", "third"] as const;
export type Place = (typeof PLACES)[number];

export interface Site {
  readonly name: Place;
  /** What `ssh` is given. Null for site a. */
  readonly destination: string | null;
  /** Where the other sites reach it. Default: found when the sites connect. */
  readonly address: string | undefined;
  readonly port: number;
  /** The folder in which a run makes its own. Default: the home folder, or at site a `--out`. */
  readonly dir: string | undefined;
  /** The Node program at that site. */
  readonly node: string;
}

const DEFAULT_PORT = 7_443;
/** Lower ports need root. */
const PORT_MIN = 1_024;
const PORT_MAX = 65_535;
const EXAMPLE = "Example: --ssh b=ops@ams1,third=ops@par1";

/**
 * `ssh` may put a destination into a `ProxyCommand`, and the remote shell reads the path of Node.
 * Both are therefore limited to characters that no shell interprets, and cannot begin an option.
 * The exception is `~/` before the path. A directory login has two `@`: `me@corp.example@host`.
 */
const DESTINATION = /^(ssh:\/\/|\w[\w.-]*@)?(\w[\w.-]*@)?\w[\w.:-]*$/;
/** `ssh` would take all of it for a name. An IPv6 address has more colons. */
const HOST_AND_PORT = /^[^:]*:\d+$/;
const PROGRAM = /^(~\/|[\w./])[\w./+-]*$/;
const HOST_NAME = /^\w[\w.-]*$/;

interface Rule {
  readonly isValid: (text: string) => boolean;
  readonly expected: string;
}

const LOGIN: Rule = {
  isValid: (text) => DESTINATION.test(text) && !HOST_AND_PORT.test(text),
  expected: "[user@]host or ssh://[user@]host:port",
};
const PORT: Rule = {
  isValid: (text) => /^\d+$/.test(text) && Number(text) >= PORT_MIN && Number(text) <= PORT_MAX,
  expected: `a port from ${PORT_MIN} to ${PORT_MAX}`,
};
const ADDRESS: Rule = {
  isValid: (text) => isIP(text) !== 0 || HOST_NAME.test(text),
  expected: "a host name or an IP address",
};
const FOLDER: Rule = {
  isValid: (text) => text !== "" && !text.startsWith("~"),
  expected: "a folder, without ~",
};
const NODE: Rule = {
  isValid: (text) => PROGRAM.test(text),
  expected: "a path of letters, digits and . / + - _",
};

const RULES = new Map<string, Rule>([
  ["b", LOGIN],
  ["third", LOGIN],
  ["port", PORT],
  ["b.node", NODE],
  ["third.node", NODE],
  ...PLACES.flatMap((name): [string, Rule][] => [
    [`${name}.address`, ADDRESS],
    [`${name}.port`, PORT],
    [`${name}.dir`, FOLDER],
  ]),
]);

/**
 * Site a comes first.
 * @throws UsageError
 */
export function readSites(text: string): readonly Site[] {
  const given = entriesOf(text);
  if (!given.has("b")) throw new UsageError("--ssh must name site b", EXAMPLE);
  const stray = [...given.keys()].find((key) => key.startsWith("third.") && !given.has("third"));
  if (stray !== undefined) throw new UsageError(`--ssh has ${stray}, but no third`, EXAMPLE);
  return PLACES.filter((name) => name === "a" || given.has(name)).map((name) => ({
    name,
    destination: given.get(name) ?? null,
    address: given.get(`${name}.address`),
    port: Number(given.get(`${name}.port`) ?? given.get("port") ?? DEFAULT_PORT),
    dir: given.get(`${name}.dir`),
    node: given.get(`${name}.node`) ?? "node",
  }));
}

function entriesOf(text: string): ReadonlyMap<string, string> {
  const given = new Map<string, string>();
  for (const entry of text.split(",")) {
    const [, key = "", value = ""] = /^\s*([^=]*)=(.*)$/s.exec(entry) ?? [];
    const rule = RULES.get(key);
    if (rule === undefined) {
      const keys = "Its keys are b, third, port, and <site>.address, .port, .dir and .node.";
      throw new UsageError(`--ssh cannot use ${JSON.stringify(entry)}`, `${keys} ${EXAMPLE}`);
    }
    if (given.has(key)) throw new UsageError(`--ssh has ${key} twice`, EXAMPLE);
    if (!rule.isValid(value)) {
      const message = `--ssh: ${key} must be ${rule.expected}, got ${JSON.stringify(value)}`;
      throw new UsageError(message, EXAMPLE);
    }
    given.set(key, value);
  }
  return given;
}

/** For example `site b (ops@ams1)`. */
export function labelOf({ name, destination }: Site): string {
  return `site ${name} (${destination ?? "this machine"})`;
}

/** Every failure of a site is reported in this form, so that it names the site. */
export function siteError(site: Site, why: string, hint: string): HarnessError {
  return new HarnessError("SITE_FAILED", `${labelOf(site)}: ${why}`, { hint });
}
