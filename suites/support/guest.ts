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
