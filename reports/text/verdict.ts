/** Parts that the terminal reports share: the coloured verdict, and the seeds that did not pass. */

import type { Verdict } from "../../harness/record/types.ts";
import type { BatchSummary } from "../model/batch.ts";
import { plainText } from "../support/escape.ts";
import { painter, type Screen, wrap } from "../support/screen.ts";

export const COLOURS = {
  pass: "green",
  fail: "red",
  unknown: "yellow",
  broken: "red",
} as const satisfies Record<Verdict, string>;

const SEEDS_SHOWN_MAX = 5;

type Seed = Omit<BatchSummary["results"][number], "interruptionMs">;

export function verdictWord(verdict: Verdict, screen: Screen): string {
  const paint = painter(screen);
  return paint(COLOURS[verdict], paint("bold", verdict.toUpperCase()));
}

/** The first seeds that did not pass, each with its reasons and replay command. */
export function seedLines(seeds: readonly Seed[], screen: Screen): readonly string[] {
  const hidden = seeds.length - SEEDS_SHOWN_MAX;
  return [
    ...seeds
      .slice(0, SEEDS_SHOWN_MAX)
      .flatMap(({ seed, verdict, why, replay, record }) => [
        "",
        ...wrap(plainText(`seed ${seed} ${verdict}: ${why.join("; ")}`), screen.width - 2).map(
          (line) => `  ${line}`,
        ),
        `  ${plainText(replay)}`,
        `  ${plainText(record)}`,
      ]),
    ...(hidden > 0 ? ["", `  and ${hidden} more that did not pass`] : []),
  ];
}
