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
/** The longest that a witness may keep a guest from its next connection. */
const WITNESS_AHEAD_MS = 250;

/** `refused`: the connection ended before the FIN, or was never made. */
type Ending = "answered" | "refused" | "reset";

/**
 * Returns a ping, which rejects unless the guest answers.
 *
 * Some programs, such as RabbitMQ, answer the FIN with a reset. A switch without a host and a closed
 * port send resets too, but to every connection. A reset is therefore the guest's answer if another
 * connection, the witness, stays open.
 *
 * An older witness proves most, since a failure reaches it first. But it blocks a guest that serves
 * one connection at a time, so it goes second once a ping has waited behind it.
 */
export function emptyConnectionPing(definition: PingDefinition, dial: Dial): () => Promise<void> {
  let answersByReset = false;
  let mayBeSerial = false;
  const leave = (): Promise<Ending> => connectAndLeave(definition, dial());
  const leaveWithWitness = async (): Promise<Ending> => {
    const ending = mayBeSerial ? null : await leaveBehindWitness(definition, dial);
    mayBeSerial = ending === null;
    return ending ?? leaveBeforeWitness(definition, dial);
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

/** Null if the ping has waited for too long. */
function leaveBehindWitness(definition: PingDefinition, dial: Dial): Promise<Ending | null> {
  const withinMs = WITNESS_AHEAD_MS + (definition.imageBytes === undefined ? 0 : IMAGE_REFUSAL_MS);
  return leaveBeside(dial(), () =>
    Promise.race([connectAndLeave(definition, dial()), pause(withinMs, null, { ref: false })]),
  );
}

async function leaveBeforeWitness(definition: PingDefinition, dial: Dial): Promise<Ending> {
  const stream = dial();
  const ended = endOf(stream);
  try {
    if ((await Promise.race([ended, untilEstablished(stream)])) === "refused") return "refused";
    return await leaveBeside(dial(), async () =>
      stream.destroyed ? "refused" : connectAndLeave(definition, stream),
    );
  } finally {
    hangUp(stream);
  }
}

/** `reset` only if the witness has outlived it. Closes the witness. */
async function leaveBeside<Result extends Ending | null>(
  witness: Duplex,
  leave: () => Promise<Result>,
): Promise<Result | "refused"> {
  const ended = endOf(witness.resume());
  try {
    if ((await Promise.race([ended, untilEstablished(witness)])) === "refused") return "refused";
    const ending = await leave();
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
