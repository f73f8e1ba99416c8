import { connect } from "node:net";
import { createInterface } from "node:readline";

export const PORT = 7_490;

export interface Settings {
  readonly name: string;
  readonly address: string;
  /** The advertised address of every node. */
  readonly peers: Readonly<Record<string, string>>;
  readonly electionMs: number;
  /** How long node b stays behind after it has reconnected, although it reports `standby`. */
  readonly catchUpMs: number;
}

export interface State {
  term: number;
  leader: string | null;
  entries: [key: string, value: string][];
}

export interface Request {
  readonly op: "form" | "role" | "read" | "write" | "state" | "sources";
  readonly key?: string;
  readonly value?: string;
  readonly term?: number;
  readonly from?: number;
}

export interface Connection {
  readonly ask: (request: Request) => Promise<unknown>;
  readonly close: () => void;
}

/** Resolves after the server's greeting. */
export async function dial(host: string): Promise<Connection> {
  const socket = connect({ host, port: PORT, noDelay: true });
  const waiting: { resolve: (line: string) => void; reject: (error: Error) => void }[] = [];
  const next = (): Promise<string> =>
    new Promise((resolve, reject) => void waiting.push({ resolve, reject }));
  createInterface(socket)
    .on("error", () => undefined)
    .on("line", (line) => waiting.shift()?.resolve(line));
  socket.on("close", () => {
    for (const { reject } of waiting.splice(0)) reject(new Error("closed"));
  });
  socket.setTimeout(1_000, () => socket.destroy());
  await next();
  socket.setTimeout(0);
  return {
    async ask(request) {
      if (!socket.writable) throw new Error("closed");
      socket.write(`${JSON.stringify(request)}\n`);
      return JSON.parse(await next()) as unknown;
    },
    close: () => socket.destroy(),
  };
}
