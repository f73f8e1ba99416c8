/** `doctor` says whether the three uses can run. Docker is a mock. */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { diagnoseDocker } from "../../../chaos/cli/start/doctor/docker.ts";
import { judgeUses } from "../../../chaos/cli/start/doctor/uses.ts";

const CASES = [
  ["never) ;;", [], /^$/],
  ["version) exit 1 ;;", ["Docker engine"], /no Docker engine answers/],
  ["compose*) exit 1 ;;", ["Compose"], /not installed/],
  ["compose*) echo 2.20.0 ;;", ["Compose"], /2\.20\.0/],
  ["info*) echo name=rootless ;;", ["rootless mode"], /rootless/],
  ["run*/dev/fuse*) exit 1 ;;", ["FUSE and loop"], /no \/dev\/fuse/],
  ["run*/dev/loop*) exit 1 ;;", ["FUSE and loop"], /no \/dev\/loop/],
] as const;

for (const [behaviour, needs, message] of CASES) {
  await t.test(`the uses need: ${needs.join() || "nothing more"}`, async (t) => {
    const docker = `#!/bin/sh\ncase "$*" in ${behaviour} *) echo 2.38.2 ;; esac\n`;
    const folder = t.testdir({ docker });
    chmodSync(join(folder, "docker"), 0o755);
    const findings = await diagnoseDocker({ PATH: folder });
    t.match(findings.find(({ state }) => state !== "ok")?.found ?? "", message);
    t.same(
      judgeUses(findings, []).map((use) => [use.canRun, use.needs]),
      Array(3).fill([needs.length === 0, needs]),
    );
  });
}
