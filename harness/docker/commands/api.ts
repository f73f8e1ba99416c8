/**
 * Calls the engine's API through Docker's own program, which knows its address and its login.
 * `docker exec` would name no process to kill, and gives its own failures as exit statuses.
 */
import { Agent, type IncomingMessage, request } from "node:http";
import { Duplex, PassThrough } from "node:stream";
import { json } from "node:stream/consumers";
import type { Origin, RunProject } from "../project.ts";

export interface ApiReply<Body> {
  readonly isOk: boolean;
  /** `message` is that of a refusal. */
  readonly body: Body & { readonly message?: string };
}

const ignore = (): void => undefined;
/** An agent calls these on a connection that it keeps. */
const SOCKET_METHODS = { ref: ignore, unref: ignore, setKeepAlive: ignore, setTimeout: ignore };

/** Its connections end with the project. */
export class EngineApi extends Agent {
  readonly #project: RunProject<Origin>;

  constructor(project: RunProject<Origin>) {
    super({ keepAlive: true });
    this.#project = project;
  }

  override createConnection(): Duplex {
    const child = this.#project.spawn(["docker", "system", "dial-stdio"]);
    // Node destroys a child's stdin at its exit. That must not discard the output that is unread.
    const input = new PassThrough();
    input.pipe(child.stdin);
    const connection = Duplex.from({ readable: child.stdout, writable: input });
    connection.once("end", () => connection.destroy());
    connection.on("error", ignore).once("close", () => child.kill());
    return Object.assign(connection, SOCKET_METHODS);
  }

  /** A call with a body is a POST. */
  async call<Body>(path: string, signal: AbortSignal, body?: object): Promise<ApiReply<Body>> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      this.#send(path, { signal, body }).once("response", resolve).on("error", reject);
    });
    const isOk = (response.statusCode ?? 500) < 300;
    return { isOk, body: (await json(response)) as ApiReply<Body>["body"] };
  }

  /** Starts a command that was created. Returns its streams, or null if the engine refuses. */
  attach(id: string, signal: AbortSignal): Promise<Duplex | null> {
    const headers = { connection: "Upgrade", upgrade: "tcp" };
    return new Promise((resolve, reject) => {
      this.#send(`/exec/${id}/start`, { signal, body: {}, headers })
        .once("upgrade", (_response, connection, head) => {
          connection.unshift(head);
          resolve(connection);
        })
        .once("response", (response) => {
          response.resume();
          resolve(null);
        })
        .on("error", reject);
    });
  }

  #send(
    path: string,
    parts: { signal: AbortSignal; body: object | undefined; headers?: object },
  ): ReturnType<typeof request> {
    const { signal, body } = parts;
    const method = body === undefined ? "GET" : "POST";
    const headers = { "content-type": "application/json", ...parts.headers };
    return request({ agent: this, path, method, headers, signal }).end(JSON.stringify(body));
  }
}
