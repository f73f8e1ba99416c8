/** How soon the distance guide's command prints its answer, beside release 0.11.0. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Bench } from "./bench.ts";
import { releasedRoot } from "./released-build.ts";
import { atMost, fact, type Row } from "./row.ts";

const QUESTION = [
  ...["limits", "--guest", "./compose.yml#db", "--workload", "./by-id.http"],
  ...["--distance", "150mi", "--objective", "request p95 < 300ms"],
];
const WITHIN_MS = 600_000;

interface Printed {
  readonly line: string;
  readonly seconds: number;
}

export async function answerTime(bench: Bench): Promise<readonly Row[]> {
  const roots = [await releasedRoot(bench.say, "6d5c1ea6"), packageRoot()];
  // The first start of each builds its image.
  for (const root of roots) await firstLine(root, "stderr", /creating a copy/);
  const answers: Printed[] = [];
  for (const root of roots) {
    bench.say(`answer: limits in ${root}`);
    answers.push(await firstLine(root, "stdout", /./));
  }
  const [released, own] = answers;
  const shown = (answer: Printed | undefined): string =>
    `${answer?.line}; ${answer?.seconds.toFixed(1)}`;
  return [
    fact("Release 0.11.0: answer; s", shown(released)),
    fact("This build: answer; s", shown(own), {
      target: "the same answer",
      isMet: own?.line === released?.line,
    }),
    atMost(
      "Against the release: time to the answer",
      Number(own?.seconds) / Number(released?.seconds),
      0.6,
    ),
  ];
}

/** Interrupts the command at the first such line, and waits until it has removed its containers. */
async function firstLine(
  root: string,
  from: "stdout" | "stderr",
  wanted: RegExp,
): Promise<Printed> {
  const out = mkdtempSync(join(tmpdir(), "faultline-answer-"));
  const cwd = join(packageRoot(), "docs/examples/guestbook");
  const words = [join(root, "harness/cli/bin.js"), ...QUESTION, "--out", out];
  const began = performance.now();
  const child = execa(process.execPath, words, { cwd, reject: false, timeout: WITHIN_MS });
  let printed: Printed | undefined;
  for await (const line of child.iterable({ from })) {
    if (printed !== undefined || !wanted.test(line)) continue;
    printed = { line, seconds: (performance.now() - began) / 1_000 };
    child.kill("SIGINT");
  }
  const { stderr } = await child;
  rmSync(out, { recursive: true, force: true });
  if (printed === undefined) throw new Error(`limits gave no answer: ${stderr}`);
  return printed;
}
