/** `doctor` says whether the three uses can run. Docker is a mock. */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { diagnoseAppArmor, type Kernel } from "../../../chaos/cli/start/doctor/apparmor.ts";
import { diagnoseDocker } from "../../../chaos/cli/start/doctor/docker.ts";
import { judgeUses } from "../../../chaos/cli/start/doctor/uses.ts";
import { problemsOfProfile } from "../../../harness/guests/compose/prepare/signals.ts";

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

await t.test("a member that could not signal is found by doctor, and before a boot", async (t) => {
  const folder = t.testdir({ docker: `#!/bin/sh\necho '7.0.0 ["name=apparmor"]'\n` });
  chmodSync(join(folder, "docker"), 0o755);
  const refusing: Kernel = {
    release: "7.0.0",
    isRestricted: () => true,
    isSignalRefused: () => true,
  };
  const findingsOn = (kernel: Partial<Kernel>) =>
    diagnoseAppArmor({ PATH: folder }, { ...refusing, ...kernel });
  const remedy = /Upgrade Docker.*kernel\.apparmor_restrict_unprivileged_unconfined=0/;
  t.match(await findingsOn({}), [{ state: "warn", hint: remedy }]);
  t.match(judgeUses(await findingsOn({}), []), [{ canRun: false, needs: ["AppArmor"] }]);
  t.match(await findingsOn({ isSignalRefused: () => false }), [{ state: "ok" }], "a newer Docker");
  t.match(await findingsOn({ isRestricted: () => false }), [{ state: "ok" }]);
  t.match(await findingsOn({ release: "6.1.0" }), [{ state: "ok", found: /another kernel/ }]);
  t.match(
    problemsOfProfile("docker-default", () => true),
    [remedy],
  );
  t.same(
    problemsOfProfile(undefined, () => true),
    [],
  );
  t.same(problemsOfProfile("a-profile-that-no-kernel-has"), []);
});
