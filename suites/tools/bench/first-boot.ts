/** What a folder of request files saves on an application with a slow first boot. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mean } from "simple-statistics";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { runFaultline } from "../campaign/run-faultline.ts";
import type { Bench } from "./bench.ts";
import { atMost, fact, type Row } from "./row.ts";

const FILES = 8;
/** The sample waits for this long in place of its migrations. */
const FIRST_BOOT_SECONDS = 60;

/** Returns the folder of its request files, which are all alike. */
function writeProject(project: string): string {
  cpSync(join(packageRoot(), "suites/e2e/compose/files/slow-boot"), project, { recursive: true });
  const [compose, requests] = [join(project, "compose.yml"), join(project, "requests")];
  const slower = readFileSync(compose, "utf8").replace(
    /(?<=SECONDS: )\d+/,
    `${FIRST_BOOT_SECONDS}`,
  );
  writeFileSync(compose, slower);
  rmSync(join(requests, "order.http"));
  for (let file = 2; file <= FILES; file += 1)
    cpSync(join(requests, "note.http"), join(requests, `note-${file}.http`));
  return requests;
}

export async function firstBoot(bench: Bench): Promise<readonly Row[]> {
  const project = mkdtempSync(join(tmpdir(), "faultline-first-boot-"));
  const secondsOf = async (workload: string): Promise<number> => {
    bench.say(`first-boot: ${workload}`);
    const inputs = ["--guest", join(project, "compose.yml"), "--workload", workload];
    const began = performance.now();
    const { stdout } = await runFaultline(["run", "level2/kill-active", ...inputs, "--jobs=1"], 20);
    const { verdict } = JSON.parse(stdout) as { readonly verdict: string };
    if (verdict !== "pass") throw new Error(`the verdict of ${workload} is ${verdict}`);
    return (performance.now() - began) / 1_000;
  };
  try {
    const requests = writeProject(project);
    // The folder goes first, so a build of the images counts against it.
    const together = await secondsOf(requests);
    const alone: number[] = [];
    while (alone.length < bench.count(1, FILES))
      alone.push(await secondsOf(join(requests, "note.http")));
    return [
      fact(`One file with a first boot of ${FIRST_BOOT_SECONDS} s, s`, mean(alone).toFixed(0)),
      fact(`A folder of ${FILES} files, s`, together.toFixed(0)),
      atMost(`The folder over ${FILES} times one file`, together / (FILES * mean(alone)), 0.5),
    ];
  } finally {
    rmSync(project, { recursive: true, force: true });
  }
}
