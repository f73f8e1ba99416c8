import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import { createConnection, type Target } from "../../harness/workload/clients/connection.ts";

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

/**
 * The first of four free ports, since further VMs and sites take the next ones. They lie below the
 * ephemeral range, where any outgoing connection could take them.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(20_000, 30_000);
    const areFree = await Promise.all([0, 1, 2, 3].map((next) => isFree(port + next)));
    if (!areFree.includes(false)) return port;
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
  } catch (error: unknown) {
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return false;
    throw error;
  }
  await once(server.close(), "close");
  return true;
}
