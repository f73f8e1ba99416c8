/** Resolves a client's URL for a run on a compose file. */

import { behindPublished, type Stack } from "../../../docker/file/stack.ts";
import type { Address } from "../../../rig/connection.ts";
import type { ClientUrl } from "../../../servers/protocols/client-url.ts";

/** The services and ports that the client's URL means. */
export function addressesOf(
  stack: Pick<Stack, "nodes">,
  url: ClientUrl | null,
): readonly Address[] {
  const addresses = (url?.hosts ?? []).map(({ host, port }) => ({ address: host, port }));
  const isHttp = url?.scheme === "http" || url?.scheme === "https";
  return isHttp ? addresses.map((address) => behindPublished(stack, address)) : addresses;
}
