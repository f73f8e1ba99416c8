import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { createConnection, type Target } from "../../harness/workload/connection.ts";

/** Sends a command to the VM, retrying across failovers for 30 s, and returns the reply's text. */
export function askGuest(target: Target, ...words: string[]): Promise<string | null> {
  return new Promise((resolve, reject) => {
    const send = (): void =>
      connection.send(words, (answer) => {
        if (answer.kind !== "reply") return connection.isOpen() ? send() : undefined;
        clearTimeout(deadline);
        connection.close();
        resolve("text" in answer.reply ? answer.reply.text : null);
      });
    const connection = createConnection(target, { opened: send });
    const deadline = setTimeout(() => {
      connection.close();
      reject(new Error(`no reply to ${words.join(" ")}`));
    }, 30_000);
  });
}

export async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
