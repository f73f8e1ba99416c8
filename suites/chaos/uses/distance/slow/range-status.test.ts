/** The exit status of a stored range agrees with its headline. */
import t from "tap";
import { point, sweepOf } from "../../../../reports/slow/limits/support.ts";
import { commandHere } from "../../../cli/here.ts";

/** Writes take the round trip plus 0 to 9.9 ms. */
const points = [10, 30].map((rttMs) =>
  point(rttMs, {
    writesMs: Array.from({ length: 100 }, (_, at) => rttMs + ((37 * at) % 100) / 10),
  }),
);
const dir = t.testdir({ "sweep.json": JSON.stringify(sweepOf(points, { rttsMs: [9, 29] })) });

for (const [objective, status, answer] of [
  ["write p50 < 5ms", 0, /fails at the nearest/],
  ["write p50 < 14.5ms", 2, /is undecided at the nearest/],
  ["write p50 < 25ms", 0, /reaches (?!.*undecided)/],
  ["write p50 < 35.5ms", 2, /but is undecided at/],
  ["write p50 < 50ms", 0, /reaches at least (?!.*undecided)/],
  ["write p99 < 25ms", 2, /reaches .*undecided/],
  ["write p99 < 50ms", 2, /reaches at least .*undecided/],
] as const) {
  const ended = await commandHere(dir, "limits", "--from", ".", "--json", "--objective", objective);
  t.match({ ...JSON.parse(ended.out), status: ended.status }, { status, answer }, objective);
}
