/**
 * Lets every process of the controller's container use the worker's `Services`, over a Unix socket.
 * A connection carries one call, and then its result.
 */
import { existsSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { deserialize, serialize } from "node:v8";
import type { NoResult, ServiceCommand, ServicePath, Services } from "../../rig/services.ts";
import { messageOf } from "../../support/errors.ts";

/** It is in the volume of the cluster's containers, so it exists only in those. */
const RELAY = "/state/services.sock";

/** `host` names a host whose members run natively, before the start of their VM. */
type Call = { readonly host: string | undefined } & (
  | { readonly command: ServiceCommand }
  | { readonly place: ServicePath }
);

/** Unlike an iteration, it leaves the socket open for writing. */
function receive(socket: Socket): Promise<unknown> {
  const chunks: Buffer[] = [];
  return new Promise<void>((resolve, reject) => {
    socket.on("data", (chunk: Buffer) => chunks.push(chunk));
    socket.once("end", resolve).on("error", reject);
  }).then((): unknown => deserialize(Buffer.concat(chunks)));
}

export function serveRelay(servicesOn: (host?: string) => Services): void {
  const answer = async (socket: Socket): Promise<void> => {
    const call = (await receive(socket)) as Call;
    const services = servicesOn(call.host);
    const result = "command" in call ? services.run(call.command) : services.inspect(call.place);
    socket.end(serialize(await result));
  };
  createServer({ allowHalfOpen: true }, (socket) => {
    answer(socket).catch(() => socket.destroy());
  })
    .listen(RELAY)
    .unref();
}

/** Undefined if no worker serves a relay. */
export function relayedServices(host?: string): Services | undefined {
  if (!existsSync(RELAY)) return undefined;
  const send = <Result>(call: Call): Promise<Result | NoResult> =>
    (receive(connect(RELAY).end(serialize(call))) as Promise<Result>).catch((error: unknown) => ({
      error: `the harness gave no result: ${messageOf(error)}`,
    }));
  return {
    run: (command) => send({ host, command }),
    inspect: (place) => send({ host, place }),
  };
}
