/**
 * The client driver of a guest that names its client by a URL. The workload's process imports it, and it
 * reads the login from that process's environment, so that no password is stored in the plan.
 */
import type { ClientDriver } from "../../../../workload/contract.ts";
import type { Protocol } from "../../../external/protocols/contract.ts";
import { PROTOCOLS } from "../../../external/protocols/registry.ts";

interface Url {
  readonly scheme: string;
  readonly user?: string;
  readonly path?: string;
}

/**
 * Connection pool limits. The client that measures downtime would otherwise open a connection for
 * each waiting write, and those logins swamp a slow VM.
 */
const POOLS: Readonly<Record<string, object>> = { postgres: { max: 3 } };

let protocol: Protocol | undefined;

/** @public The clients' process imports it by this name. */
export const driver: ClientDriver = {
  connect(address, settings) {
    const { scheme, user, path } = settings as unknown as Url;
    protocol = PROTOCOLS.get(scheme);
    if (protocol === undefined) throw new Error(`${scheme}:// has no client of its own`);
    const none = (): undefined => undefined;
    // biome-ignore lint/style/noProcessEnv: a password must not pass through the plan
    const env = process.env;
    const service = { url: { user, path }, env, command: "", own: none, shared: none };
    return protocol.connect(address, { ...protocol.settingsOf?.(service), ...POOLS[scheme] });
  },
  isRefusal: (error) => protocol?.isRefusal?.(error) === true,
};
