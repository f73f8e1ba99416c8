/**
 * The client driver of a guest that names its client by a URL. The workload's process imports it, and it
 * reads the login from that process's environment, so that no password is stored in the plan.
 */
import { readFileSync } from "node:fs";
import type { Protocol } from "../../servers/protocols/contract.ts";
import { PROTOCOLS } from "../../servers/protocols/registry.ts";
import type { ClientDriver } from "../../workload/contract.ts";

interface Url {
  readonly scheme: string;
  readonly user?: string;
  readonly path?: string;
  /** Holds the `Login` of a guest that is a compose service. */
  readonly loginFile?: string;
}

/** The parts of the service's settings in which a client looks for its password. */
export interface Login {
  readonly command: string;
  readonly variables: Readonly<Record<string, string>>;
}

/**
 * Connection pool limits. The client that measures downtime would otherwise open a connection for
 * each waiting write, and those logins swamp a slow VM.
 */
const POOLS: Readonly<Record<string, object>> = { postgres: { max: 3 } };

/** A service is faster, but its `max_connections` must also suffice for the user's application. */
const SERVICE_POOLS: typeof POOLS = { postgres: { max: 10 } };
const NO_LOGIN: Login = { command: "", variables: {} };

let protocol: Protocol | undefined;

/** @public The clients' process imports it by this name. */
export const driver: ClientDriver = {
  connect(address, settings) {
    const { scheme, user, path, loginFile } = settings as unknown as Url;
    protocol = PROTOCOLS.get(scheme);
    if (protocol === undefined) throw new Error(`${scheme}:// has no client of its own`);
    const { command, variables } =
      loginFile === undefined ? NO_LOGIN : (JSON.parse(readFileSync(loginFile, "utf8")) as Login);
    const own = (...names: string[]): string | undefined =>
      names.map((name) => variables[name]).find(Boolean);
    const pools = loginFile === undefined ? POOLS : SERVICE_POOLS;
    // biome-ignore lint/style/noProcessEnv: a password must not pass through the plan
    const env = process.env;
    const service = { url: { user, path }, env, command, own, shared: own };
    return protocol.connect(address, { ...protocol.settingsOf?.(service), ...pools[scheme] });
  },
  isRefusal: (error) => protocol?.isRefusal?.(error) === true,
};
