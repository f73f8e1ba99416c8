/** Requests and replies on one connection. Bytes are Latin-1 text, so that patterns can match. */
import type { Duplex } from "node:stream";

/** A reply that is not complete within this many bytes is wrong. */
const REPLY_MAX = 65_536;
/** How long the guest has to close its side. */
const LINGER_MS = 10_000;

/** The length of the first message in `text`. More than its length if the message is incomplete. */
export type Framing = (text: string) => number;

interface Reader {
  readonly framing: Framing;
  readonly resolve: (message: string) => void;
  readonly reject: (error: Error) => void;
}

export class Conversation {
  readonly #stream: Duplex;
  readonly #readers: Reader[] = [];
  #unread = "";
  #isClosed = false;

  constructor(stream: Duplex) {
    this.#stream = stream;
    stream.on("data", (bytes: Buffer) => {
      if (this.#isClosed) return;
      this.#unread += bytes.toString("latin1");
      this.#deliver();
      if (this.#unread.length > REPLY_MAX) this.close();
    });
    for (const event of ["error", "end", "close"]) stream.on(event, () => this.close());
  }

  /** Sends `request`, and resolves to the next message. Calls may overlap. */
  ask(request: string, framing: Framing): Promise<string> {
    if (request !== "" && !this.#isClosed) this.#stream.write(request, "latin1");
    return new Promise((resolve, reject) => {
      this.#readers.push({ framing, resolve, reject });
      this.#deliver();
    });
  }

  close(lastRequest = ""): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (lastRequest !== "") this.#stream.write(lastRequest, "latin1");
    hangUp(this.#stream);
    this.#deliver();
  }

  #deliver(): void {
    for (let [reader] = this.#readers; reader !== undefined; [reader] = this.#readers) {
      const length = reader.framing(this.#unread);
      if (length <= this.#unread.length) {
        reader.resolve(this.#unread.slice(0, length));
        this.#unread = this.#unread.slice(length);
      } else if (this.#isClosed) reader.reject(new Error("the connection has closed"));
      else return;
      this.#readers.shift();
    }
  }
}

/** Closes with a FIN. Unread bytes would cause a reset, which programs log or even crash on. */
export function hangUp(stream: Duplex): void {
  if (stream.destroyed) return;
  const timer = setTimeout(() => stream.destroy(), LINGER_MS).unref();
  stream.once("close", () => clearTimeout(timer));
  stream.resume().end();
}

/** A message ends with the first match. */
export function endingWith(pattern: RegExp): Framing {
  return (text) => {
    pattern.lastIndex = 0;
    const match = text === "" ? null : pattern.exec(text);
    return match === null ? Infinity : match.index + match[0].length;
  };
}
