/** `init --guest` with a request file, and the application at site b. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook, eventually, ProtectedStack } from "../../support/protected-stack.ts";

t.setTimeout(600_000);

await t.test(
  "the application outlasts site a, and is measured",
  { skip, timeout: 600_000 },
  async (t) => {
    const folder = copyOfGuestbook(t);
    const file = join(folder, "requests.http");
    const requests = readFileSync(file, "utf8");
    const stack = new ProtectedStack(folder);
    const flags = "--workload ./requests.http --site b=app";
    writeFileSync(file, requests.replace("//app:", "//ap:"));
    await t.rejects(stack.init(flags), /requests.http:2.*no service "ap"/s);
    writeFileSync(file, requests.replace("guest-", "{{$$processEnv GUEST_TOKEN}}-"));
    process.env["GUEST_TOKEN"] = "rosebud-1941";
    const printed = (await stack.init(`${flags} --verbose`)).replaceAll(/\s+/g, " ");
    t.match(printed, /writes to your data.*application \(app\) is at site b/);
    t.notMatch(readFileSync(join(folder, "faultline.yml"), "utf8"), "rosebud");
    const status = async (): Promise<ClusterStatus> =>
      JSON.parse(await stack.faultline("status --json")) as ClusterStatus;
    const serves = async (active: string): Promise<boolean> => {
      const { application, vms } = await status();
      return application?.writes === "serving" && vms?.[0]?.active === active;
    };
    try {
      await stack.compose("build controller");
      await stack.up();
      await stack.redundant();
      await eventually(async () => (await serves("a")) || null);
      const causes = (await status()).incidents?.flatMap(({ causes }) => causes);
      t.notOk(causes?.includes("loss of replies"), "the application's start delays no ping");
      await stack.faultline("fault cut-site-power --on site-a");
      await eventually(async () => (await serves("b")) || null);
      const incident = (await status()).incidents?.at(-1);
      t.has(incident, { site: "b" });
      t.ok(incident?.pings !== undefined, "its downtime is that of the writes");
      t.comment(await stack.faultline("status"));
    } finally {
      await stack.compose("down -v -t 0");
    }
  },
);
