/** Reads a rate of operations as users write it, for `--rate` of every command. */
import { readDuration } from "./duration.ts";

const RATE =
  /^(?<amount>\d*\.?\d+) ?(?<kilo>k)? ?(?:[rtq]p(?<letter>[smh])|hz|iops|(?:reqs?|requests?|ops?|txn?s?|trans(?:actions)?|commits|queries|writes)? ?(?:(?:\/|per |a )\s*(?<word>[a-z]+))?)$/i;

/** `50`, `50 rps`, `1k`, `3000/min`, `20 requests per second`. Null for any other text. */
export function readPerSecond(text: string): number | null {
  const { amount, kilo, letter, word } = RATE.exec(text)?.groups ?? {};
  const seconds = readDuration(`1${letter ?? word ?? "s"}`, "s");
  if (amount === undefined || seconds === null) return null;
  return (Number(amount) * (kilo === undefined ? 1 : 1_000)) / seconds;
}
