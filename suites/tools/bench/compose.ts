/** Start time, size and downtime of the compose cluster. Needs a Docker engine. */
import { median, sum } from "simple-statistics";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { runFaultline } from "../campaign/run-faultline.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row } from "./row.ts";

export const MB_PER_MIB = 1.048576;

export async function compose(bench: Bench): Promise<readonly Row[]> {
  const rows = [...(await idleCluster())];
  const runs = bench.count(3, 15);
  for (const level of [2, 3]) {
    const downtimes = { local: [] as number[], compose: [] as number[] };
    for (let seed = 1; seed <= runs; seed += 1) {
      for (const [bed, values] of Object.entries(downtimes)) {
        const line = `run level${level}/kill-active --workload short --seed ${seed} --bed ${bed}`;
        bench.say(`compose: ${line}`);
        const { stdout } = await runFaultline(line.split(" "), 5);
        values.push((JSON.parse(stdout) as VerdictDocument).recovery[0]?.measuredMs ?? Infinity);
      }
    }
    const what = `Level ${level}: median downtime over that of \`local\`, ${runs} kills each in turns`;
    rows.push(atMost(what, median(downtimes.compose) / median(downtimes.local), 1.5));
  }
  return rows;
}

async function idleCluster(): Promise<readonly Row[]> {
  const { docker, newProject } = await import("../../support/docker.ts");
  const project = await newProject();
  try {
    await project.build();
    const began = performance.now();
    await project.compose("up", "-d", "--wait");
    const seconds = (performance.now() - began) / 1_000;
    const ids = (await project.compose("ps", "-q")).split("\n");
    const usage = await docker("stats", "--no-stream", "--format", "{{.MemUsage}}", ...ids);
    const mebibytes = usage.split("\n").map((line) => Number(/^([\d.]+)MiB/.exec(line)?.[1]));
    const size = async (image = ""): Promise<number> =>
      Number(await docker("image", "inspect", "-f", "{{.Size}}", image)) / 1e6;
    const added = (await size(project.env["FAULTLINE_IMAGE"])) - (await size("node:24-slim"));
    return [
      atMost("`docker compose up -d --wait` with built images, seconds", seconds, 15),
      atMost("Memory of the idle cluster by `docker stats`, MB", sum(mebibytes) * MB_PER_MIB, 700),
      atMost("Image size above its base, MB", added, 40),
    ];
  } finally {
    await project.remove();
  }
}

export function atMost(what: string, value: number, max: number): Row {
  return fact(what, value.toPrecision(3), { target: `≤ ${max}`, isMet: value <= max });
}
