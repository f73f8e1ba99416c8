/** A Linux VM on the mirrored disk of real hosts, under QEMU. More in long/images. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { problemsOf, runIn, userProject } from "../../support/servers.ts";
import { IS_FULL_SIZE } from "../../support/size.ts";
import {
  buildRedisImage,
  IMAGE_OPTIONS,
  KILL,
  needsImage,
  writeScenario,
} from "../../support/vm-image.ts";

t.setTimeout(900_000);
const NEEDS = { ...needsImage(), timeout: 600_000 };
const cwd = userProject(t);

const next = (fault: string): string => `{ when: { after: duplex, plusMs: 3s }, ${fault} }`;

await t.test("Redis in the VM loses nothing if it syncs every write", NEEDS, async (t) => {
  await buildRedisImage(cwd, "always.qcow2", "always");
  const digest = (): string =>
    createHash("sha256")
      .update(readFileSync(join(cwd, "always.qcow2")))
      .digest("hex");
  const before = digest();
  const hang = next("fault: pause-host, on: active, forMs: 4s");
  const further = IS_FULL_SIZE ? [hang, next("fault: cut-power, forMs: 500")] : [];
  const file = writeScenario(cwd, "all.yaml", KILL, ...further);
  const run = await runIn(cwd, `${file} --guest ./always.qcow2 ${IMAGE_OPTIONS}`);
  t.same(problemsOf(run), []);
  t.same(
    run.recovery.map(({ fault }) => fault),
    ["restart-host", ...(IS_FULL_SIZE ? ["pause-host", "cut-power"] : [])],
  );
  t.match(
    run.checks.find(({ name }) => name === "durability"),
    { verdict: "pass" },
  );
  t.match(run.recovery[0]?.stages, { osBootMs: Number, recoverMs: Number });
  t.equal(
    String(run.system?.warnings).includes("emulation"),
    !run.system?.version?.includes("KVM"),
  );
  // The seed picks the first active host.
  const log = join(cwd, `.faultline/runs/latest/${run.recovery[0]?.target}.guest.log`);
  t.match(readFileSync(log, "utf8"), "Ready to accept");
  t.equal(digest(), before, "the image is unchanged");
});
