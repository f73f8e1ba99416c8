/**
 * The copy or machine that an operator chose must be the one that survives. Each test builds a
 * record by hand, with a correct variant as its control.
 */
import t from "tap";
import { checkChoices } from "../../../harness/check/pair/choices.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import { splitEvents } from "./split-record.ts";

const G6 = "6".repeat(32);
const page = (at: number, host: string, right: string, gen: string, n: number): RunEvent => ({
  ...{ at, source: `host ${host}`, what: "page", copy: right === "sole" ? "ahead" : "in-sync" },
  ...{ right, gen, n, why: "t" },
});

await t.test("discarding the copy that an operator chose fails", (t) => {
  const judged = (keep: string) => {
    const word = {
      at: 340_000,
      source: "harness",
      what: "asked",
      op: "resolve",
      on: "a",
      keep,
    } as const;
    return checkChoices([...splitEvents({ resolvedAt: 350_000 }), word])[0];
  };
  t.match(judged("a"), { verdict: "pass" });
  t.match(judged("b"), { verdict: "fail", why: /host b discarded its copy/ });
  t.end();
});

await t.test("dropping the machine that an operator chose fails", (t) => {
  const judged = (keep: string) => {
    const still = (host: string): RunEvent => ({
      at: 1_000,
      source: `host ${host}`,
      what: "state",
    });
    const word = {
      at: 2_000,
      source: "harness",
      what: "asked",
      op: "resolve",
      on: "a",
      keep,
    } as const;
    const stopped = ["a", "b"].map((host) => ({ ...still(host), derived: "stopped" }));
    return checkChoices([...stopped, word, page(3_000, "b", "sole", G6, 6)])[0];
  };
  t.match(judged("b"), { verdict: "pass" });
  t.match(judged("a"), { verdict: "fail", why: /host b left a mismatch stop/ });
  t.end();
});

await t.test("the chosen machine may learn of the mismatch after the command", (t) => {
  const still = (at: number, host: string, derived: string): RunEvent => {
    return { at, source: `host ${host}`, what: "state", derived };
  };
  const word = {
    at: 1_000,
    source: "harness",
    what: "asked",
    op: "resolve",
    on: "a",
    keep: "b",
  } as const;
  const events = [still(1_000, "a", "stopped"), word, still(1_100, "b", "stopped")];
  const blinks = [still(2_000, "b", "blocked"), still(2_000, "b", "stopped")];
  const [judged] = checkChoices([...events, ...blinks, page(3_000, "b", "sole", G6, 6)]);
  t.match(judged, { verdict: "pass" });
  t.end();
});

await t.test("a host that died before it persisted its halt is not bound by it", (t) => {
  const judged = (isNoted: boolean) => {
    const still = { at: 1_000, source: "host b", what: "state", derived: "stopped" } as const;
    const noted = isNoted ? [page(1_500, "b", "open", G6, 5)] : [];
    const exit = {
      at: 2_000,
      source: "harness",
      what: "exit",
      process: "b",
      signal: "SIGKILL",
    } as const;
    const word = {
      at: 9_000,
      source: "harness",
      what: "asked",
      op: "resolve",
      on: "a",
      keep: "a",
    } as const;
    return checkChoices([still, ...noted, exit, page(3_000, "b", "sole", G6, 6), word])[0];
  };
  t.match(judged(false), { verdict: "pass" });
  t.match(judged(true), { verdict: "fail" });
  t.end();
});
