/**
 * Pings with a connection that carries no request. The switch and the kernel accept a connection
 * even for a program that hangs. Only the program itself sends a greeting, or ends the connection
 * after the client's FIN.
 */
import type { Duplex } from "node:stream";
import { setTimeout as pause } from "node:timers/promises";
import type { Dial, PingDefinition } from "./contract.ts";
import { hangUp } from "./conversation.ts";

/** QEMU accepts a connection itself, and closes it within this time if the guest refuses it. */
export const IMAGE_REFUSAL_MS = 250;
/** A failure ends all connections in one step, and their ends arrive within this time. */
const SAME_FAILURE_MS = 20;
/** The longest that a witness may keep a guest from its next connection, on a short link. */
const WITNESS_AHEAD_MS = 250;

/** `refused`: the connection ended before the FIN, or was never made. */
type Ending = "answered" | "refused" | "reset";
/** `unwitnessed`: a reset that came after the witness had left, and so proves nothing. */
type Witnessed = Ending | "unwitnessed";

/**
 * Returns a ping, which rejects unless the guest answers.
 *
 * Some programs, such as RabbitMQ, answer the FIN with a reset. A switch without a host and a closed
 * port send resets too, but to every connection. A reset is therefore the guest's answer if another
 * connection, the witness, stays open.
 *
 * An older witness proves most, since a failure reaches it first. But it blocks a guest that serves
 * one connection at a time, so it goes second once a ping has waited behind it. Connections may
 * overtake each other, so no witness stays for longer than the ping's patience.
 */
export function emptyConnectionPing(definition: PingDefinition, dial: Dial): () => Promise<void> {
  const leastMs = WITNESS_AHEAD_MS + (definition.imageBytes === undefined ? 0 : IMAGE_REFUSAL_MS);
  let answersByReset = false;
  let mayBeSerial = false;
  let patienceMs = leastMs;
  const leave = (stream = dial()): Promise<Ending> => connectAndLeave(definition, stream);
  const leaveWithWitness = async (): Promise<Ending> => {
    for (;;) {
      const sentAt = performance.now();
      const ending = mayBeSerial
        ? await leaveBeforeWitness(dial, leave, patienceMs)
        : await leaveBeside(dial(), leave, patienceMs);
      if (ending !== "unwitnessed") {
        patienceMs = Math.max(leastMs, Math.min(patienceMs, 2 * (performance.now() - sentAt)));
        return ending;
      }
      // The link may be longer than the patience.
      if (mayBeSerial) patienceMs *= 2;
      mayBeSerial = true;
    }
  };
  return async () => {
    let ending = answersByReset ? "reset" : await leave();
    // A failover resets one ping of any guest, and the next needs no witness.
    if (ending === "reset" && !answersByReset) ending = await leave();
    if (ending === "reset") ending = await leaveWithWitness();
    answersByReset = ending === "reset";
    if (ending === "refused") throw new Error("the guest has refused the connection");
  };
}

async function leaveBeforeWitness(
  dial: Dial,
  leave: (stream: Duplex) => Promise<Ending>,
  patienceMs: number,
): Promise<Witnessed> {
  const stream = dial();
  const ended = endOf(stream);
  const leaveIfOpen = async (): Promise<Ending> => (stream.destroyed ? "refused" : leave(stream));
  try {
    if ((await Promise.race([ended, untilEstablished(stream)])) === "refused") return "refused";
    return await leaveBeside(dial(), leaveIfOpen, patienceMs);
  } finally {
    hangUp(stream);
  }
}

/** `reset` only if the witness has outlived it. Closes the witness, at the latest after the patience. */
async function leaveBeside(
  witness: Duplex,
  leave: () => Promise<Ending>,
  patienceMs: number,
): Promise<Witnessed> {
  const ended = endOf(witness.resume());
  try {
    if ((await Promise.race([ended, untilEstablished(witness)])) === "refused") return "refused";
    const leaving = leave();
    const ending = await Promise.race([leaving, pause(patienceMs, null, { ref: false })]);
    if (ending === null) {
      hangUp(witness);
      const late = await leaving;
      return late === "reset" ? "unwitnessed" : late;
    }
    if (ending !== "reset") return ending;
    // After a stall of this process a timer fires before pending input is read, so it takes two.
    const outlived = pause(SAME_FAILURE_MS).then(() => pause(1, ending));
    return await Promise.race([ended, outlived]);
  } finally {
    hangUp(witness);
  }
}

function endOf(stream: Duplex): Promise<"refused"> {
  return new Promise((resolve) => {
    for (const event of ["error", "end", "close"]) stream.on(event, () => resolve("refused"));
  });
}

function untilEstablished(stream: Duplex): Promise<void> {
  return new Promise((resolve) => stream.write("", () => resolve()));
}

function connectAndLeave({ imageBytes }: PingDefinition, stream: Duplex): Promise<Ending> {
  return new Promise((resolve) => {
    let hasLeft = false;
    const leave = (): void => {
      hasLeft = true;
      stream.end();
    };
    stream.on("end", () => resolve(hasLeft ? "answered" : "refused"));
    stream.on("error", ({ code }: NodeJS.ErrnoException) => {
      resolve(hasLeft && code === "ECONNRESET" ? "reset" : "refused");
    });
    stream.on("close", () => resolve("refused"));
    stream.once("data", () => {
      resolve("answered");
      hangUp(stream);
    });
    if (imageBytes === undefined) leave();
    else setTimeout(leave, IMAGE_REFUSAL_MS).unref();
  });
}
