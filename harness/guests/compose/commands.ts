/** The client of prepare/command-server.ts, which runs commands in the members of a compose guest. */
import { connect } from "node:net";
import {
  FILE_BYTES_MAX,
  HEADER_BYTES,
  OUTPUT_BYTES_MAX,
  Reply,
  splitFrames,
  timeIsUp,
} from "../../docker/commands/frames.ts";
import type { ServicePath, Services } from "../../rig/services.ts";

/** How long the server may take to confirm that it has killed a command. */
const KILL_WITHIN_MS = 2_000;

interface Request extends Pick<ServicePath, "service" | "timeoutMs"> {
  readonly verb: "run" | "inspect";
  readonly fields: readonly string[];
  readonly bytesMax: number;
}

/** @param path of the server's socket */
export function memberServices(path: string): Services {
  return {
    async run({ argv, env = {}, input = "", ...where }) {
      const variables = Object.entries(env).map((pair) => pair.join("="));
      const fields = [furtherItems(argv), furtherItems(variables), input];
      const reply = await ask(path, { ...where, verb: "run", fields, bytesMax: OUTPUT_BYTES_MAX });
      return reply.asCommand();
    },
    async inspect({ path: place, ...where }) {
      const request = { ...where, fields: [place], bytesMax: FILE_BYTES_MAX };
      return (await ask(path, { ...request, verb: "inspect" })).asContent();
    },
  };
}

/** The server adds them to a list in JSON (prepare/oci.ts). */
function furtherItems(items: readonly string[]): string {
  return items.map((item) => `,${JSON.stringify(item)}`).join("");
}

function numberOf(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** The server has the time limit too, since a failover may part it from this client. */
function encode({ verb, service, timeoutMs, fields }: Request): Buffer {
  const seconds = String(Math.ceil(timeoutMs / 1_000) + 1);
  const all = [verb, service, seconds, ...fields].map((field) => Buffer.from(field));
  return Buffer.concat([numberOf(all.length), ...all.flatMap((it) => [numberOf(it.length), it])]);
}

function ask(path: string, request: Request): Promise<Reply> {
  const reply = new Reply(request.service, request.bytesMax);
  const socket = connect(path);
  let timer = setTimeout(() => {
    reply.fail(timeIsUp(request.timeoutMs));
    hangUp();
  }, request.timeoutMs);
  // The server kills the command when its input ends, and then closes the connection.
  const hangUp = (): void => {
    clearTimeout(timer);
    socket.end();
    timer = setTimeout(() => socket.destroy(), KILL_WITHIN_MS);
  };
  const take = splitFrames(HEADER_BYTES, (kind, bytes) => reply.take(kind, bytes));
  socket.on("error", () => reply.fail("cannot be reached: its guest does not run"));
  socket.write(encode(request));
  return new Promise((resolve) => {
    socket.on("data", (chunk: Buffer) => {
      take(chunk);
      if (!reply.isComplete || socket.writableEnded) return;
      hangUp();
      resolve(reply);
    });
    socket.once("close", () => {
      clearTimeout(timer);
      resolve(reply);
    });
  });
}
