/** The addresses, folders and command lines of an adapter's nodes. */

import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { AddressPlan } from "../../bed/local/address-plan.ts";
import type { StartContext } from "../../rig/definition.ts";
import { HarnessError } from "../../support/errors.ts";
import type { Adapter, AdapterNode } from "./adapter.ts";
import { NETWORK } from "./members.ts";
import { NOBODY, resolveProgram } from "./programs.ts";

/** Third byte of a node's own address, and of its relay's. */
const SUBNET = { own: NETWORK, advertised: 5 } as const;

export function adapterError(adapter: Adapter, cause: unknown): HarnessError {
  if (cause instanceof HarnessError) return cause;
  const hint = "Compare the adapter with docs/guides/adapters.md.";
  return new HarnessError("ADAPTER_FAILED", `${adapter.name}: ${String(cause)}`, { hint, cause });
}

export function createNodes(plan: AddressPlan, dataDir: string): readonly AdapterNode[] {
  // An unprivileged node must be able to reach its own folder.
  chmodSync(dataDir, 0o711);
  return [...plan.control].map(([name, control]) => {
    const dir = join(dataDir, name);
    mkdirSync(dir, { mode: 0o700 });
    const on = (subnet: number): string =>
      control.address.split(".").with(2, `${subnet}`).join(".");
    const linkTo = (peer: string, port?: number): string => {
      const link = plan.links.find(
        ({ dialler, listener, listen }) =>
          dialler === name && listener === peer && listen.port === (port ?? listen.port),
      );
      if (link === undefined) throw new Error(`there is no link from ${name} to ${peer}`);
      return link.listen.address;
    };
    return { name, dir, address: on(SUBNET.own), advertised: on(SUBNET.advertised), linkTo };
  });
}

/**
 * Makes `command` run in the node's folder, and hands all of that folder to `nobody` if need be.
 * @param by `prefix` goes before the program
 */
export function inFolder(
  command: unknown,
  { dir }: AdapterNode,
  adapter: Adapter,
  { env, prefix = [] }: Pick<StartContext, "env"> & { readonly prefix?: readonly string[] },
): readonly string[] {
  if (!Array.isArray(command) || command.length === 0) {
    throw new Error("command() must return a list: the program and its arguments");
  }
  const [first = "", ...rest] = command.map(String);
  const program = resolveProgram(first, adapter, env);
  const words = ["/bin/sh", "-c", 'cd "$0" && exec "$@"', dir, ...prefix, program, ...rest];
  if (adapter.unprivileged !== true || process.getuid?.() !== 0) return words;
  // The dot leads through the link to a block device. Links inside the folder are not followed.
  execFileSync("/bin/chown", ["-hR", "--from=0", `${NOBODY}:${NOBODY}`, `${dir}/.`]);
  return ["setpriv", `--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups", ...words];
}
